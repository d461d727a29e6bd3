/**
 * Lists the devices' backups: the snapshots that a restore can choose from (docs/spec/history.md, "The devices'
 * backups"). Pure.
 */
import { type Entries, type Entry, heldBy, lineageOf, lineagesOf } from '../entry.ts';
import type { Keyring } from '../format/epoch.ts';
import type { SnapshotRecord } from '../format/record.ts';
import type { Ancestry } from './ancestry.ts';

interface Snapshots extends Entries {
  readonly ancestry: Ancestry;
  readonly keys: Keyring;
  readonly expectedRivals: readonly string[];
}

/** Returns when a snapshot's data last changed, or the snapshot's own time if its record does not say. */
export const changeTimeOf = ({ lineage, timeMs }: SnapshotRecord): number =>
  lineage?.change?.timeMs ?? timeMs;

/**
 * Tells whether a snapshot of release 0.5 has a successor. That release served one device, and recorded no
 * lineage. So a later snapshot counts as its successor, unless most of the data is gone.
 */
function hasSuccessorOfFirstRelease({ entries, keys }: Snapshots, entry: Entry): boolean {
  const before = entry.record?.content;
  if (before === undefined || before.lineage !== undefined) return false;
  return entries.slice(0, entries.indexOf(entry)).some(({ id, record }) => {
    const next = keys.isCurrent(id) ? record?.content : undefined;
    return next && !next.lineage && 2 * next.items >= before.items && 2 * next.bytes >= before.bytes;
  });
}

/** Sorts the protected snapshots into those that a restore offers, and the others. */
function sortProtected(snapshots: Snapshots): Record<'offered' | 'hidden', ReadonlySet<string>> {
  const heads = snapshots.ancestry.heads.filter((id) => snapshots.keys.isCurrent(id));
  const held = heldBy(snapshots, heads);
  const lineages = lineagesOf(
    snapshots,
    heads.filter((id) => !held.includes(id)),
  );
  const offered = lineages.flatMap(({ held = [] }) => held);
  return { offered: new Set(offered), hidden: new Set(held) };
}

/**
 * Lists the devices' backups.
 * @returns those of the current key, then those of earlier keys, each with the newest data first. The
 *   unreadable snapshots that may be a device's backup come last.
 */
export function deviceBackupsIn(snapshots: Snapshots): Entry[] {
  const { entries, ancestry, keys, expectedRivals } = snapshots;
  const { offered, hidden } = sortProtected(snapshots);
  const heads = new Set(ancestry.heads);
  const readable = entries.filter(
    (entry) =>
      entry.status === 'ok' &&
      lineageOf(entry)?.replaced === undefined &&
      (offered.has(entry.id) || (heads.has(entry.id) && !hidden.has(entry.id))) &&
      !hasSuccessorOfFirstRelease(snapshots, entry),
  );
  const [newest] = readable;
  const unreadable = entries.filter(
    ({ id, record }) =>
      record === undefined &&
      !hidden.has(id) &&
      (newest === undefined || keys.isBefore(newest.id, id) || expectedRivals.includes(id)),
  );
  const timeOf = ({ record }: Entry): number => (record ? changeTimeOf(record.content) : 0);
  // Rank the current key first. (Attack: with an earlier key, a thief claims any date.)
  const ranked = readable.sort(
    (first, second) =>
      Number(keys.isCurrent(second.id)) - Number(keys.isCurrent(first.id)) ||
      timeOf(second) - timeOf(first) ||
      (keys.isBefore(first.id, second.id) ? 1 : -1),
  );
  return [...ranked, ...unreadable];
}
