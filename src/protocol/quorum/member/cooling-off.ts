/**
 * Measures waiting times: the cooling-off time of announcements, and the grace time before a lock's shares are
 * erased. It uses two clocks and counts the smaller progress. The wall clock can be set by whoever provides the
 * time. Nobody can set the steady (monotonic) clock, but it restarts at each boot.
 *
 * Time while the machine is off does not count. (Attack: the machine is switched off, and comes back with next
 * year's date.) So the member saves the progress regularly. A restart loses the time between the last save before
 * it and the first save after it.
 */

import type { Moment, SlotRecord, WaitProgress } from '../record.ts';
import type { Member } from '../requests.ts';

/** The interval between saves of the progress, which limits how much waiting time a restart loses. */
export const SAVE_PROGRESS_MS = 900_000;

export function startWaiting(now: Moment): WaitProgress {
  return { passedMs: 0, noted: now };
}

/** @returns milliseconds, never less than what was saved */
export function passedMs({ passedMs: before, noted }: WaitProgress, now: Moment): number {
  if (noted.run !== now.run) return before;
  return before + Math.max(0, Math.min(now.wallMs - noted.wallMs, now.steadyMs - noted.steadyMs));
}

/**
 * Returns the time by the wall clock, and by the steady clock since the process began. They differ if
 * somebody set the wall clock in the meantime. To check that something is not too old or too new, use the one
 * that is stricter.
 */
export function clockBoundsMs({ now, began }: Pick<Member, 'now' | 'began'>): {
  readonly earliest: number;
  readonly latest: number;
} {
  const steady = began.wallMs + now.steadyMs - began.steadyMs;
  return { earliest: Math.min(now.wallMs, steady), latest: Math.max(now.wallMs, steady) };
}

/** @returns the progress to save; the same object if it was saved recently */
export function checkpoint(waited: WaitProgress, now: Moment): WaitProgress {
  const isFresh = waited.noted.run === now.run && now.steadyMs - waited.noted.steadyMs < SAVE_PROGRESS_MS;
  return isFresh ? waited : { passedMs: passedMs(waited, now), noted: now };
}

/** @returns the record with the progress of all its waiting times; the same object if none had to be saved */
export function withProgress(record: SlotRecord, now: Moment): SlotRecord {
  const { announcements = [], grace, pendingReset, heirs } = record;
  const noted = announcements.map((announcement) => ({
    ...announcement,
    waited: checkpoint(announcement.waited, now),
  }));
  const graceNoted = grace && checkpoint(grace, now);
  const resetNoted = pendingReset && checkpoint(pendingReset.waited, now);
  const heirsNoted = heirs && checkpoint(heirs.waited, now);
  const isSame =
    graceNoted === grace &&
    resetNoted === pendingReset?.waited &&
    heirsNoted === heirs?.waited &&
    noted.every(({ waited }, i) => waited === announcements[i]?.waited);
  if (isSame) return record;
  return {
    ...record,
    ...(record.announcements && { announcements: noted }),
    ...(graceNoted && { grace: graceNoted }),
    ...(pendingReset && resetNoted && { pendingReset: { ...pendingReset, waited: resetNoted } }),
    ...(heirs && heirsNoted && { heirs: { ...heirs, waited: heirsNoted } }),
  };
}
