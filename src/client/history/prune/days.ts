/** Chooses the last snapshot of each recent day (docs/spec/history.md, "Retention"). It never asks what day it is. */
import type { Catalogue, Entry } from '../catalogue.ts';
import { dayOf, type SnapshotRecord } from '../format/record.ts';

export interface Health {
  /** Its manifest opens. */
  opens(entry: Entry): Promise<boolean>;
  /** It has the current key, and no damage is known. */
  isWhole(entry: Entry): Promise<boolean>;
  /** It is whole, and no other prune can be removing it. So others may give way to it. */
  isGood(entry: Entry): Promise<boolean>;
}

/** Consecutive snapshots of one device with one date. */
interface Run {
  readonly date: number;
  /** A clock that was set back shows a date again, and that is another day. */
  readonly day: string;
  /** What its good snapshots continue. */
  readonly continued: Set<string>;
}

/** Adds a run if the record begins one. @param byDevice the runs so far, the last one first */
function runOf({ timeMs, lineage }: SnapshotRecord, byDevice: Map<string | undefined, Run[]>): Run {
  const runs = byDevice.get(lineage?.device) ?? [];
  const date = dayOf(timeMs);
  if (runs[0]?.date === date) return runs[0];
  const repeats = runs.filter((run) => run.date === date).length;
  const run = { date, day: `${date} ${repeats}`, continued: new Set<string>() };
  byDevice.set(lineage?.device, [run, ...runs]);
  return run;
}

export async function lastOfEachDay(
  { entries, ancestry }: Catalogue,
  keepDays: number,
  health: Health,
): Promise<ReadonlySet<string>> {
  const kept = new Set<string>();
  const days = new Set<string>();
  const runs = new Map<string | undefined, Run[]>();
  for (const entry of entries) {
    const { id, status, record } = entry;
    if (status !== 'ok' || record === undefined) continue;
    const { day, continued } = runOf(record.content, runs);
    if (days.size >= keepDays && !days.has(day)) continue;
    const givesWay = continued.has(id) || continued.has(ancestry.guessedSuccessors.get(id) ?? '');
    if (givesWay || (await health.isGood(entry)))
      for (const ancestor of [id, ...ancestry.continuedBy(id)]) continued.add(ancestor);
    if (givesWay || !(await health.opens(entry))) continue;
    // One damaged photo must not cost all days' messages, so such a snapshot stays without counting.
    kept.add(id);
    if (await health.isWhole(entry)) days.add(day);
  }
  return kept;
}
