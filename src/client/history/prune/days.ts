/**
 * Chooses the last snapshot of each recent day, for `keepDays` (docs/spec/history.md, "Retention"). It counts
 * the days that have a snapshot and never reads the clock, so a wrong clock cannot expire anything.
 */

import type { Catalogue } from '../catalogue.ts';
import type { Entry } from '../entry.ts';
import { dayOf, type SnapshotRecord } from '../format/record.ts';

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
 * Returns the snapshots to keep for `keepDays`. It goes through the snapshots, newest first:
 * 1. Find the snapshot's line and day. Skip it if its line has enough other days. Stop once a line has more
 *    than enough, so that the days of a device that has stopped expire too.
 * 2. Skip it if a good snapshot of the same device and day descends from it, or if it does not open.
 * 3. Otherwise keep it. Its day counts as covered only if it is intact.
 *
 * Limits: an interrupted prune can leave further snapshots of a day until that day expires. If release 0.6
 * made more than 17 snapshots in a day without a prune, a kept snapshot can be wrongly listed as a
 * device's backup.
 */
export async function lastOfEachDay(
  { entries, ancestry }: Catalogue,
  keepDays: number,
  health: Health,
): Promise<ReadonlySet<string>> {
  const kept = new Set<string>();
  const lines = new Map<string, Line>();
  for (const entry of entries) {
    const { id, status, record } = entry;
    if (status !== 'ok' || record === undefined) continue;
    const line: Line = (!record.content.lineage?.replaced && lines.get(id)) || {
      days: new Set(),
      runs: new Map(),
    };
    for (const ancestor of ancestry.continuedBy(id)) if (!lines.has(ancestor)) lines.set(ancestor, line);
    const { day, continued } = runOf(record.content, line);
    if (line.days.size >= keepDays && !line.days.has(day)) {
      if (await health.isIntact(entry)) break;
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
