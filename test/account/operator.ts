/** Applies the repairs of docs/operate/disaster-recovery.md to real cores, one after the other. */
import { expect, vi } from 'vitest';
import { TokenLimits } from '../../src/node/core/counters/token-limits.ts';
import type { TestFleet } from '../node/fleet.ts';
import { Disaster, type Fate } from '../node/snapshot/disaster.ts';
import { untilVoting } from '../node/snapshot/spared-fleet.ts';
import { type Account, WAIT_DAYS } from './model/account.ts';
import { DELAY_AFTER } from './model/calls.ts';
import {
  passDays,
  readmit,
  repair,
  restore,
  restoreBesideSurvivor,
  returnNode,
  succeed,
  takeOver,
  takeOverMajority,
  takeSnapshot,
} from './model/disasters.ts';
import type { FleetStep } from './scenarios.ts';
import { DELAY_MS, NEXT_LABELS, POLL, Service } from './service.ts';

const DAY_SECONDS = 86_400;
const SPARES_PER_SITE = 3;

/** What an event means for each account. */
export type Effect = (account: Account) => Account | Account[];

export class Operator {
  readonly service: Service;
  readonly #disaster: Disaster;
  readonly #nodes: TestFleet;
  readonly #oldDisks = new Map<number, () => void>();
  /** Set between a snapshot and its restore. `takenOver` has used up the spare that opens it. */
  #snapshot: { takenOver?: number } | undefined;
  #down: number | undefined;
  #absent: number | undefined;
  /** The tokens that keep the time since the last restore. */
  #clock: { sites: readonly number[]; days: number } = { sites: [], days: Infinity };

  private constructor(disaster: Disaster) {
    this.#disaster = disaster;
    this.#nodes = disaster.fleet.first;
    this.service = new Service(disaster.fleet);
  }

  static async begin(size: number): Promise<Operator> {
    const guessDelaysMs = [...Array(DELAY_AFTER - 1).fill(0), DELAY_MS];
    const options = { guessDelaysMs, spares: NEXT_LABELS, timing: { catchUpIntervalMs: 500 } };
    return new Operator(await Disaster.prepare(Array(size).fill('spare'), SPARES_PER_SITE, options));
  }

