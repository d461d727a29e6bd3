/** Chooses the copy that an unreadable item keeps (docs/spec/history.md, "Unreadable items"). */
import type { Source } from '../device-state.ts';
import type { Manifest } from '../format/manifest.ts';
import { itemsOfSource, pendingItemsOf } from '../lineage/sources.ts';

/** A snapshot whose manifest a backup has read. */
export interface Base {
  readonly id: string;
  readonly manifest: Manifest;
  /** False if a part of it is damaged. The positions of its items are then unknown. */
  readonly isWhole: boolean;
  /** Whether it is the device's last snapshot. */
  readonly isOwn: boolean;
  /** False if a thief may have made it. */
  readonly isBelieved: boolean;
}

const subsetOf = ({ chunks, items }: Manifest, has: (name: string) => boolean): Manifest => ({
  chunks,
  items: new Map([...items].filter(([name]) => has(name))),
});

/** Of a snapshot that a thief may have made, only what this device has restored counts: it had those very bytes. */
function itemsOnDevice(source: Source, { manifest, isWhole, isBelieved }: Base): Manifest[] {
  if (source.ranges === undefined) return isBelieved ? [manifest] : [];
  return isWhole ? [subsetOf(manifest, itemsOfSource(source, manifest))] : [];
}

/** A new phone may not have fetched its media yet. */
function itemsAwaited(source: Source, { manifest, isWhole, isBelieved }: Base): Manifest[] {
  if (!isBelieved) return [];
  const mayAwaitAll = source.wholeRestore === 'begun' || !isWhole;
  return [mayAwaitAll ? manifest : subsetOf(manifest, pendingItemsOf(source, manifest))];
}

/**
 * What the device has had comes first, because it may have read only a photo from a newer snapshot.
 * @param bases the newest first
 * @returns where to look for an item, in this order
 */
export function findLastCopies(
  bases: readonly Base[],
  sources: readonly Source[],
  hasState: boolean,
): Manifest[] {
  const inSources = (itemsOf: (source: Source, base: Base) => Manifest[]): Manifest[] =>
    bases.flatMap((base) =>
      sources.filter(({ id }) => id === base.id).flatMap((source) => itemsOf(source, base)),
    );
  // The device may have forgotten its sources.
  const others = bases.filter(({ isOwn, isBelieved }) => isOwn || (isBelieved && !hasState));
  const all = [
    ...inSources(itemsOnDevice),
    ...inSources(itemsAwaited),
    ...others.map(({ manifest }) => manifest),
  ];
  return [...new Set(all)];
}
