/**
 * Raises the counters of a token in quarantine to what the lists of n-q+1 or more full voters demand
 * (docs/spec/resync.md). Each run raises every slot, so it may end at any step and begin again. tasks/rejoin.ts
 * calls it, and ends the quarantine afterwards.
 */

import type { Id, Random } from '#protocol/base';
import { epochOf, signStatement } from '#protocol/member';
import {
  isAtTarget,
  ListMerge,
  lacksProof,
  type MergedSlot,
  type Obstacle,
  type Page,
  resyncNonce,
  verifyPage,
} from '#protocol/resync';
import type { Signed } from '#protocol/statements';
import { weakQuorum } from '#protocol/votes';
import { StaleRecords } from '../fleet-snapshots/stale-records.ts';
import type { MemberDependencies } from '../member/dependencies.ts';
import type { Driver } from '../member/driver.ts';
import { MACHINES } from '../member/machines.ts';
import type { ServerPort } from '../ports.ts';
import type { HelloFields } from './hello.ts';
import { RepairProgress } from './repair-progress.ts';

/**
 * How many turns to wait for further counter lists once there are enough. Each extra list reduces a liar's
 * influence. A peer that is still preparing or catching up gets longer than an unreachable one.
 */
const PATIENCE = { atWork: 40, unreachable: 2 };
const AT_WORK: readonly Obstacle[] = ['preparing', 'catching-up'];
const TRIES_PER_PAGE = 3;
const SLOTS_AT_ONCE = 64;

interface Request {
  readonly hello: Signed;
  readonly nonce: Uint8Array;
  readonly started: bigint;
  /** Turns since there were enough lists. */
  waited: number;
}

export class Resync {
  /** For each peer whose counter list is missing: the reason. */
  readonly obstacles = new Map<Id, Obstacle>();
  readonly progress: RepairProgress;
  /**
   * The readmission that the peers' counter lists report. A token that missed a restore records it only at
   * the very end, so that after a crash it still sees that it missed the restore, and starts over.
   */
  readmitted = 0;
  readonly #dependencies: MemberDependencies & { readonly server: Pick<ServerPort, 'counters' | 'pull'> };
  readonly #driver: Driver;
  readonly #random: Random;
  #request: Request | undefined;
  /**
   * Peers that reported numbers which no certificate and too few other nodes support. A peer stays here until
   * a complete run finds no such number from it.
   */
  #named: ReadonlySet<Id> = new Set();

  constructor(
    dependencies: MemberDependencies & { readonly server: Pick<ServerPort, 'counters' | 'pull'> },
    driver: Driver,
    random: Random,
  ) {
    this.progress = new RepairProgress('counters', dependencies);
    this.#dependencies = dependencies;
    this.#driver = driver;
    this.#random = random;
  }

  /** Whether enough peers provide counter lists, or are about to. */
  get isPossible(): boolean {
    const { fleet } = this.#dependencies;
    const hindered = [...this.obstacles.values()].filter((why) => !AT_WORK.includes(why));
    return fleet.nodes.length - 1 - hindered.length >= weakQuorum(fleet);
  }

