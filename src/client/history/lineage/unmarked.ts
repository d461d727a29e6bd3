/**
 * Relates a device's first backup with marks (lineage markers) to the snapshots of releases 0.5 and 0.6, which have
 * none. Nothing proves that the data descends from such a snapshot. So the backup never counts as its descendant,
 * and the snapshot stays until the app names it in `replaces`.
 */

import type { Catalogue } from '../catalogue.ts';
import { type Entry, markOf } from '../entry.ts';
import type { Setup } from '../session.ts';
import type { BackupPolicy } from '../writer/policy.ts';
import type { Base } from './base.ts';
import type { ReadBase } from './descent.ts';

/** Records that the device reads from this snapshot, if the snapshot has no marks that would show this later. */
export async function noteReading({ activity }: Setup, entry: Entry): Promise<void> {
  if (markOf(entry) === undefined) await activity.update(() => ({ unmarkedSource: entry.id }));
}

/** Finds the snapshot without marks that the device has read from, or else made last. */
export async function findPredecessor(
  { state, activity }: Setup,
  { entries }: Catalogue,
  read: ReadBase,
  policy: BackupPolicy | undefined,
): Promise<Base | undefined> {
  const { own } = await state.read();
  const { unmarkedSource, sources = [] } = await activity.read();
  const source = policy ? policy.restoredFrom : unmarkedSource;
  const readFrom = source ? [source] : sources.flatMap(({ id, ranges }) => (ranges ? id : []));
  const unmarked = entries.filter((entry) => markOf(entry) === undefined);
  const restored = unmarked.find(({ id }) => readFrom.includes(id));
  const entry = restored ?? unmarked.find(({ record }) => record?.digest === own);
  return entry && read(entry.id);
}
