/**
 * Learns what happened at one peer while this member was away or not asked. It reads the peer's change feed
 * page by page, and verifies each proof as untrusted input.
 *
 * The saved cursor covers only changes that are durable here. A busy slot is set aside and tried again in
 * each turn while reading continues, so that one account does not delay all others. If a feed brings nothing
 * valid, this reads it more and more slowly. (Attack: the feed of a compromised peer never ends.)
 */

import { withTimeout } from '#platform/system';
import { type Code, HoldfastError, type Id } from '#protocol/base';
import type { Change, Proof } from '#protocol/member';
import type { MemberAccess } from '../conversation.ts';
import type { ServerParts } from '../members.ts';
import { feedReader } from './feed.ts';

export interface CatchUpOptions {
  readonly intervalMs: number;
  readonly limitMs: number;
  readonly vary: (ms: number) => number;

  /** Called after each page with the number of changes that are left. */
  readonly behind: (peer: Id, changes: number) => void;
}

const PAGE = 100;
/**
 * Pause between full pages of a feed that brings something new. This still reads thousands of slots in a
 * second.
 */
const PAGE_PAUSE_MS = 10;
/**
 * Pause between full pages of known records, as after a rollback of the peer's disk. This reads a million
 * slots in an hour.
 */
const KNOWN_PAUSE_MS = 250;
/** The log gets one line for each cause in this time, so that it does not fill the disk. */
const LOG_EVERY_MS = 60_000;
/** A feed that brings nothing valid is read after 2, 4, ... and at most 64 intervals. */
const DOUBLINGS_MAX = 6;
/**
 * A feed that was empty for this many turns is read less often, because these reads are most of an idle
 * node's work. They also tell whether the peer is in reach, so the pause stays short. No answer to a client
 * waits for them.
 */
const QUIET = { turns: 20, intervals: 6, pauseMaxMs: 12_000 };
/** Maximum number of slots that are set aside. With more, this member repeats the page. */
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
]);

type Outcome = 'learnt' | 'known' | 'refused' | 'busy';

/** @returns a turn for `startLoop` */
export function catchUpTask(
  parts: ServerParts,
  members: MemberAccess,
  peer: Id,
  options: CatchUpOptions,
): (stop: AbortSignal) => Promise<number> {
  const { core, logEvent, monotonicMs = () => performance.now() } = parts;
  const readPage = feedReader(core.member, PAGE);
  /** Busy slots with their cursors. */
  const deferred = new Map<Id, number>();
  /** How far this process has read, if slots that are set aside hold back the saved cursor. */
  let readTo: number | undefined;
  let backoffSteps = 0;
  let emptyTurns = 0;
  const quietMs = Math.max(
    options.intervalMs,
    Math.min(QUIET.intervals * options.intervalMs, QUIET.pauseMaxMs),
  );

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
      return 'refused';
    }
  };

  const retryDeferred = async (signal: AbortSignal): Promise<void> => {
    for (const slot of [...deferred.keys()]) {
      const proof = await members.at(peer, signal).proofOf(slot);
      if (proof === undefined || (await learn(slot, proof)) !== 'busy') deferred.delete(slot);
    }
  };

  const saveCursor = async (cursor: number): Promise<void> => {
    const least = Math.min(cursor, ...[...deferred.values()].map((at) => at - 1));
    if (least > (await core.cursor(peer))) await core.keepCursor(peer, least);
    readTo = deferred.size > 0 ? cursor : undefined;
  };

  /** @returns the number of each outcome; undefined if it was stopped */
  const learnAll = async (
    changes: readonly Change[],
    stop: AbortSignal,
  ): Promise<Record<Outcome, number> | undefined> => {
    const outcomes = { learnt: 0, known: 0, refused: 0, busy: 0 };
    for (const { slot, proof, summary, cursor } of changes) {
      if (stop.aborted) return undefined;
      const outcome = summary === undefined ? await learn(slot, proof) : 'known';
      outcomes[outcome] += 1;
      if (outcome !== 'busy') continue;
      if (deferred.size >= DEFERRED_MAX)
        throw new HoldfastError('overloaded', 'too many slots are busy: the page is asked for again');
      deferred.set(slot, Math.min(cursor, deferred.get(slot) ?? cursor));
    }
    return outcomes;
  };

  return async (stop) => {
    const signal = withTimeout(members.timer, stop, options.limitMs);
    const cursor = readTo ?? (await core.cursor(peer));
    try {
      await retryDeferred(signal);
    } catch (error) {
      members.unreachable(peer, error);
      return options.vary(options.intervalMs);
    }
    const page = await readPage(members.at(peer, signal), cursor).catch((error) =>
      members.unreachable(peer, error),
    );
    if (page === 'later') return options.vary(options.intervalMs);
    emptyTurns =
      page?.changes.length === 0 && page.head === cursor && deferred.size === 0 ? emptyTurns + 1 : 0;
    if (page === undefined) return options.vary(options.intervalMs);
    members.heard(peer);
    const { changes, next, head } = page;
    if (head < cursor) {
      // The peer's disk was rolled back. What it learns again gets new cursors, so read everything again.
      await core.keepCursor(peer, 0);
      deferred.clear();
      readTo = undefined;
      options.behind(peer, head);
      return pause(false);
    }
    const outcomes = await learnAll(changes, stop);
    if (outcomes === undefined) return 0;
    await saveCursor(next > cursor ? next : cursor);
    // Report this only after the changes are stored, because healing depends on it (server/service.ts).
    options.behind(peer, Math.max(0, head - next) + deferred.size);
    if (outcomes.learnt === 0 && outcomes.refused > 0) return pause(false);
    if (changes.length < PAGE) return pause(true);
    if (next <= cursor) return pause(false);
    return outcomes.learnt > 0 ? PAGE_PAUSE_MS : KNOWN_PAUSE_MS;
  };
}