  /**
   * Fetches and merges the peers' counter lists.
   * @returns true when the token has all that a full voter needs
   */
  async turn(fields: HelloFields, stop: AbortSignal): Promise<boolean> {
    const { fleet, self, token } = this.#dependencies;
    const request = await this.#requestFor(fields);
    const others = fleet.nodes.map(({ id }) => id).filter((id) => id !== self);
    const first = (await Promise.all(others.map((peer) => this.#fetch(request, peer)))).flatMap(
      (fetched) => fetched ?? [],
    );
    // Until enough others have answered a hello, this start may not be above all earlier ones.
    if (first.length < weakQuorum(fleet) || !this.#driver.merged) return false;
    const isAtWork = [...this.obstacles.values()].some((why) => AT_WORK.includes(why));
    request.waited += 1;
    if (first.length < others.length && request.waited <= PATIENCE[isAtWork ? 'atWork' : 'unreachable'])
      return false;
    const merge = new ListMerge(fleet, first);
    const { isReturning, missedEntry } = this.#driver.absence;
    const stale = isReturning ? new StaleRecords(this.#dependencies, this.#driver) : undefined;
    this.#driver.isMergingLists = true;
    const named = await this.#raiseAll(request, merge, stale, stop).finally(() => {
      this.#driver.isMergingLists = false;
      this.progress.update(0);
    });
    if (named === undefined) return false;
    const { unsupported, floor, fences, readmitted } = await this.#driver.run([], (member) =>
      merge.conclude(member),
    );
    for (const peer of unsupported) named.add(peer);
    this.#named = named;
    for (const peer of others.filter((id) => named.has(id) || first.some(({ head }) => head.signer === id)))
      this.#note(peer, undefined);
    if (named.size > 0) {
      // Make a new request in the next turn. A peer caches its list, so only a new request can bring other
      // numbers.
      this.#request = undefined;
      return false;
    }
    const byNode = new Map(fleet.nodes.map(({ id }, i) => [id, fences[i] ?? 0]));
    await this.#driver.limits.raise({ floor, fences: byNode.set(self, epochOf(request.started)) });
    this.readmitted = Math.max(readmitted, missedEntry);
    if (!isReturning) await token.counters.readmit(this.readmitted, false);
    // Wait for the requests in progress. They began without the new floor, and could vote below it once the
    // quarantine ends.
    await this.#driver.locks.drain();
    return true;
  }

  async #requestFor(fields: HelloFields): Promise<Request> {
    if (this.#request?.started === fields.started) return this.#request;
    const nonce = resyncNonce(this.#random(32));
    const hello = await this.#driver.run([], (member) =>
      signStatement(member, 'node/hello', { ...fields, nonce }),
    );
    this.#request = { hello, nonce, started: fields.started, waited: 0 };
    return this.#request;
  }

  /** Fetches the first page of a peer's list, or the one after `before`. */
  async #fetch({ hello, nonce }: Request, peer: Id, before?: Page): Promise<Page | undefined> {
    const reply = await this.#dependencies.server.counters(peer, hello, before ? before.head.page + 1 : 0);
    if ('obstacle' in reply) return this.#note(peer, reply.obstacle);
    const page = verifyPage(this.#dependencies, { from: peer, nonce }, reply, before);
    this.#note(peer, page ? undefined : 'invalid');
    return page;
  }

  #note(peer: Id, obstacle: Obstacle | undefined): undefined {
    const why = this.#named.has(peer) ? 'unsupported' : obstacle;
    if (why === undefined) return void this.obstacles.delete(peer);
    if (this.obstacles.get(peer) !== why) this.#dependencies.logEvent('resync-waits', { peer, why });
    this.obstacles.set(peer, why);
  }

  /**
   * Raises the counters of all slots in the lists.
   * @returns the peers that reported unsupported numbers; undefined if too few lists were read to the end
   */
  async #raiseAll(
    request: Request,
    merge: ListMerge,
    stale: StaleRecords | undefined,
    stop: AbortSignal,
  ): Promise<Set<Id> | undefined> {
    const named = new Set<Id>();
    const raise = async (slot: MergedSlot): Promise<void> => {
      await stale?.dropIfOverwritten(slot);
      for (const peer of await this.#raise(slot)) named.add(peer);
    };
    while (merge.hasEnoughLists && !stop.aborted) {
      this.progress.update(merge.entriesLeft);
      const slots = merge.take(SLOTS_AT_ONCE);
      if (slots.length === 0) {
        for (const slot of (await stale?.dropInChangedAccounts(stop)) ?? []) await raise(slot);
        return named;
      }
      const raising = slots.map(raise);
      // Wait for all slots, even if one fails. Otherwise work left over from this run could drop a slot that the
      // next run has already raised.
      await Promise.allSettled(raising);
      await Promise.all(raising);
      await Promise.all(
        merge.pagesToTurn.map(async (page) => merge.turnPage(page, await this.#fetchAfter(request, page))),
      );
    }
    return undefined;
  }

  async #fetchAfter(request: Request, before: Page): Promise<Page | undefined> {
    let next: Page | undefined;
    for (let tries = 0; next === undefined && tries < TRIES_PER_PAGE; tries += 1)
      next = await this.#fetch(request, before.head.signer, before);
    return next;
  }

  /** @returns as `resyncSlot` */
  async #raise(merged: MergedSlot): Promise<Id[]> {
    const { server, store, token, machines = MACHINES } = this.#dependencies;
    const { slot } = merged.target;
    const [counters, record] = await Promise.all([token.counters.read(slot), store.load(slot)]);
    if (isAtTarget({ counters, record }, merged.target, merged.readmitted)) return [];
    if (await this.#driver.run([slot], (member) => lacksProof(member, merged.target)))
      await server.pull(slot);
    return await this.#driver.run([slot], (member) => machines.resyncSlot(member, merged));
  }
}
