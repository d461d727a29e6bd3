/** Chooses the copy that an unreadable item keeps (README.md of this folder, "Unreadable items"). */
import type { Source } from '../device-state.ts';
import type { Manifest } from '../format/manifest.ts';
import type { Base } from '../lineage/rules.ts';
import { itemsOfSource } from './sources.ts';

/**
 * Returns the items of a source that may serve as last copies. From a snapshot that a thief may have made,
 * only what this device has restored counts: it had those very bytes.
 */
function itemsOnDevice(source: Source, { manifest, isIntact, isBelieved }: Base): Manifest[] {
  if (source.ranges === undefined) return isBelieved ? [manifest] : [];
  if (!isIntact) return [];
  const had = itemsOfSource(source, manifest);
  return [{ chunks: manifest.chunks, items: new Map([...manifest.items].filter(([name]) => had(name))) }];
}

/**
 * Orders the manifests in which to look for a last copy. What the device has had comes first, because it may
 * have read only a photo from a newer snapshot.
 * @param bases the newest first
 * @returns where to look for an item, in this order
 */
export function findLastCopies(
  bases: readonly Base[],
  sources: readonly Source[],
  hasState: boolean,
): Manifest[] {
  const sourcesOf = ({ id }: Base): Source[] => sources.filter((source) => source.id === id);
  const onDevice = bases.flatMap((base) => sourcesOf(base).flatMap((source) => itemsOnDevice(source, base)));
  // Also use snapshots that a restore began from, because a new phone may not have fetched its media yet.
  // Reading one photo is no restore, unless a damaged manifest hides which item it was.
  const isRestoredFrom = (base: Base): boolean =>
    sourcesOf(base).some(({ restores }) => restores !== undefined || !base.isIntact);
  const others = bases.filter((base) => base.isBelieved && (base.isOwn || !hasState || isRestoredFrom(base)));
  return [...new Set([...onDevice, ...others.map(({ manifest }) => manifest)])];
}
