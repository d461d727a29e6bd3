/** A device's list of sources: the snapshots whose items it has had or awaits (README.md of this folder, "Lineage"). */
import type { Source } from '../device-state.ts';
import type { Manifest } from '../format/manifest.ts';
import { elementsIn, type Ranges, rangesOf, subsetOf, supersetOf, unionOf, without } from './ranges.ts';

/**
 * Limits of the device's state. Forgetting what exceeds them only creates a conflicting snapshot, and loses
 * no data.
 */
export const LIMITS = { ranges: 2000, sources: 8 };

/**
 * Tells whether a source's restore is unfinished. Such a source keeps missing items from counting as deleted,
 * so it must not be forgotten.
 */
export const mayAwaitItems = ({ wholeRestore, pending = [] }: Source): boolean =>
  wholeRestore === 'begun' || pending.length > 0;

/**
 * A placeholder for unfinished restores that were dropped because of the limit. No snapshot has its id, so
 * all items count as not yet restored.
 */
const FORGOTTEN_RESTORE: Source = { id: '', isNew: true, ranges: [], wholeRestore: 'begun' };

export function withSource(sources: readonly Source[], added: Source): readonly Source[] {
  const { id, isNew } = added;
  const known = sources.find((source) => source.id === id && source.isNew === isNew);
  if (known !== undefined && known.ranges === undefined) return sources;
  const ranges = added.ranges && subsetOf(unionOf(known?.ranges ?? [], added.ranges), LIMITS.ranges);
  const joined = ranges ? { ...known, ...added, ranges } : added;
  const alike = [...sources.filter((source) => source !== known && source.isNew === isNew), joined];
  return [
    ...sources.filter((source) => source.isNew !== isNew),
    ...(alike.slice(0, -LIMITS.sources).some(mayAwaitItems) ? [FORGOTTEN_RESTORE] : []),
    ...alike.slice(-LIMITS.sources),
  ];
}

function itemsIn(ranges: Ranges, { items }: Manifest): (name: string) => boolean {
  const names = new Set(ranges.length > 0 ? elementsIn(ranges, [...items.keys()]) : []);
  return (name) => names.has(name);
}

/**
 * Returns a test for the items that the device has had from a source.
 * @returns a function of the item's name
 */
export const itemsOfSource = ({ ranges }: Source, manifest: Manifest): ((name: string) => boolean) =>
  ranges ? itemsIn(ranges, manifest) : (name) => manifest.items.has(name);

/**
 * Returns a test for the items that a restore has selected and not yet delivered.
 * @returns a function of the item's name
 */
export const pendingItemsOf = ({ pending = [] }: Source, manifest: Manifest): ((name: string) => boolean) =>
  itemsIn(pending, manifest);

/**
 * Returns a test for the items whose copy is in doubt. The doubt ends when the device restores the item from
 * this snapshot.
 * @returns a function of the item's name
 */
export function doubtfulCopiesOf(
  { id, doubtfulCopies = [] }: Source,
  all: readonly Source[],
  manifest: Manifest,
): (name: string) => boolean {
  const brought = all.find((source) => source.id === id && source.isNew)?.ranges ?? [];
  return itemsIn(without(doubtfulCopies, brought), manifest);
}

/** Returns what remains of a source once a backup has judged it. It no longer awaits any item. */
export function judgedSource(source: Source): Source {
  const { wholeRestore, pending, doubtfulCopies, restores, ...lasting } = source;
  return { ...lasting, isNew: false };
}

/**
 * Adds the restores that began during a backup to its sources. A backup may lack what was restored after it
 * had begun, so those items do not count as restored. But what a restore has asked for meanwhile is awaited.
 */
export function withRestoresSince(atStart: readonly Source[], now: readonly Source[]): readonly Source[] {
  return now.filter(mayAwaitItems).reduce((sources, source) => {
    const earlier = atStart.find(({ id }) => id === source.id)?.pending ?? [];
    return withSource(sources, { ...source, ranges: [], pending: unionOf(earlier, source.pending ?? []) });
  }, atStart);
}

/** Tells whether a restore has begun or advanced since the backup started. Reading a photo does not count. */
export const hasRestoredSince = (atStart: readonly Source[], now: readonly Source[]): boolean =>
  now.some(({ id, isNew, restores }) => isNew && restores !== atStart.find((one) => one.id === id)?.restores);

/** Limits the sources that failed backups have left: each backup whose record does not arrive leaves one. */
export function withFewAttempts(sources: readonly Source[], hasRecord: (id: string) => boolean): Source[] {
  const attempts = sources.filter(({ id, ranges }) => ranges === undefined && !hasRecord(id));
  const forgotten = attempts.slice(0, -LIMITS.sources);
  return sources.filter((source) => !forgotten.includes(source));
}

/**
 * Returns ranges that cover these items.
 * @returns at least the positions of these items
 */
export function positionsIn({ items }: Manifest, names: ReadonlySet<string>): Ranges {
  const positions = [...items.keys()].flatMap((name, at) => (names.has(name) ? [at] : []));
  return supersetOf(rangesOf(positions), LIMITS.ranges);
}

/** Returns a source that marks these items of the device's new snapshot as pending. */
export function sourceAwaiting(id: string, manifest: Manifest, names: ReadonlySet<string>): Source {
  return { id, isNew: true, ranges: [], pending: positionsIn(manifest, names) };
}
