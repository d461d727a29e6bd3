/** Does to real cores what docs/operate/disaster-recovery.md allows, one repair after the other. */
import { expect, vi } from 'vitest';
import { RESTORE_SLOTS, TokenLimits } from '../../src/node/core/counters/token-limits.ts';
import { toHex } from '../../src/protocol/base/bytes.ts';
import type { Proof } from '../../src/protocol/quorum/record.ts';
import type { TestFleet } from '../node/fleet.ts';
import type { Disaster } from '../node/snapshot/disaster.ts';
import { untilVoting } from '../node/snapshot/spared-fleet.ts';
import { type Account, bringBack, passDays, readmit, repair, restore, takeSnapshot } from './model.ts';
import type { FleetStep } from './stories.ts';

const DAY_SECONDS = 86_400;
const POLL = { timeout: 90_000, interval: 300 };

/** What an event means for each account. */
type Effect = (account: Account) => Account | Account[];

export class Operator {
  readonly #disaster: Disaster;
  readonly #nodes: TestFleet;
  readonly #oldDisks = new Map<number, () => void>();
  #phase: 'first tokens' | 'one takeover' | 'snapshot' | 'restored' = 'first tokens';
  #down: number | undefined;
  #absent: number | undefined;
  #daysSinceRestore = 0;

  constructor(disaster: Disaster) {
    this.#disaster = disaster;
    this.#nodes = disaster.fleet.first;
  }

  /** Each event ends the outage before it. @returns undefined if it cannot happen now */
  async cause({ event, site }: FleetStep): Promise<Effect | undefined> {
    if (this.#down !== undefined) await this.#nodes.start(this.#down);
    this.#down = undefined;
    await this.#settle();
    if (this.#absent !== undefined && event !== 'four days' && event !== 'return') return undefined;
    const effect = await this.#begin(event, site % this.#nodes.size);
    await this.#settle();
    return effect;
  }

  async #begin(event: FleetStep['event'], site: number): Promise<Effect | undefined> {
    const nodes = this.#nodes;
    switch (event) {
      case 'four days':
        await this.#pass(4);
        return (account) => passDays(account, 4);
      case 'outage':
        this.#down = site;
        await nodes.stop(site);
        return repair;
      case 'heal':
        await this.#disaster.heal(site);
        return repair;
      case 'copy disk':
      case 'old disk':
        await nodes.stop(site);
        if (event === 'old disk') this.#oldDisks.get(site)?.();
        else this.#oldDisks.set(site, nodes.snapshot(site).restoreStore);
        await nodes.start(site);
        return repair;
      case 'takeover':
        return this.#phase === 'first tokens' ? this.#takeOver(site) : undefined;
      case 'readmission':
        return this.#readmit();
      case 'snapshot':
        await this.#takeSnapshot();
        return takeSnapshot;
      case 'restore':
      case 'restore without a site':
        return this.#restore(event === 'restore' ? undefined : site);
      case 'return':
        if (this.#absent === undefined) return undefined;
        await nodes.start(this.#absent);
        this.#absent = undefined;
        await this.#endReadmission();
        return (account) => bringBack(repair(account));
    }
  }

  /** Restored tokens save the time only now and then, and would lose these days in a restart. */
  async #pass(days: number): Promise<void> {
    this.#nodes.laterMs += 1000 * DAY_SECONDS * days;
    if (this.#phase !== 'restored') return;
    this.#daysSinceRestore += days;
    for (const site of this.#disaster.sites('spare')) {
      const savedSeconds = async () =>
        (await this.#nodes.token(site).counters.read(RESTORE_SLOTS.clock)).tried;
      await vi.waitUntil(async () => (await savedSeconds()) >= DAY_SECONDS * this.#daysSinceRestore, POLL);
    }
  }

  async #takeOver(site: number): Promise<Effect> {
    const { fleet } = this.#disaster;
    this.#phase = 'one takeover';
    this.#oldDisks.delete(site);
    await this.#disaster.startSpare(site);
    await untilVoting(this.#nodes, [site]);
    await fleet.addSpare(site);
    fleet.announceSpares();
    fleet.copying.add(site);
    return repair;
  }

  /** As by hand, so that only the tokens know its number. If they all die before the next snapshot, nobody does. */
  async #readmit(): Promise<Effect | undefined> {
    if (this.#phase === 'snapshot') return undefined;
    const { running } = this.#disaster;
    const recordedAt = (site: number): number => this.#nodes.token(site).counters.readmitted;
    const number = Math.max(1, ...running.map(recordedAt)) + 1;
    this.#nodes.readmit(number, running);
    await vi.waitUntil(() => running.every((site) => recordedAt(site) === number), POLL);
    await this.#endReadmission();
    return readmit;
  }

  async #endReadmission(): Promise<void> {
    await this.#settle();
    this.#nodes.readmit(undefined);
  }

  async #takeSnapshot(): Promise<void> {
    const { fleet, running } = this.#disaster;
    this.#phase = 'snapshot';
    await vi.waitFor(async () => expect((await fleet.take(running)).warnings).toEqual([]), {
      ...POLL,
      interval: 2000,
    });
  }

  async #restore(absent: number | undefined): Promise<Effect> {
    const disaster = this.#disaster;
    this.#phase = 'restored';
    this.#absent = absent;
    this.#oldDisks.clear();
    disaster.fates = disaster.fates.map((_, site) => (site === absent ? 'absent' : 'spare'));
    await disaster.restoreAtOnce();
    await disaster.letPass(0);
    if (absent === undefined) await this.#endReadmission();
    return restore;
  }

  /** Waits until all nodes that run vote, have applied their readmission, and hold the same records. */
  async #settle(): Promise<void> {
    const nodes = this.#nodes;
    const { running } = this.#disaster;
    await untilVoting(nodes, running);
    const recordsAt = async (site: number): Promise<string[]> => {
      const { counters } = nodes.token(site);
      const limits = new TokenLimits(nodes.fleet, counters);
      await limits.load();
      expect(limits.appliedReadmission).toBe(counters.readmitted);
      const { changes } = await nodes.store(site).changesAfter(0, 1000);
      return changes.flatMap(({ proof }) => statementsIn(proof)).sort();
    };
    await vi.waitFor(async () => {
      const [first, ...others] = await Promise.all(running.map(recordsAt));
      for (const other of others) expect(other).toEqual(first);
    }, POLL);
  }
}

const statementsIn = ({ activeRegistration, confirmation }: Proof): string[] =>
  [activeRegistration?.activation, confirmation?.confirm].flatMap((signed) =>
    signed ? toHex(signed.bytes) : [],
  );
