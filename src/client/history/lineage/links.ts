/** Chooses the snapshots that a new record refers to. Every call reads all records, so records must stay small. */
import type { Catalogue } from '../catalogue.ts';
import { union } from '../device-state.ts';
import { dayOf, type Lineage } from '../format/record.ts';

const LIMITS = { parents: 500, ancestors: 16, rivals: 32 };

/**
 * Chooses the ancestors that a record names.
 * @returns these snapshots, and their nearest ancestors
 */
export const nameAncestors = ({ ancestry, records }: Catalogue, parents: readonly string[]): string[] =>
  [...ancestry.withAncestors(parents)]
    .filter((id) => records.has(id))
    .slice(0, Math.min(parents.length, LIMITS.parents) + LIMITS.ancestors);

/**
 * Chooses the other heads (snapshots without descendants) that a record names, the devices' backups first.
 * @returns the ids of these rival snapshots, which devices then expect to find in the storage
 */
export function nameRivals(catalogue: Catalogue, continued: ReadonlySet<string>): string[] {
  const { entries, claimedAncestry, backups, expectedRivals } = catalogue;
  const { heads } = claimedAncestry;
  const damaged = entries.filter(({ id, status }) => status === 'damaged' && expectedRivals.includes(id));
  const first = [...backups.filter(({ id }) => heads.includes(id)), ...damaged].map(({ id }) => id);
  return union(first, heads)
    .filter((id) => !continued.has(id) && (!catalogue.isBelowFloor(id) || expectedRivals.includes(id)))
    .slice(0, LIMITS.rivals);
}

/**
 * Adds the ancestors that this device's earlier snapshots of today name. A prune may remove all of those snapshots
 * at once, and an ancestor that only they name would then look like a device's backup.
 */
export function withEarlierDays(
  { entries, ancestry, records }: Catalogue,
  { continues, device }: Lineage,
  timeMs: number,
): string[] {
  const ofThisDay = new Set<string>();
  for (const { id, record } of entries)
    if (record?.content.lineage?.device === device && dayOf(record.content.timeMs) === dayOf(timeMs))
      ofThisDay.add(id);
  const named = continues.filter((id) => ofThisDay.has(id)).flatMap((id) => ancestry.continuedBy(id));
  return union(
    continues,
    named.filter((id) => records.has(id) && !ofThisDay.has(id)),
  );
}
