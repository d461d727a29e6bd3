/** Compares the contents of two snapshots by the hashes of their chunks. Pure. */
import { toHex } from '#protocol/base';
import { chunksOf, type Manifest, type StoredItem } from '../format/manifest.ts';

export const contentOf = (manifest: Manifest, item: StoredItem): string =>
  Array.from(chunksOf(manifest, item), ({ hash }) => toHex(hash)).join('');

/** Returns the former names of the items whose content has moved to another name. */
export function renamedSince(before: Manifest, next: Manifest): ReadonlySet<string> {
  const absent = [...before.items.values()].filter(({ name }) => !next.items.has(name));
  const sizes = new Set(absent.map(({ bytes }) => bytes));
  const moved = new Set<string>();
  for (const item of next.items.values()) {
    if (!sizes.has(item.bytes)) continue;
    const [content, old] = [contentOf(next, item), before.items.get(item.name)];
    if (old === undefined || contentOf(before, old) !== content) moved.add(content);
  }
  return new Set(absent.filter((item) => moved.has(contentOf(before, item))).map(({ name }) => name));
}

/** Tells whether two snapshots have the same items, apart from the one with this name. */
export function hasSameItems(before: Manifest, next: Manifest, except: string): boolean {
  if (before.items.size !== next.items.size) return false;
  return [...next.items.values()].every((item) => {
    const old = before.items.get(item.name);
    if (old === undefined || item.name === except) return old !== undefined;
    const isUnread = item.fingerprint !== undefined && item.fingerprint === old.fingerprint;
    return isUnread || contentOf(before, old) === contentOf(next, item);
  });
}
