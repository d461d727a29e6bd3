/**
 * Chooses the last snapshot of each recent day, for `keepDays` (docs/spec/history.md, "Retention"). It counts
 * the days that have a snapshot and never reads the clock, so a wrong clock cannot expire anything.
 */

import type { Catalogue } from '../catalogue.ts';
import { type Entry, isSameDevice, lineageOf } from '../entry.ts';
import { dayOf, type Lineage, type SnapshotRecord } from '../format/record.ts';
import { PIN_DAYS } from './pins.ts';

/** The default `keepDays` of `Backups`. */
export const KEEP_DAYS = 30;

export interface Health {
  /** Tells whether the snapshot's manifest opens. */
  opens(entry: Entry): Promise<boolean>;
  /** Tells whether the snapshot has the current key, and no known damage. */
  isIntact(entry: Entry): Promise<boolean>;
  /**
   * Tells whether the snapshot is intact, and no other prune can be removing it. Only then may its ancestors
   * be pruned in its favour.
   */
  isGood(entry: Entry): Promise<boolean>;
}

/** Consecutive snapshots of one device with one date. */
interface Run {
  readonly date: number;
  /** Identifies the day. A clock that was set back shows a date again, and that counts as another day. */
  readonly day: string;
  /** The run's good snapshots so far, and their ancestors. */
  readonly continued: Set<string>;
}

/**
 * A head (a snapshot without descendants) and its ancestors, which the person sees as one device. Device names
 * cannot be used for this, because cloned devices share them.
 */
interface Line {
  readonly head: SnapshotRecord;
  readonly days: Set<string>;
  /** Each device's runs so far, the most recently added first. */
  readonly runs: Map<string | undefined, Run[]>;
}

/** Returns the run that a record belongs to, and adds a new run if its device's date has changed. */
function runOf({ timeMs, lineage }: SnapshotRecord, { runs: byDevice }: Line): Run {
  const runs = byDevice.get(lineage?.device) ?? [];
  const date = dayOf(timeMs);
  if (runs[0]?.date === date) return runs[0];
  const repeats = runs.filter((run) => run.date === date).length;
  const run = { date, day: `${date} ${repeats}`, continued: new Set<string>() };
  byDevice.set(lineage?.device, [run, ...runs]);
  return run;
}

/**
 * Returns a function that gives the number of days for a snapshot: what its device last recorded, or else the prune's.
 * Only the current key counts. (Attack: a thief with an earlier key poses as a device that keeps one day.)
 */
function keepDaysIn(
  { entries, keys }: Catalogue,
  byDefault: number,
): (lineage: Lineage | undefined) => number {
  const settings = entries.flatMap((entry) => (keys.isCurrent(entry.id) && lineageOf(entry)) || []);
  // If the pruning device records its own number, that must not shorten the days of a device with an older release.
  const unrecorded = settings.some(({ keepDays }) => keepDays) ? Math.max(byDefault, KEEP_DAYS) : byDefault;
  return (lineage) => {
    const recorded = settings.find((other) => other.keepDays && isSameDevice(other, lineage))?.keepDays;
    return recorded ?? Math.max(unrecorded, lineage?.keepDays ?? 0);
  };
}

/** Puts a snapshot's ancestors into its line. If several lines continue one, that of its own device gets it. */
function extendLine(
  lines: Map<string, Line>,
  line: Line,
  ancestors: readonly string[],
  lineages: ReadonlyMap<string, Lineage | undefined>,
): void {
  for (const ancestor of ancestors) {
    const lineage = lineages.get(ancestor);
    const taken = lines.get(ancestor);
    if (
      taken === undefined ||
      (!isSameDevice(taken.head.lineage, lineage) && isSameDevice(line.head.lineage, lineage))
    )
      lines.set(ancestor, line);
  }
}

/**
 * Counts a line's days after a snapshot. Beyond the days that its head keeps, only the records' counters show them,
 * because their snapshots are gone.
 */
function daysSince(lineage: Lineage | undefined, { head, days }: Line, headKeepDays: number): number {
  if (days.size < headKeepDays) return days.size;
  return Math.max(days.size, (head.lineage?.dayCount ?? 0) - (lineage?.dayCount ?? 0));
}

/**
 * Returns the snapshots to keep for `keepDays`. It goes through the snapshots, newest first:
 * 1. Find the snapshot's line and day. Skip it if its line has as many other days as its device keeps.
 * 2. Skip it if a good snapshot of the same device and day descends from it, or if it does not open.
 * 3. Otherwise keep it. Its day counts as covered only if it is intact.
 *
 * Limits: an interrupted prune can leave further snapshots of a day until that day expires. If release 0.6
 * made more than 17 snapshots in a day without a prune, a kept snapshot can be wrongly listed as a
 * device's backup.
 * @param keepDays for the devices that record none. With 0, no device keeps any day.
 * @param isOwnSetting whether `keepDays` is that of the pruning device alone. A device that records none then keeps all
 *   days of its own line, because only its own prune knows its setting.
 */
export async function lastOfEachDay(
  catalogue: Catalogue,
  keepDays: number,
  isOwnSetting: boolean,
  health: Health,
): Promise<ReadonlySet<string>> {
  const kept = new Set<string>();
  if (keepDays === 0) return kept;
  const { entries, ancestry } = catalogue;
  const keepDaysOf = keepDaysIn(catalogue, keepDays);
  const lineages = new Map(entries.map((entry) => [entry.id, lineageOf(entry)]));
  const lines = new Map<string, Line>();
  for (const entry of entries) {
    const { id, status, record } = entry;
    if (status !== 'ok' || record === undefined) continue;
    const { lineage, timeMs } = record.content;
    const line = lines.get(id) ?? { head: record.content, days: new Set<string>(), runs: new Map() };
    extendLine(lines, line, ancestry.continuedBy(id), lineages);
    const { day, continued } = runOf(record.content, line);
    const headKeepDays = keepDaysOf(line.head.lineage);
    const isSettingUnknown =
      isOwnSetting && !line.head.lineage?.keepDays && isSameDevice(line.head.lineage, lineage);
    const isExpired = !line.days.has(day) && daysSince(lineage, line, headKeepDays) >= keepDaysOf(lineage);
    if (isExpired && !isSettingUnknown) continue;
    // Keep replaced data even beside a descendant of the same day, which has other data.
    if (lineage?.replaced) {
      // If its device has stopped, another line takes it over only when it is old.
      const isOld = line.days.size >= headKeepDays && dayOf(line.head.timeMs) - dayOf(timeMs) > PIN_DAYS;
      if (!isOld && (await health.opens(entry))) kept.add(id);
      continue;
    }
    const hasDescendant = continued.has(id);
    if (hasDescendant || (await health.isGood(entry)))
      for (const ancestor of [id, ...ancestry.continuedBy(id)]) continued.add(ancestor);
    if (hasDescendant || !(await health.opens(entry))) continue;
    // Keep a partly damaged snapshot, but do not count its day. Otherwise one damaged photo could cause the
    // messages of all days to be pruned.
    kept.add(id);
    if (await health.isIntact(entry)) line.days.add(day);
  }
  return kept;
}
