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

/** A restore replaces what the device had at its last backup. A backup that was cut may have come after that restore. */
function latestFirst(sources: readonly Source[]): Source[] {
  return [
    ...new Set([
      ...sources.filter(({ isAfterRestores }) => isAfterRestores),
      ...sources.filter(({ isNew }) => isNew),
      ...sources,
    ]),
  ];
}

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
 * The next backup takes a kept copy for the device's own, and continues the snapshots that have it. So the copy that
 * the device had last comes first, although a newer snapshot may have another.
 * @param sources as `readSources` gives them
 * @returns where to look for an item, in this order
 */
export function findLastCopies(
  bases: readonly Base[],
  sources: readonly Source[],
  hasState: boolean,
): Manifest[] {
  const inSources = (itemsOf: (source: Source, base: Base) => Manifest[]): Manifest[] =>
    latestFirst(sources).flatMap((source) =>
      bases.filter(({ id }) => id === source.id).flatMap((base) => itemsOf(source, base)),
    );
  // The device may have forgotten its sources.
  const others = bases.filter(({ isOwn, isBelieved }) => isOwn || (isBelieved && !hasState));
  return [
    ...new Set([
      ...inSources(itemsOnDevice),
      ...inSources(itemsAwaited),
      ...others.map(({ manifest }) => manifest),
    ]),
  ];
}
