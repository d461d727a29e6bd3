/** A device's list of sources: the snapshots whose items it has had or awaits (docs/reference/history-without-marks.md, "Lineage"). */
import type { Source } from '../device-state.ts';
import type { Manifest } from '../format/manifest.ts';
import { elementsIn, type Ranges, rangesOf, subsetOf, supersetOf, unionOf, without } from './ranges.ts';

/** What is forgotten beyond these makes a rival, and loses nothing. */
export const LIMITS = { ranges: 2000, sources: 8 };

/** Such a source keeps missing items from counting as deleted, so it must not be forgotten. */
export const mayAwaitItems = ({ wholeRestore, pending = [] }: Source): boolean =>
  wholeRestore === 'begun' || pending.length > 0;

/** Stands in for the restores beyond the limit. No snapshot has its id, so all items are awaited. */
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

/** @returns whether the device has had the item of a name */
export const itemsOfSource = ({ ranges }: Source, manifest: Manifest): ((name: string) => boolean) =>
  ranges ? itemsIn(ranges, manifest) : (name) => manifest.items.has(name);

/** @returns whether a restore has chosen the item of a name, and not brought it */
export const pendingItemsOf = ({ pending = [] }: Source, manifest: Manifest): ((name: string) => boolean) =>
  itemsIn(pending, manifest);

/** @returns whether the copy of a name is in doubt. That ends when the device restores it from this snapshot. */
export function doubtfulCopiesOf(
  { id, doubtfulCopies = [] }: Source,
  all: readonly Source[],
  manifest: Manifest,
): (name: string) => boolean {
  const brought = all.find((source) => source.id === id && source.isNew)?.ranges ?? [];
  return itemsIn(without(doubtfulCopies, brought), manifest);
}

/** What stays of a source once a backup has judged it. It awaits nothing. */
export function judgedSource(source: Source): Source {
  const { wholeRestore, pending, doubtfulCopies, restores, ...lasting } = source;
  return { ...lasting, isNew: false };
}

/**
 * A backup may lack what was restored after it had begun, so those items do not count as restored. But what a restore
 * has asked for meanwhile is awaited.
 */
export function withRestoresSince(atStart: readonly Source[], now: readonly Source[]): readonly Source[] {
  return now.filter(mayAwaitItems).reduce((sources, source) => {
    const earlier = atStart.find(({ id }) => id === source.id)?.pending ?? [];
    return withSource(sources, { ...source, ranges: [], pending: unionOf(earlier, source.pending ?? []) });
  }, atStart);
}

/** Reading a photo does not count. */
export const hasRestoredSince = (atStart: readonly Source[], now: readonly Source[]): boolean =>
  now.some(({ id, isNew, restores }) => isNew && restores !== atStart.find((one) => one.id === id)?.restores);

/** Each backup whose record does not arrive leaves a source. */
export function withFewAttempts(sources: readonly Source[], hasRecord: (id: string) => boolean): Source[] {
  const attempts = sources.filter(({ id, ranges }) => ranges === undefined && !hasRecord(id));
  const forgotten = attempts.slice(0, -LIMITS.sources);
  return sources.filter((source) => !forgotten.includes(source));
}

/** @returns at least the positions of these items */
export function positionsIn({ items }: Manifest, names: ReadonlySet<string>): Ranges {
  const positions = [...items.keys()].flatMap((name, at) => (names.has(name) ? [at] : []));
  return supersetOf(rangesOf(positions), LIMITS.ranges);
}

/** Makes the device await these items of its new snapshot. */
export function sourceAwaiting(id: string, manifest: Manifest, names: ReadonlySet<string>): Source {
  return { id, isNew: true, ranges: [], pending: positionsIn(manifest, names) };
}
