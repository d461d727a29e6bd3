/** Chooses the snapshots that a prune removes. */

import type { Catalogue } from '../catalogue.ts';
import { type Entry, heldBy, lineageOf } from '../entry.ts';
import type { Collector, Removal } from './collector.ts';
import { type Health, lastOfEachDay } from './days.ts';
import type { Pin } from './pins.ts';

interface Policy {
  readonly keep: number;
  readonly keepDays: number;
  /** As in `PruneOptions`. */
  readonly isOwnSetting?: boolean;
  /** The pins that have not expired. */
  readonly pins: readonly Pin[];
}

function healthIn(catalogue: Catalogue, read: Pick<Collector, 'extentsOf'>): Health {
  const { keys, inventory, expectedRivals } = catalogue;
  async function isIntact(entry: Entry): Promise<boolean> {
    // Only snapshots under the current key count. (Attack: just after a rotation, the thief adds snapshots
    // that push out the real ones.)
    const extents = keys.isCurrent(entry.id) ? await read.extentsOf(entry) : undefined;
    return (
      extents !== undefined &&
      [...extents].every(([pack, length]) => inventory.holds({ pack, offset: 0, length }))
    );
  }
  return {
    opens: async (entry) => (await read.extentsOf(entry)) !== undefined,
    isIntact,
    // A snapshot older than the prune floor does not count as good: its record may have arrived so late that
    // another prune is deleting its manifest.
    isGood: async (entry) =>
      (!catalogue.isBelowFloor(entry.id) || expectedRivals.includes(entry.id)) && isIntact(entry),
  };
}

export async function chooseRemoval(
  catalogue: Catalogue,
  { keep, keepDays, isOwnSetting = false, pins }: Policy,
  read: Pick<Collector, 'extentsOf'>,
): Promise<Removal> {
  const { entries, keys, ancestry, expectedRivals } = catalogue;
  const health = healthIn(catalogue, read);
  const { isGood } = health;
  const daily = await lastOfEachDay(catalogue, keepDays, isOwnSetting, health);
  // Keep the protected snapshots explicitly: one may have a descendant on another branch, which would let it
  // expire.
  const held = heldBy(catalogue, ancestry.heads);
  // Damage may spread, so each snapshot of a corrupt database stays for as long as the last clean one is protected.
  const corrupt = entries.filter((entry) => {
    const { isCorrupt, held: own = [], onOffer = [] } = lineageOf(entry) ?? {};
    return isCorrupt && own.some((id) => held.includes(id) && !onOffer.includes(id));
  });
  const spared = new Set([
    ...daily,
    ...held,
    ...corrupt.map(({ id }) => id),
    ...pins.map(({ snapshot }) => snapshot),
  ]);
  /** The good snapshots so far, and all their ancestors. */
  const continued = new Set<string>();
  /**
   * Tells whether a snapshot can expire because it is untrusted or broken. A snapshot that an earlier prune has
   * kept must stay: it is a device's backup, even if its record cannot be read now.
   */
  const isWorthless = ({ id, status }: Entry): boolean =>
    status === 'untrusted' ||
    (status !== 'ok' && !expectedRivals.includes(id) && !(keys.isCurrent(id) && catalogue.isBelowFloor(id)));

  const expired: string[] = [];
  let floor: string | undefined;
  let goodCount = 0;
  for (const entry of entries) {
    const { id } = entry;
    const isOld = floor !== undefined || catalogue.isBelowFloor(id);
    const expires = isOld && !spared.has(id) && (continued.has(id) || isWorthless(entry));
    const counts = !expires && (await isGood(entry));
    if (counts || continued.has(id))
      for (const ancestor of [id, ...ancestry.continuedBy(id)]) continued.add(ancestor);
    if (expires) expired.push(id);
    else if (!isOld && counts && ++goodCount === keep) floor = id;
  }
  return floor === undefined ? { expired: [], deleted: [] } : { floor, expired, deleted: [] };
}
