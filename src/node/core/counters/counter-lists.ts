/**
 * Makes and signs the list of all counters for a member that resynchronises (quorum/resync/list.ts). The
 * server names the slots and the token gives their counters. A census of the token (hsm/counters/census.ts) then
 * finds entries that the server left out or has lost. If one has an active registration, the core looks for its
 * slot in slot-index.ts, and signs no list without it.
 *
 * A list is made in the background and kept in memory, 48 bytes a slot.
 */

import { assert, equalBytes, fail, type Id } from '#protocol/base';
import { epochOf, perform, signStatement, skippedIn } from '#protocol/member';
import {
  acceptRequest,
  type CountersReply,
  type Entry,
  ListWriter,
  type Obstacle,
  type UnsignedPage,
} from '#protocol/resync';
import type { Message, Signed } from '#protocol/statements';
import { messageOf } from '../log.ts';
import type { MemberDependencies } from '../member/dependencies.ts';
import type { Driver } from '../member/driver.ts';
import { systemTimer } from '../timers.ts';
import { reservedSlots } from './token-limits.ts';

/** Slots in one call of the token. Commits wait meanwhile, and each slot may cost a MAC. */
const SLOTS_PER_STEP = 32;
/** How long a list is kept after the last request for it. */
const KEPT_MS = 600_000;
/**
 * A member must wait this many times as long as its last list took before it gets another. Otherwise a hostile
 * member could keep this token busy with lists.
 */
const PAUSE_FACTOR = 3;

interface Job {
  readonly nonce: Uint8Array;
  result: UnsignedPage[] | Obstacle;
  /** When the member may have another list, by the monotonic clock. */
  nextMs: number;
  done?: Promise<void>;
  cancelExpiry?: () => void;
}

export class CounterLists {
  readonly #dependencies: MemberDependencies & { readonly syncToken?: () => void };
  readonly #driver: Driver;
  readonly #pauseMs: number;
  readonly #nowMs: () => number;
  /** The latest job of each member that asked for a list, by member id. */
  readonly #jobs = new Map<Id, Job>();

  /** @param pauseMs the least time between two lists for one member */
  constructor(
    dependencies: MemberDependencies & { readonly syncToken?: () => void },
    driver: Driver,
    pauseMs: number,
  ) {
    this.#dependencies = dependencies;
    this.#driver = driver;
    this.#pauseMs = pauseMs;
    this.#nowMs = dependencies.monotonicMs ?? (() => performance.now());
  }

