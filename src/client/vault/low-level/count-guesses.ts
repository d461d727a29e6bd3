/**
 * Counts a passcode's guesses, separating those that were really made from those that were skipped when a
 * rolled-back node was readmitted.
 */

import {
  credibleMax,
  guessesLeft,
  type MissingNodes,
  missingForLock,
  type SeenEvent,
  type SlotStatus,
} from '#protocol/client';
import type { EntryFleet } from '#protocol/fleet';
import { GUESSES_LEFT } from '#protocol/votes';

interface SkippedGuesses {
  readonly count: number;
  /**
   * True if the fleet entry states a readmission. Otherwise the readmission may have ended, or the nodes may have
   * lost or hidden their history.
   */
  readonly readmitted: boolean;
}

/** The guesses at a passcode. */
export interface GuessCounts {
  /** Guesses that are certainly left. */
  readonly guessesLeft: number;
  /** Guesses since the last success, without the skipped ones. */
  readonly guessesUsed: number;
  /** Guesses that are gone although no node records that somebody made them, as after a readmission. */
  readonly guessesSkipped?: SkippedGuesses;
  /** Set if all guesses are used, and too few nodes are reachable to decide on a lock. */
  readonly lockAwaits?: MissingNodes;
}

/**
 * Counts the guesses at a passcode, for a page that shows the state of the account. It asks no node.
 * @param at the fleet that gave the status: `vault.fleet`
 * @param status from `VaultClient.status`
 * @param events from `VaultClient.events`; only `guessesLeft` and `lockAwaits` are right without them
 * @returns the guesses that are left, used and skipped; zeros if there is no passcode
 */
export function countGuesses(
  at: Pick<EntryFleet, 'fleet' | 'readmitted'>,
  status: SlotStatus,
  events: readonly SeenEvent[],
): GuessCounts {
  const { fleet, readmitted } = at;
  const { registration, reports, locked } = status;
  if (registration === undefined || registration.core.tombstone) return { guessesLeft: 0, guessesUsed: 0 };
  const { generation, digest, core } = registration;
  const left = guessesLeft(fleet, registration, reports, 0);
  const gone = core.policy.guesses - left;
  const cleared = credibleMax(
    reports.filter((report) => report.generation === generation).map((report) => report.cleared),
    fleet,
  );
  // A status shows only attempt numbers, and a readmission skips some of them. The events show which were real
  // guesses. One node's event is enough to count a guess, because the owner must not miss a stranger's.
  const lines = events.filter((event) => event.kind === 'guess' && event.digest === digest);
  const skippable = Math.max(0, core.policy.guesses - GUESSES_LEFT);
  const looksRaised = gone === skippable || lines.some(({ attempt }) => attempt === cleared + skippable + 1);
  const numbers = Array.from({ length: Math.min(gone, skippable) }, (_, i) => cleared + 1 + i);
  const unrecorded = numbers.filter(
    (number) => !lines.some(({ attempt, count }) => attempt <= number && number < attempt + count),
  );
  const count = readmitted !== undefined || looksRaised ? unrecorded.length : 0;
  const lockAwaits = left === 0 && !locked && missingForLock(fleet, reports);
  return {
    guessesLeft: left,
    guessesUsed: gone - count,
    ...(count > 0 && { guessesSkipped: { count, readmitted: readmitted !== undefined } }),
    ...(lockAwaits && { lockAwaits }),
  };
}