  /**
   * Causes an event, after ending any earlier outage.
   * @returns its effect on accounts; undefined if it cannot happen now
   */
  async cause({ event, site }: FleetStep): Promise<Effect | undefined> {
    if (!this.#isPossible(event, site % this.#nodes.size)) return undefined;
    if (this.#down !== undefined) await this.#nodes.start(this.#down);
    this.#down = undefined;
    await this.#settle();
    const effect = await this.#begin(event, site % this.#nodes.size);
    await this.#settle();
    return effect;
  }

  async retire(): Promise<void> {
    if (this.service.next === undefined) return;
    for (const site of this.#disaster.running) await this.#nodes.stop(site);
    this.service.retireFirst();
  }

  async stop(): Promise<void> {
    for (const nodes of this.service.fleets)
      for (let site = 0; site < nodes.size; site += 1) if (nodes.isUp(site)) await nodes.stop(site);
  }

  remove(): Promise<void> {
    return this.#nodes.close();
  }

  #isPossible(event: FleetStep['event'], site: number): boolean {
    const { incarnations } = this.#disaster;
    if (event.endsWith('days')) return true;
    if (event === 'return') return this.#absent !== undefined;
    if (this.#absent !== undefined)
      return event === 'outage' && this.#nodes.size > 3 && site !== this.#absent;
    if (event.startsWith('restore')) return this.#snapshot !== undefined;
    if (event === 'snapshot')
      return this.service.next === undefined && Math.max(...incarnations) < SPARES_PER_SITE;
    if (event === 'new fleet') return this.service.next === undefined && this.#snapshot === undefined;
    // One spare stays for a restore.
    if (event === 'takeover')
      return incarnations[site]! < SPARES_PER_SITE - 1 && this.#snapshot?.takenOver === undefined;
    // A readmission's number is only in the tokens. If they all die before the next snapshot, nobody knows
    // it.
    if (event === 'readmission') return this.#snapshot === undefined && this.service.next === undefined;
    return true;
  }

  async #begin(event: FleetStep['event'], site: number): Promise<Effect> {
    const nodes = this.#nodes;
    switch (event) {
      case 'four days':
        return this.#pass(4);
      case 'eight days':
        return this.#pass(8);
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
        return this.#takeOver(site);
      case 'readmission':
        return this.#readmit();
      case 'snapshot':
        await this.#takeSnapshot();
        this.#snapshot = {};
        return takeSnapshot;
      case 'restore':
        return this.#restore(site, 'spare');
      case 'restore without a site':
        return this.#restore(site, 'absent');
      case 'restore beside a survivor':
        return this.#restore(site, 'survivor');
      case 'return':
        await this.#return(this.#absent!, site % 2 === 1);
        return returnNode;
      case 'new fleet': {
        // The manual has the operator wait until the hold of a restore is over.
        const pass = await this.#pass(8);
        await this.service.beginNext();
        return (account) => succeed(pass(account));
      }
    }
  }

  /**
   * Lets days pass, and waits until the restored tokens have saved the time. They do so only now and then,
   * and a restart would lose these days.
   */
  async #pass(days: number): Promise<(account: Account) => Account> {
    const disaster = this.#disaster;
    const onHold = this.#clock.days < WAIT_DAYS ? this.#clock.sites : [];
    await disaster.letPass(0, onHold);
    this.service.pass(1000 * DAY_SECONDS * days);
    this.#clock.days += days;
    for (const site of onHold)
      await vi.waitUntil(
        async () => (await disaster.savedSeconds(site)) >= DAY_SECONDS * this.#clock.days,
        POLL,
      );
    return (account) => passDays(account, days);
  }

  async #takeOver(site: number): Promise<Effect> {
    if (this.#snapshot) this.#snapshot.takenOver = site;
    else await this.#takeSnapshot();
    this.#oldDisks.delete(site);
    this.#clock.sites = this.#clock.sites.filter((other) => other !== site);
    await this.#disaster.startSpare(site);
    await untilVoting(this.#nodes, [site]);
    await this.#addSpares([site]);
    return this.#clock.sites.length < this.#nodes.fleet.quorum ? takeOverMajority : takeOver;
  }

  async #addSpares(sites: readonly number[]): Promise<void> {
    const { fleet, incarnations } = this.#disaster;
    for (const site of sites) if (incarnations[site]! < SPARES_PER_SITE) await fleet.addSpare(site);
    fleet.announceSpares();
    for (const site of incarnations.keys()) fleet.copying.add(site);
  }

  /**
   * Readmits the nodes as an operator would by hand, so that only the tokens know the readmission's number.
   */
  async #readmit(): Promise<Effect> {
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

  /** Takes snapshots until one has no warning, which means that each spare has a copy of all its shares. */
  async #takeSnapshot(): Promise<void> {
    const { fleet, running } = this.#disaster;
    await vi.waitFor(async () => expect((await fleet.take(running)).warnings).toEqual([]), {
      ...POLL,
      interval: 2000,
    });
  }

  /**
   * Restores the fleet from its snapshot.
   * @param wanted the fate of the given site. All others die.
   */
  async #restore(given: number, wanted: Fate): Promise<Effect> {
    const disaster = this.#disaster;
    const { takenOver } = this.#snapshot!;
    const site = takenOver ?? given;
    const fate = takenOver === undefined ? wanted : 'absent';
    this.#snapshot = undefined;
    this.#absent = fate === 'absent' ? site : undefined;
    this.#oldDisks.clear();
    disaster.fates = disaster.fates.map((_, other) => (other === site ? fate : 'spare'));
    await disaster.restoreAtOnce();
    this.#clock = { sites: disaster.sites('spare'), days: 0 };
    if (fate !== 'absent') await this.#endReadmission();
    await this.#addSpares(disaster.sites('spare'));
    return fate === 'survivor' ? restoreBesideSurvivor : restore;
  }

  /**
   * Starts the node that was absent during a restore.
   * @param hasOldEntry if true, only the others' hellos tell the node of the restore
   */
  async #return(site: number, hasOldEntry: boolean): Promise<void> {
    const { withOldEntry } = this.#disaster;
    if (hasOldEntry) {
      withOldEntry.add(site);
      this.#nodes.readmit(undefined);
    }
    await this.#nodes.start(site);
    this.#absent = undefined;
    await this.#endReadmission();
    withOldEntry.clear();
  }

  /** Waits until all nodes that run vote, have applied their readmission, and hold the same records. */
  async #settle(): Promise<void> {
    const nodes = this.#nodes;
    const { running } = this.#disaster;
    await untilVoting(nodes, running);
    for (const site of running) {
      const { counters } = nodes.token(site);
      const limits = new TokenLimits(nodes.fleet, counters);
      await vi.waitFor(async () => {
        await limits.load();
        expect(limits.appliedReadmission).toBe(counters.readmitted);
      }, POLL);
    }
    await this.service.untilAgreed();
  }
}
