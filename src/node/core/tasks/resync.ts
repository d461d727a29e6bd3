/**
 * Raises the counters of a token in quarantine to what the lists of n-q+1 or more full voters demand
 * (docs/spec/resync.md). Counters only rise, so a run may end at any step and begin again. tasks/rejoin.ts
 * calls it, and ends the quarantine afterwards.
 */

import type { Id, Random } from '#protocol/base';
import type { Message, Signed } from '#protocol/formats';
import {
  type Entry,
  epochOf,
  lacksProof,
  mergeHeads,
  type Obstacle,
  PAGE_ENTRIES,
  type Page,
  plausible,
  reaches,
  resyncNonce,
  signStatement,
  unsupportedFences,
  verifyPage,
  withSupport,
} from '#protocol/member';
import { weakQuorum } from '#protocol/votes';
import type { Driver } from '../member/driver.ts';
import { MACHINES } from '../member/machines.ts';
import type { MemberParts } from '../member/member-parts.ts';
import type { ServerPort } from '../ports.ts';
import { RepairProgress } from './repair-progress.ts';

/**
 * For how many turns to wait for further lists once there are enough: each one takes influence from a liar.
 * A peer that is at work gets longer than one that does not answer.
 */
const PATIENCE = { atWork: 40, silent: 2 };
const TRIES_PER_PAGE = 3;
const SLOTS_AT_ONCE = 64;

export type HelloFields = Omit<Message<'node/hello'>, 'fleet' | 'signer' | 'nonce'>;

interface Request {
  readonly hello: Signed;
  readonly nonce: Uint8Array;
  readonly started: bigint;
  /** Turns since there were enough lists. */
  waited: number;
}

/** A list that is being read. */
interface Cursor extends Page {
  /** The index of the next entry. */
  at: number;
  readonly shown: ReadonlyMap<Id, readonly Signed[]>;
}

interface Report {
  readonly from: Id;
  readonly floor: number;
  readonly entry: Entry | undefined;
  readonly shown: readonly Signed[];
}

export class Resync {
  /** Why there is no list of a peer. */
  readonly obstacles = new Map<Id, Obstacle>();
  readonly progress: RepairProgress;
  readonly #parts: MemberParts & { readonly server: Pick<ServerPort, 'counters' | 'pull'> };
  readonly #driver: Driver;
  readonly #random: Random;
  #request: Request | undefined;
  /** Who reported numbers that nothing supports. They stay named until a whole run finds none of theirs. */
  #named: ReadonlySet<Id> = new Set();

  constructor(
    parts: MemberParts & { readonly server: Pick<ServerPort, 'counters' | 'pull'> },
    driver: Driver,
    random: Random,
  ) {
    this.progress = new RepairProgress('counters', parts);
    this.#parts = parts;
    this.#driver = driver;
    this.#random = random;
  }

