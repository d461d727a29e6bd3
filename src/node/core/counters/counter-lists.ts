/**
 * Makes and signs the list of all counters for a member that resynchronises (quorum/resync/list.ts). The
 * server names the slots and the token gives their counters. The token also finds what the server left out.
 *
 * A list is made in the background and kept in memory, 48 bytes a slot.
 */

import { assert, concatBytes, equalBytes, fail, type Id, idToBytes } from '#protocol/base';
import { hash, type Message, type Signed } from '#protocol/formats';
import {
  acceptRequest,
  asksForShown,
  type CountersReply,
  type Entry,
  encodeEntries,
  epochOf,
  type Obstacle,
  PAGE_ENTRIES,
  perform,
  type SignedPage,
  signStatement,
  skippedIn,
} from '#protocol/member';
import { messageOf } from '../log.ts';
import type { Driver } from '../member/driver.ts';
import type { MemberParts } from '../member/member-parts.ts';
import { systemTimer } from '../timers.ts';
import { reservedSlots } from './token-limits.ts';

/** Slots in one call of the token. Commits wait meanwhile, and each slot may cost a MAC. */
const SLOTS_PER_STEP = 32;
/** How long a list is kept after the last request for it. */
const KEPT_MS = 600_000;
/** After a list, a member waits this many times as long for the next. (Attack: it asks without end.) */
const PAUSE_FACTOR = 3;

interface List {
  readonly head: Omit<Message<'node/counters'>, 'fleet' | 'signer' | 'page' | 'entries'>;
  readonly pages: readonly Omit<SignedPage, 'signed'>[];
}

interface Job {
  readonly nonce: Uint8Array;
  result: List | Obstacle;
  /** When the member may have another list, by the monotonic clock. */
  nextMs: number;
  done?: Promise<void>;
  cancelExpiry?: () => void;
}

export class CounterLists {
  readonly #parts: MemberParts & { readonly syncToken?: () => void };
  readonly #driver: Driver;
  readonly #pauseMs: number;
  readonly #nowMs: () => number;
  /** By the member that asked. */
  readonly #jobs = new Map<Id, Job>();

  /** @param pauseMs the least time between two lists for one member */
  constructor(parts: MemberParts & { readonly syncToken?: () => void }, driver: Driver, pauseMs: number) {
    this.#parts = parts;
    this.#driver = driver;
    this.#pauseMs = pauseMs;
    this.#nowMs = parts.monotonicMs ?? (() => performance.now());
  }

  /** @throws `not-found` for a page beyond the list; the errors of `acceptRequest` */
  async page(request: Signed, page: number): Promise<CountersReply> {
    const { token, timer = systemTimer } = this.#parts;
    const hello = await this.#driver.run([], (member) => acceptRequest(member, request));
    if (this.#driver.membership !== 'full' || !this.#driver.merged || token.counters.quarantined)
      return { obstacle: 'not-voting' };
    const job = this.#jobFor(hello);
    const { result } = job;
    if (typeof result === 'string') return { obstacle: result };
    if (!equalBytes(job.nonce, hello.nonce)) return { obstacle: 'preparing' };
    job.cancelExpiry?.();
    job.cancelExpiry = timer(KEPT_MS, () => this.#jobs.delete(hello.signer));
    const content = result.pages[page] ?? fail('not-found', 'the list has no such page');
    const fields = { ...result.head, page, entries: hash(content.entries) };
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
    const { timer = systemTimer, logEvent } = this.#parts;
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

  async #make({ signer, nonce, started }: Message<'node/hello'>, job: Job): Promise<List | Obstacle> {
    const { fleet, token, store, syncToken, logEvent } = this.#parts;
    const { limits, locks } = this.#driver;
    const { readmitted } = token.counters;
    await limits.raise({ floor: 0, fences: new Map([[signer, epochOf(started)]]) });
    syncToken?.();
    await token.counters.beginCensus(signer);
    // A machine that began before the fence may still count an old vote.
    await locks.drain();
    await token.counters.list(signer, reservedSlots(fleet));
    const pages: Omit<SignedPage, 'signed'>[] = [];
    const pending: Entry[] = [];
    const shown = new Map<Id, readonly Signed[]>();
    const addPage = (entries: readonly Entry[]) => {
      const own = entries.flatMap(({ slot }) => {
        const statuses = shown.get(slot);
        return statuses ? { slot, statuses } : [];
      });
      pages.push({ entries: encodeEntries(entries), ...(asksForShown(nonce) && { shown: own }) });
    };
    let after: Id | undefined;
    do {
      if (this.#jobs.get(signer) !== job) return 'preparing';
      const { records, next } = await store.recordsAfter(after, SLOTS_PER_STEP);
      for (const { slot, record } of records) if (record.shown) shown.set(slot, record.shown);
      const slots = records.map(({ slot }) => slot);
      pending.push(...(await this.#entries(signer, slots, readmitted)));
      if (pending.length > PAGE_ENTRIES) addPage(pending.splice(0, PAGE_ENTRIES));
      after = next;
    } while (after !== undefined);
    addPage(pending);
    let unlisted = await token.counters.unlisted(signer);
    while (unlisted === undefined) unlisted = await token.counters.unlisted(signer);
    if (unlisted.active > 0) {
      logEvent('records-lacking', { peer: signer, slots: unlisted.active });
      return 'lacks-records';
    }
    const list = hash(concatBytes(...pages.map(({ entries }) => idToBytes(hash(entries)))));
    const floor = Math.max(unlisted.voted, limits.current?.floor ?? 0);
    const fences = fleet.nodes.map(({ id }) => limits.current?.fences.get(id) ?? 0);
    logEvent('counters-listed', { peer: signer, pages: pages.length });
    return { head: { subject: signer, nonce, list, pages: pages.length, floor, fences, readmitted }, pages };
  }

  async #entries(census: Id, slots: readonly Id[], readmitted: number): Promise<Entry[]> {
    // Loading a slot raises its count after a readmission, so the list needs no further raising.
    const load = (slot: Id) => this.#driver.run([slot], () => perform('load', { slot }));
    const states = readmitted === 0 ? [] : await Promise.all(slots.map(load));
    const all = await this.#parts.token.counters.list(census, slots);
    return slots.flatMap((slot, i) => {
      const [counters, record] = [all[i], states[i]?.record];
      assert(counters !== undefined, 'the token lists every slot');
      const { voted, active, tried } = counters;
      return voted === 0
        ? []
        : { slot, voted, active, tried, skipped: record ? skippedIn(record, counters) : 0 };
    });
  }
}
