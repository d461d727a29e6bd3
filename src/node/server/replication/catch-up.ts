/**
 * Learns what happened at one peer while this member was unavailable or not asked. It reads the peer's change feed
 * page by page, and verifies each proof as untrusted input.
 *
 * The saved cursor covers only changes that are durable here. A busy slot is set aside and tried again in
 * each turn while reading continues, so that one account does not delay all others. If a feed brings nothing
 * valid, this reads it more and more slowly. (Attack: the feed of a compromised peer never ends.)
 */

import { type Code, HoldfastError, type Id } from '#protocol/base';
import type { Change, ChangePage, Proof } from '#protocol/member';
import { Pacer } from '../../core/tasks/pacer.ts';
import { withTimeout } from '../../core/timers.ts';
import type { MemberAccess } from '../coordinator/conversation.ts';
import type { ServerDependencies } from '../coordinator/members.ts';
import { feedReader } from './feed.ts';

export interface CatchUpOptions {
  readonly intervalMs: number;
  readonly limitMs: number;
  readonly vary: (ms: number) => number;

  /** Called after each page with the number of changes that are left. */
  readonly behind: (peer: Id, changes: number) => void;
  /** Called when a full token refuses a verified record. Such a record is not counted in `behind`. */
  readonly dropped: () => void;
  /** Whether this member cannot vote before it has read the feed. */
  readonly isUrgent: () => boolean;
  /**
   * Shared by the tasks of all peers: the one peer whose feed currently supplies full pages of new proofs,
   * and the work on its current page.
   */
  readonly backlog: { from?: Id | undefined; learning?: Promise<unknown> };
}

const PAGE = 100;
/** Pauses when the read is urgent: after a page of known records, and before a postponed page is retried. */
const URGENT_PAUSE_MS = { known: 10, later: 400 };
/**
 * Pause between full pages of known records, as after a rollback of the peer's disk. This reads a million
 * slots in an hour.
 */
const KNOWN_PAUSE_MS = 250;
/** Each error code is logged at most once in this time, so that the log does not fill the disk. */
const LOG_EVERY_MS = 60_000;
/** A feed that brings nothing valid is read after 2, 4, ... and at most 64 intervals. */
const DOUBLINGS_MAX = 6;
/**
 * A feed that was empty for this many turns is read less often, because these reads are most of an idle
 * node's work. They also tell whether the peer is in reach, so the pause stays short. No answer to a client
 * waits for them.
 */
const QUIET = { turns: 20, intervals: 6, pauseMaxMs: 12_000 };
/** Maximum number of busy slots that are deferred. With more, this member reads the page again. */
const DEFERRED_MAX = 256;

/**
 * Transient errors of this member, which say nothing about the proof. `token-full` is not among them because
 * it persists, and one slot without space must not keep this member from learning about the others.
 */
const TRANSIENT: ReadonlySet<Code> = new Set([
  'overloaded',
  'timeout',
  'token-unavailable',
  'store-unavailable',
  'rate-limited',
]);

type Outcome = 'learnt' | 'known' | 'refused' | 'busy' | 'noRoom';