  /** @returns true when the token has all that a full voter needs */
  async turn(fields: HelloFields, stop: AbortSignal): Promise<boolean> {
    const { fleet, self, token } = this.#parts;
    const request = await this.#requestFor(fields);
    const others = fleet.nodes.map(({ id }) => id).filter((id) => id !== self);
    const first = (await Promise.all(others.map((peer) => this.#fetch(request, peer)))).flatMap(
      (it) => it ?? [],
    );
    // Until enough others have answered a hello, this start may not be above all earlier ones.
    if (first.length < weakQuorum(fleet) || !this.#driver.merged) return false;
    const isAtWork = [...this.obstacles.values()].some((it) => it === 'preparing' || it === 'catching-up');
    request.waited += 1;
    if (first.length < others.length && request.waited <= PATIENCE[isAtWork ? 'atWork' : 'silent'])
      return false;
    const named = new Set<Id>();
    const merging = this.#merge(request, plausible(fleet, first), named, stop);
    const heads = (await merging.finally(() => this.progress.update(0)))?.map(({ head }) => head);
    if (heads === undefined) return false;
    for (const peer of await this.#driver.run([], (member) => unsupportedFences(member, heads)))
      named.add(peer);
    this.#named = named;
    for (const peer of others.filter((id) => named.has(id) || first.some(({ head }) => head.signer === id)))
      this.#note(peer, undefined);
    if (named.size > 0) {
      // A reporter keeps its list, so only a new request can bring other numbers.
      this.#request = undefined;
      return false;
    }
    const { floor, fences, readmitted } = mergeHeads(fleet, heads);
    const byNode = new Map(fleet.nodes.map(({ id }, i) => [id, fences[i] ?? 0]));
    await this.#driver.limits.raise({ floor, fences: byNode.set(self, epochOf(request.started)) });
    await token.counters.readmit(readmitted, false);
    // A machine that began before does not know the floor.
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
  async #fetch({ hello, nonce }: Request, peer: Id, before?: Page): Promise<Cursor | undefined> {
    const reply = await this.#parts.server.counters(peer, hello, before ? before.head.page + 1 : 0);
    if ('obstacle' in reply) return this.#note(peer, reply.obstacle);
    const page = verifyPage(this.#parts, { from: peer, nonce }, reply, before);
    this.#note(peer, page ? undefined : 'invalid');
    return (
      page && { ...page, at: 0, shown: new Map(reply.shown?.map(({ slot, statuses }) => [slot, statuses])) }
    );
  }

  #note(peer: Id, obstacle: Obstacle | undefined): undefined {
    const why = this.#named.has(peer) ? 'unsupported' : obstacle;
    if (why === undefined) return void this.obstacles.delete(peer);
    if (this.obstacles.get(peer) !== why) this.#parts.logEvent('resync-waits', { peer, why });
    this.obstacles.set(peer, why);
  }

  /**
   * Reads the lists side by side, and raises each slot. A list that breaks off is left out from there on:
   * any n-q+1 suffice for a slot.
   * @param named gets the reporters of numbers that nothing supports
   * @returns the lists that were read to their ends; undefined if they are too few
   */
  async #merge(
    request: Request,
    first: readonly Cursor[],
    named: Set<Id>,
    stop: AbortSignal,
  ): Promise<Cursor[] | undefined> {
    const { fleet } = this.#parts;
    const { readmitted } = mergeHeads(
      fleet,
      first.map(({ head }) => head),
    );
    let lists = [...first];
    while (lists.length >= weakQuorum(fleet) && !stop.aborted) {
      this.progress.update(Math.max(...lists.map(entriesLeft)));
      const slots = new Map<Id, readonly Report[]>();
      while (slots.size < SLOTS_AT_ONCE && !lists.some(needsPage)) {
        const [slot] = lists.flatMap(({ entries, at }) => entries[at]?.slot ?? []).sort();
        if (slot === undefined) break;
        const reports = lists.map((list) => ({
          from: list.head.signer,
          floor: list.head.floor,
          shown: list.shown.get(slot) ?? [],
          entry: list.entries[list.at]?.slot === slot ? list.entries[list.at++] : undefined,
        }));
        slots.set(slot, reports);
      }
      if (slots.size === 0) return lists;
      const raised = await Promise.all(
        [...slots].map(([slot, reports]) => this.#raise(slot, reports, readmitted)),
      );
      for (const peer of raised.flat()) named.add(peer);
      lists = (await Promise.all(lists.map((list) => this.#refill(request, list)))).flatMap((it) => it ?? []);
    }
    return undefined;
  }

  async #refill(request: Request, list: Cursor): Promise<Cursor | undefined> {
    let next = needsPage(list) ? undefined : list;
    for (let tries = 0; next === undefined && tries < TRIES_PER_PAGE; tries += 1)
      next = await this.#fetch(request, list.head.signer, list);
    return next;
  }

  /** @returns the reporters that keep the slot from being raised */
  async #raise(slot: Id, reports: readonly Report[], readmitted: number): Promise<Id[]> {
    const { fleet, server, machines = MACHINES } = this.#parts;
    const target = machines.mergeSlot(fleet, slot, reports);
    if (await this.#driver.run([slot], (member) => lacksProof(member, target))) await server.pull(slot);
    const shown = reports.map((report) => report.shown);
    const isRaised = await this.#driver.run([slot], function* (member) {
      return yield* machines.raiseSlot(yield* withSupport(member, target, shown, readmitted), readmitted);
    });
    return isRaised ? [] : reports.filter(({ entry }) => reaches(entry, target)).map(({ from }) => from);
  }
}

const needsPage = ({ head, entries, at }: Cursor): boolean =>
  at === entries.length && head.page + 1 < head.pages;

const entriesLeft = ({ head, entries, at }: Cursor): number =>
  (head.pages - head.page - 1) * PAGE_ENTRIES + entries.length - at;
