/** Compares the content of a new snapshot with that of an earlier one. */
import { equalBytes } from '#protocol/base';
import { ChunkIndex } from '../format/chunk-table.ts';
import { keyIdOf } from '../format/epoch.ts';
import { chunksOf, type Manifest, rowsOf, type StoredItem } from '../format/manifest.ts';

/**
 * An item of the earlier snapshot that has changed or vanished in the new one. A mere rename does not count.
 */
export interface Change {
  readonly before: StoredItem;
  /** The item in the new snapshot. Undefined if it has vanished. */
  readonly after: StoredItem | undefined;
  /** The size of the item's chunks that the new snapshot still has. */
  readonly sharedBytes: number;
}

export interface Difference {
  readonly manifest: Manifest;
  /** The changed items, by name. */
  readonly changes: ReadonlyMap<string, Change>;
  /**
   * The fraction of the earlier snapshot that is left. It is the smallest of three measures: by items, by
   * bytes, and by bytes in databases.
   */
  readonly keptPart: number;
  readonly sharedBytes: number;
  /** Like `sharedBytes`, but only for the items that are expected to change. */
  readonly sharedMutableBytes: number;
}

export const isMutable = ({ inPlace, version }: StoredItem): boolean => inPlace || version === undefined;

/** Tells whether two manifests have this item with the same content. */
export function haveSame(name: string, first: Manifest, second: Manifest): boolean {
  const item = first.items.get(name);
  const other = second.items.get(name);
  if (item === undefined || item.bytes !== other?.bytes || rowsOf(item) !== rowsOf(other)) return false;
  const hasSameLabels =
    item.version !== undefined && item.version === other.version && item.fingerprint === other.fingerprint;
  for (let row = 0; row < rowsOf(item); row += 1) {
    const chunk = first.chunks.get(item.firstRow + row);
    const otherChunk = second.chunks.get(other.firstRow + row);
    if (equalBytes(chunk.hash, otherChunk.hash)) continue;
    // Hashes under two keys cannot be compared, so then the version and the fingerprint decide.
    if (!hasSameLabels || keyIdOf(chunk.pack) === keyIdOf(otherChunk.pack)) return false;
  }
  return true;
}

function changesFrom(earlier: Manifest, next: Manifest): Map<string, Change> {
  const differing = new Set<string>();
  for (const name of earlier.items.keys()) if (!haveSame(name, earlier, next)) differing.add(name);
  const changes = new Map<string, Change>();
  if (differing.size === 0) return changes;

  const index = new ChunkIndex(next.chunks);
  for (const item of next.items.values())
    if (differing.has(item.name) || !earlier.items.has(item.name))
      for (let row = 0; row < rowsOf(item); row += 1) index.include(item.firstRow + row);
  for (const name of differing) {
    const before = earlier.items.get(name) as StoredItem;
    const after = next.items.get(name);
    let sharedBytes = 0;
    for (const { hash, plainBytes } of chunksOf(earlier, before))
      if (index.rowOf(hash) >= 0) sharedBytes += plainBytes;
    const isRenamed = after === undefined && sharedBytes > 0 && sharedBytes === before.bytes;
    if (!isRenamed) changes.set(name, { before, after, sharedBytes });
  }
  return changes;
}

export const keptBytesOf = ({ before, after, sharedBytes }: Change): number =>
  after === undefined ? sharedBytes : Math.min(before.bytes, after.bytes);

export function differenceOf(earlier: Manifest, next: Manifest): Difference {
  const changes = changesFrom(earlier, next);
  const sum = (valueFor: (item: StoredItem, change: Change | undefined) => number): number => {
    let total = 0;
    for (const item of earlier.items.values()) total += valueFor(item, changes.get(item.name));
    return total;
  };
  const partOf = (kept: number, all: number): number => (all === 0 ? 1 : kept / all);
  const keptOf = (counts: (item: StoredItem) => boolean): number =>
    partOf(
      sum((item, change) => (counts(item) ? (change ? keptBytesOf(change) : item.bytes) : 0)),
      sum((item) => (counts(item) ? item.bytes : 0)),
    );
  const keptItems = sum((item, change) =>
    Number(!change || !!change.after || 2 * change.sharedBytes > item.bytes),
  );
  return {
    manifest: earlier,
    changes,
    // Measure the databases separately, because photos would hide the loss of all messages.
    keptPart: Math.min(
      partOf(keptItems, earlier.items.size),
      keptOf(() => true),
      keptOf(({ inPlace }) => inPlace),
    ),
    sharedBytes: sum((item, change) => change?.sharedBytes ?? item.bytes),
    sharedMutableBytes: sum((item, change) => (isMutable(item) ? (change?.sharedBytes ?? item.bytes) : 0)),
  };
}