/** Creates the task for one peer. @returns one iteration of it, for `startLoop` */
export function catchUpTask(
  dependencies: ServerDependencies,
  members: MemberAccess,
  peer: Id,
  options: CatchUpOptions,
): (stop: AbortSignal) => Promise<number> {
  const { core, logEvent, monotonicMs = () => performance.now() } = dependencies;
  const { backlog, isUrgent } = options;
  const pacer = new Pacer({ ...dependencies, isUrgent, requests: () => core.requests });
  const readPage = feedReader(core.member, PAGE, () => {
    backlog.from ??= peer;
    return backlog.from === peer;
  });
  /** Busy slots with their cursors. */
  const deferred = new Map<Id, number>();
  /**
   * The cursor of the first change that a full token refused. The next start reads from there, because the
   * operator may have made room by then.
   */
  let firstWithoutRoom = Number.POSITIVE_INFINITY;
  /** How far this process has read, if deferred or refused changes keep the saved cursor lower. */
  let readTo: number | undefined;
  let backoffSteps = 0;
  let emptyTurns = 0;
  let isPostponed = false;
  const quietMs = Math.max(
    options.intervalMs,
    Math.min(QUIET.intervals * options.intervalMs, QUIET.pauseMaxMs),
  );

  const releaseBacklog = (): void => {
    if (backlog.from === peer) backlog.from = undefined;
  };

  const pause = (good: boolean): number => {
    backoffSteps = good ? 0 : Math.min(backoffSteps + 1, DOUBLINGS_MAX);
    return options.vary(emptyTurns > QUIET.turns ? quietMs : options.intervalMs * 2 ** backoffSteps);
  };

  const loggedMs = new Map<Code, number>();
  let suppressed = 0;
  const logRefusal = (slot: Id, { code, message: why }: HoldfastError): void => {
    const now = monotonicMs();
    if (now - (loggedMs.get(code) ?? -LOG_EVERY_MS) < LOG_EVERY_MS) {
      suppressed += 1;
      return;
    }
    loggedMs.set(code, now);
    logEvent('proof-refused', { peer, slot, code, why, ...(suppressed > 0 && { more: suppressed }) });
    suppressed = 0;
  };

  const learn = async (slot: Id, proof: Proof): Promise<Outcome> => {
    try {
      return (await core.member.learn(proof)) ? 'learnt' : 'known';
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      if (TRANSIENT.has(error.code)) return 'busy';
      logRefusal(slot, error);
      if (error.code === 'token-full') return 'noRoom';
      // Retry later after a bug, or damage to this node's counters. Neither says anything about the proof.
      return error.code === 'alarm' || error.code === 'token-unsuitable' ? 'busy' : 'refused';
    }
  };

  const defer = (slot: Id, cursor: number): void => {
    if (deferred.size >= DEFERRED_MAX)
      throw new HoldfastError('overloaded', 'too many slots are busy: the page is asked for again');
    deferred.set(slot, Math.min(cursor, deferred.get(slot) ?? cursor));
  };

  const drop = (cursor: number): void => {
    firstWithoutRoom = Math.min(firstWithoutRoom, cursor);
    options.dropped();
  };

  const retryDeferred = async (signal: AbortSignal): Promise<void> => {
    for (const [slot, cursor] of [...deferred]) {
      const proof = await members.at(peer, signal).proofOf(slot);
      const outcome = proof && (await learn(slot, proof));
      if (outcome === 'noRoom') drop(cursor);
      if (outcome !== 'busy') deferred.delete(slot);
    }
  };

  const saveCursor = async (cursor: number): Promise<void> => {
    const least = Math.min(cursor, ...[firstWithoutRoom, ...deferred.values()].map((at) => at - 1));
    if (least > (await core.cursor(peer))) await core.keepCursor(peer, least);
    readTo = least < cursor ? cursor : undefined;
  };

  /** @returns the number of each outcome; undefined if it was stopped */
  const learnAll = async (
    changes: readonly Change[],
    stop: AbortSignal,
  ): Promise<Record<Outcome, number> | undefined> => {
    const outcomes = { learnt: 0, known: 0, refused: 0, busy: 0, noRoom: 0 };
    const learnOne = async ({ slot, proof, summary, cursor }: Change): Promise<boolean> => {
      if (stop.aborted) return false;
      const outcome = summary === undefined ? await learn(slot, proof) : 'known';
      outcomes[outcome] += 1;
      if (outcome === 'busy') defer(slot, cursor);
      if (outcome === 'noRoom') drop(cursor);
      return outcome === 'learnt';
    };
    // Learn changes with a cancellation strictly in order. A cancellation verifies under the key of another
    // slot, which an earlier change may add and a later one may replace.
    let from = 0;
    for (const [at, change] of changes.entries()) {
      if (!change.proof.cancels?.length) continue;
      await pacer.each(changes.slice(from, at), learnOne);
      await learnOne(change);
      from = at + 1;
    }
    await pacer.each(changes.slice(from), learnOne);
    return stop.aborted ? undefined : outcomes;
  };

  const pauseAfter = (
    { learnt, refused }: Record<Outcome, number>,
    page: ChangePage,
    cursor: number,
  ): number => {
    const hasMore = page.next < page.head;
    if (learnt === 0 || !hasMore) releaseBacklog();
    if (learnt === 0 && refused > 0) return pause(false);
    if (!hasMore) return pause(true);
    if (page.next <= cursor) return pause(false);
    if (learnt > 0) return 0;
    return isUrgent() ? URGENT_PAUSE_MS.known : KNOWN_PAUSE_MS;
  };

  const nextPage = async (cursor: number, stop: AbortSignal): Promise<ChangePage | 'later' | undefined> => {
    const signal = withTimeout(members.timer, stop, options.limitMs);
    try {
      await retryDeferred(signal);
      return await readPage(members.at(peer, signal), cursor);
    } catch (error) {
      members.unreachable(peer, error);
      releaseBacklog();
      return undefined;
    }
  };

  return async (stop) => {
    // This waits only for this member's own work, so no peer can prolong it by stalling.
    if (isPostponed) await Promise.allSettled([backlog.learning]);
    const pauseForPeopleMs = pacer.beginStep();
    const cursor = readTo ?? (await core.cursor(peer));
    const page = await nextPage(cursor, stop);
    isPostponed = page === 'later';
    if (page === 'later')
      return options.vary(
        isUrgent() ? Math.min(options.intervalMs, URGENT_PAUSE_MS.later) : options.intervalMs,
      );
    emptyTurns =
      page?.changes.length === 0 && page.head === cursor && deferred.size === 0 ? emptyTurns + 1 : 0;
    if (page === undefined) return options.vary(options.intervalMs);
    members.heard(peer);
    const { changes, next, head } = page;
    if (head < cursor) {
      // The peer's disk was rolled back. What it learns again gets new cursors, so read everything again.
      await core.keepCursor(peer, 0);
      deferred.clear();
      firstWithoutRoom = Number.POSITIVE_INFINITY;
      readTo = undefined;
      options.behind(peer, head);
      return pause(false);
    }
    const learning = learnAll(changes, stop);
    if (backlog.from === peer) backlog.learning = learning;
    const outcomes = await learning;
    if (outcomes === undefined) return 0;
    await saveCursor(next > cursor ? next : cursor);
    // Report this only after the changes are stored, because healing depends on it (server/service.ts).
    options.behind(peer, Math.max(0, head - next) + deferred.size);
    const forPeopleMs = pauseForPeopleMs();
    return Math.max(pauseAfter(outcomes, page, cursor), next < head ? forPeopleMs : 0);
  };
}
