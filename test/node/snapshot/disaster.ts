/** The operator's side of a restore, one step at a time, and of the repairs after it. */

import { vi } from 'vitest';
import { RESTORE_SLOTS } from '../../../src/node/core/counters/token-limits.ts';
import { enterEpoch } from '../../../src/node/core/fleet/incarnation.ts';
import { scanSnapshot } from '../../../src/operator/fleet-snapshots/file.ts';
import { pinnedEntryFor, planRestore } from '../../../src/operator/fleet-snapshots/proposal.ts';
import type { Restored } from '../../../src/protocol/fleet/entry-fields.ts';
import { type FleetOptions, LABELS, SparedFleet, untilVoting } from './spared-fleet.ts';

/** What becomes of each site. */
export type Fate = 'spare' | 'survivor' | 'absent';

const INTERVALS = { catchUpIntervalMs: 2000, dueIntervalMs: 2000, rejoinIntervalMs: 500 };

export class Disaster {
  readonly fleet: SparedFleet;
  /** Sites whose hosts still have the entry from before the restore. */
  readonly withOldEntry = new Set<number>();
  takenMs = 0;
  fates: readonly Fate[];
  /** Of each site's active token. */
  readonly incarnations: number[];
  readonly #healing = new Set<number>();
  #restored: Restored | undefined;

  private constructor(fleet: SparedFleet, fates: readonly Fate[]) {
    this.fleet = fleet;
    this.fates = fates;
    this.incarnations = fates.map(() => 0);
    const { first: nodes, tokens, spares, copying } = fleet;
    nodes.labelOf = (site) => `${LABELS[this.incarnations[site]!]}-${site}`;
    nodes.partsOf = async (site, { counters }) => {
      const incarnation = this.incarnations[site]!;
      const successor = incarnation > 0 ? tokens[site]![incarnation] : undefined;
      if (successor) await enterEpoch(counters, successor);
      return {
        chain: successor?.chain,
        spares,
        spare: () => (copying.has(site) ? tokens[site]![incarnation]!.spare : undefined),
        restored: () => (this.withOldEntry.has(site) ? undefined : this.#restored),
        countsLostRecords: true,
        ...(this.#healing.has(site) && { healing: { done: async () => void this.#healing.delete(site) } }),
      };
    };
  }

  /** @param before runs while nobody knows of the spares */
  static async prepare(
    fates: readonly Fate[],
    sparesPerSite = 1,
    options?: FleetOptions,
    before?: (fleet: SparedFleet) => Promise<void>,
  ): Promise<Disaster> {
    const fleet = await SparedFleet.make(fates.length, INTERVALS, sparesPerSite, options);
    await before?.(fleet);
    fleet.announceSpares();
    return new Disaster(fleet, fates);
  }

  get running(): number[] {
    return [...this.fates.keys()].filter((site) => this.fleet.first.isUp(site));
  }

  sites(fate: Fate): number[] {
    return [...this.fates.keys()].filter((site) => this.fates[site] === fate);
  }

  /** A survivor is down from then until the disaster, so it has nothing later. */
  async takeSnapshot(): Promise<void> {
    this.takenMs = (await this.fleet.take(this.running)).takenMs;
    for (const site of this.sites('survivor')) await this.fleet.first.stop(site);
  }

  /** Pauses after each step at which the fleet is still closed. When it ends, all nodes vote. */
  async *restore(): AsyncGenerator<string> {
    const { first: nodes, file } = this.fleet;
    const spares = this.sites('spare');
    for (const site of this.running) await nodes.stop(site);
    nodes.readmit(undefined);
    for (const site of [...this.sites('survivor'), ...spares]) {
      await (spares.includes(site) ? this.startSpare(site) : nodes.start(site, { resync: true }));
      yield `node ${site} has started`;
    }

    const snapshot = await scanSnapshot(file);
    const plan = await planRestore(
      snapshot,
      this.running.map((site) => this.fleet.node(site)),
    );
    this.#restored = pinnedEntryFor(this.fleet.entry, plan).fleets[0]!.restored!;
    nodes.readmit(this.#restored.entry, this.running, this.sites('absent'));
    yield 'the restore is approved';

    const importers = this.running.filter((site) =>
      plan.restore.tokens.some(({ node }) => node === nodes.idOf(site)),
    );
    for (const site of importers) {
      const { importer } = nodes.core(site);
      await importer.begin(snapshot.parts);
      await scanSnapshot(file, ({ part: { first }, index, page }) => importer.add({ first, index, page }));
      yield `node ${site} has all pages`;
    }
    for (const site of importers) {
      await nodes.core(site).importer.end();
      if (site === importers[0]) yield 'one import has ended';
    }
    await untilVoting(nodes, this.running);
  }

  async restoreAtOnce(): Promise<void> {
    const steps = this.restore();
    while (!(await steps.next()).done);
  }

  /** A token's clock starts a moment after its first vote, so this repeats until all have noted the time. */
  async letPass(ms: number, sites: readonly number[] = this.sites('spare')): Promise<void> {
    const { first: nodes } = this.fleet;
    for (const site of sites) {
      const before = await this.savedSeconds(site);
      const hasNoted = async (): Promise<boolean> => {
        nodes.laterMs += 3_600_000;
        return (await this.savedSeconds(site)) > before;
      };
      await vi.waitUntil(hasNoted, { timeout: 60_000, interval: 500 });
    }
    nodes.laterMs += ms;
  }

  /** The time since the restore, as that site's token has saved it. */
  async savedSeconds(site: number): Promise<number> {
    return (await this.fleet.first.token(site).counters.read(RESTORE_SLOTS.clock)).tried;
  }

  async startSpare(site: number): Promise<void> {
    await this.#loseStore(site);
    this.incarnations[site]! += 1;
    await this.fleet.first.start(site, { resync: true });
  }

  async heal(site: number): Promise<void> {
    await this.#loseStore(site);
    this.#healing.add(site);
    await this.fleet.first.start(site);
  }

  async #loseStore(site: number): Promise<void> {
    const { first: nodes } = this.fleet;
    if (nodes.isUp(site)) await nodes.stop(site);
    nodes.forgetStore(site);
  }
}