  /** @throws `not-found` for a page beyond the list; the errors of `acceptRequest` */
  async page(request: Signed, page: number): Promise<CountersReply> {
    const { token, timer = systemTimer } = this.#dependencies;
    const hello = await this.#driver.run([], (member) => acceptRequest(member, request));
    if (this.#driver.membership !== 'full' || !this.#driver.merged || token.counters.quarantined)
      return { obstacle: 'not-voting' };
    const job = this.#jobFor(hello);
    const { result } = job;
    if (typeof result === 'string') return { obstacle: result };
    if (!equalBytes(job.nonce, hello.nonce)) return { obstacle: 'preparing' };
    job.cancelExpiry?.();
    job.cancelExpiry = timer(KEPT_MS, () => this.#jobs.delete(hello.signer));
    const { fields, ...content } = result[page] ?? fail('not-found', 'the list has no such page');
    const signed = await this.#driver.run([], (member) => signStatement(member, 'node/counters', fields));
    return { signed, ...content };
  }

  /** Drops all lists. Resolves when none is being made any more. */
  async stop(): Promise<void> {
    const jobs = [...this.#jobs.values()];
    this.#jobs.clear();
    await Promise.all(jobs.map(({ done }) => done));
    for (const job of jobs) job.cancelExpiry?.();
  }

  #jobFor(hello: Message<'node/hello'>): Job {
    const { timer = systemTimer, logEvent } = this.#dependencies;
    const old = this.#jobs.get(hello.signer);
    const beganMs = this.#nowMs();
    const isReady = typeof old?.result === 'object' && equalBytes(old.nonce, hello.nonce);
    if (old !== undefined && (isReady || beganMs < old.nextMs)) return old;
    old?.cancelExpiry?.();
    const job: Job = { nonce: hello.nonce, result: 'preparing', nextMs: Number.POSITIVE_INFINITY };
    this.#jobs.set(hello.signer, job);
    job.done = this.#make(hello, job)
      .catch((error: unknown): Obstacle => {
        logEvent('task-failed', { task: 'list counters', peer: hello.signer, why: messageOf(error) });
        return 'preparing';
      })
      .then((result) => {
        const endedMs = this.#nowMs();
        job.result = result;
        job.nextMs = endedMs + Math.max(this.#pauseMs, PAUSE_FACTOR * (endedMs - beganMs));
        job.cancelExpiry = timer(KEPT_MS, () => this.#jobs.delete(hello.signer));
      });
    return job;
  }

  async #make(hello: Message<'node/hello'>, job: Job): Promise<UnsignedPage[] | Obstacle> {
    const { signer, started } = hello;
    const { fleet, token, syncToken, logEvent } = this.#dependencies;
    const { limits, locks, missing } = this.#driver;
    const { readmitted } = token.counters;
    await limits.raise({ floor: 0, fences: new Map([[signer, epochOf(started)]]) });
    syncToken?.();
    await token.counters.beginCensus(signer);
    // Wait for the requests that began before the fence was raised. They may still accept an old vote of the
    // resynchronising member, and the list must include what they count.
    await locks.drain();
    await token.counters.list(signer, reservedSlots(fleet));
    const list = new ListWriter(hello);
    const withoutRow = new Set(missing.withoutRow);
    for await (const shown of this.#slots(withoutRow)) {
      if (this.#jobs.get(signer) !== job) return 'preparing';
      for (const entry of await this.#entries(signer, [...shown.keys()].sort(), readmitted))
        list.add(entry, shown.get(entry.slot));
    }
    let unlisted = await token.counters.unlisted(signer);
    while (unlisted === undefined) unlisted = await token.counters.unlisted(signer);
    if (unlisted.active > 0) {
      if (await missing.search(withoutRow, unlisted.active)) return 'preparing';
      logEvent('records-lacking', { peer: signer, slots: unlisted.active });
      return 'lacks-records';
    }
    const floor = Math.max(unlisted.voted, limits.current?.floor ?? 0);
    const fences = fleet.nodes.map(({ id }) => limits.current?.fences.get(id) ?? 0);
    const pages = list.finish({ floor, fences, readmitted });
    logEvent('counters-listed', { peer: signer, pages: pages.length });
    return pages;
  }

  /**
   * Yields the store's slots, merged with `others`, in ascending batches. Each slot maps to its
   * `SlotRecord.shown`.
   */
  async *#slots(others: ReadonlySet<Id>): AsyncGenerator<ReadonlyMap<Id, readonly Signed[] | undefined>> {
    const left = [...others].sort();
    let after: Id | undefined;
    do {
      const { records, next } = await this.#dependencies.store.recordsAfter(after, SLOTS_PER_STEP);
      const beyond = next === undefined ? -1 : left.findIndex((slot) => slot > next);
      const between = left.splice(0, beyond < 0 ? left.length : beyond);
      yield new Map([
        ...between.map((slot) => [slot, undefined] as const),
        ...records.map(({ slot, record }) => [slot, record.shown] as const),
      ]);
      after = next;
    } while (after !== undefined);
  }

  async #entries(census: Id, slots: readonly Id[], readmitted: number): Promise<Entry[]> {
    // Loading a slot raises its count after a readmission, so the list needs no further raising.
    const load = (slot: Id) => this.#driver.run([slot], () => perform('load', { slot }));
    const states = readmitted === 0 ? [] : await Promise.all(slots.map(load));
    const all = await this.#dependencies.token.counters.list(census, slots);
    return slots.flatMap((slot, i) => {
      const counters = all[i];
      const record = states[i]?.record;
      assert(counters !== undefined, 'the token lists every slot');
      const { voted, active, tried } = counters;
      return voted === 0
        ? []
        : { slot, voted, active, tried, skipped: record ? skippedIn(record, counters) : 0 };
    });
  }
}
