/** Chooses the snapshots that a prune removes. */
import type { Catalogue, Entry } from '../catalogue.ts';
import { differenceOf } from '../lineage/difference.ts';
import { LARGE_DATABASE_BYTES, losesMost } from '../lineage/verdict.ts';
import type { Collector, Removal } from './collector.ts';

export async function chooseRemoval(
  catalogue: Catalogue,
  { keep, keepRivals }: Readonly<Record<'keep' | 'keepRivals', number>>,
  read: Pick<Collector, 'extentsOf' | 'manifestOf'>,
): Promise<Removal> {
  const { entries, keys, inventory, ancestry, expectedRivals } = catalogue;
  const isGood = async (entry: Entry): Promise<boolean> => {
    // Attack if earlier keys counted: just after a rotation, the thief adds snapshots that push out the real ones.
    // A record below the floor may have come so late that another prune is deleting its manifest.
    if (!keys.isCurrent(entry.id) || (catalogue.isBelowFloor(entry.id) && !expectedRivals.includes(entry.id)))
      return false;
    const extents = await read.extentsOf(entry);
    return (
      extents !== undefined &&
      [...extents].every(([pack, length]) => inventory.holds({ pack, offset: 0, length }))
    );
  };
  /** The good snapshots so far, and all that they continue. */
  const continued = new Set<string>();
  /** Release 0.5 did not say what a snapshot continues, so the content must show it. */
  const isContinuedInContent = async (entry: Entry): Promise<boolean> => {
    const id = ancestry.guessedSuccessors.get(entry.id);
    const successor = id && continued.has(id) && entries.find((other) => other.id === id);
    if (!successor) return false;
    const before = await read.manifestOf(entry);
    const after = await read.manifestOf(successor);
    return before === undefined || (after !== undefined && !losesMost(differenceOf(before, after)));
  };
  /** One that an earlier prune has kept is a rival, even if its record does not open just now. */
  const isWorthless = ({ id, status }: Entry): boolean =>
    status === 'untrusted' ||
    (status !== 'ok' && !expectedRivals.includes(id) && !(keys.isCurrent(id) && catalogue.isBelowFloor(id)));

  const expired: string[] = [];
  const rivals: Entry[] = [];
  let floor: string | undefined;
  let goodCount = 0;
  for (const entry of entries) {
    const { id } = entry;
    const isOld = floor !== undefined || catalogue.isBelowFloor(id);
    if (isOld && !continued.has(id) && (await isContinuedInContent(entry))) continued.add(id);
    const expires = isOld && (continued.has(id) || isWorthless(entry));
    const counts = !expires && (await isGood(entry));
    if (counts || continued.has(id))
      for (const ancestor of [id, ...ancestry.continuedBy(id)]) continued.add(ancestor);
    if (expires) expired.push(id);
    else if (isOld && id !== ancestry.defaultId) rivals.push(entry);
    else if (!isOld && counts && ++goodCount === keep) floor = id;
  }
  if (floor === undefined) return { expired: [], deleted: [] };
  if (rivals.length <= keepRivals) return { floor, expired, deleted: [] };

  const remaining = entries.filter(({ id }) => !expired.includes(id));
  const sized: SizedRival[] = [];
  for (const entry of rivals) {
    const next = nextOfDevice(entry, remaining);
    const sharedBytes = next && (await isGood(next)) ? await bytesInCommon(entry, next, read) : 0;
    const bytes = entry.record?.content.bytes ?? 0;
    const isNearCopy = bytes - sharedBytes < LARGE_DATABASE_BYTES;
    sized.push({ entry, bytes: isNearCopy ? bytes - sharedBytes : bytes });
  }
  return { floor, expired, deleted: byWorth(catalogue, sized).slice(keepRivals) };
}

interface SizedRival {
  readonly entry: Entry;
  /** Of a near copy, as doubt about a small database leaves it, only those that its device's next snapshot lacks. */
  readonly bytes: number;
}

/** @param entries the newest first */
function nextOfDevice(entry: Entry, entries: readonly Entry[]): Entry | undefined {
  const device = entry.record?.content.lineage?.device;
  if (device === undefined) return undefined;
  const later = entries.slice(0, entries.indexOf(entry));
  return later.filter(({ record }) => record?.content.lineage?.device === device).pop();
}

async function bytesInCommon(
  earlier: Entry,
  later: Entry,
  read: Pick<Collector, 'manifestOf'>,
): Promise<number> {
  const before = await read.manifestOf(earlier);
  const after = await read.manifestOf(later);
  return before && after ? differenceOf(before, after).sharedBytes : 0;
}

/** Former defaults take turns with the others: many near copies of one must not push out a lost phone's only snapshot. */
function byWorth({ ancestry }: Catalogue, rivals: readonly SizedRival[]): string[] {
  const counts = { formerDefault: 0, other: 0, continued: rivals.length };
  const kindOf = ({ id, record }: Entry): keyof typeof counts => {
    if (record !== undefined && !ancestry.heads.includes(id)) return 'continued';
    return record?.content.lineage?.isDefault ? 'formerDefault' : 'other';
  };
  return [...rivals]
    .sort((first, second) => second.bytes - first.bytes)
    .map(({ entry }) => ({ id: entry.id, rank: counts[kindOf(entry)]++ }))
    .sort((first, second) => first.rank - second.rank)
    .map(({ id }) => id);
}
