/** Chooses the snapshots that a prune removes. */
import type { Catalogue, Entry } from '../catalogue.ts';
import { isContinuedInContent, rankRivals } from '../unmarked/index.ts';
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
    if (isOld && !continued.has(id) && (await isContinuedInContent(catalogue, entry, continued, read)))
      continued.add(id);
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
  const ranked = await rankRivals(catalogue, { rivals, remaining, isGood }, read);
  return { floor, expired, deleted: ranked.slice(keepRivals) };
}
