/**
 * Splits a manifest into parts for format 2, so that a backup uploads only those that changed
 * (docs/spec/history.md).
 */
import { fail } from '#protocol/base';
import { ChunkTable, needsBlockFormat } from './chunk-table.ts';
import {
  chunkBytesOf,
  decodeManifest,
  encodeManifest,
  type Manifest,
  rowsOf,
  type StoredItem,
  withinLimit,
} from './manifest.ts';

/**
 * The prefix of a manifest in format 2. A manifest in format 1 never begins with these bytes, which would mean too
 * many rows.
 */
const MARK = Uint8Array.of(0xff, 0xff, 0xff, 0xff);
const PART_ITEMS = { min: 64, moreOnAverage: 128, max: 1024 };
/** An item with more rows than this is split into segments of this many rows, each in a part of its own. */
const SEGMENT_ROWS = 256;
export const PARTS_BYTES_MAX = 256 << 20;

/** The content of `manifests/ID`. */
export interface Root extends Manifest {
  /** False in format 1, whose root lists the app's items and not the manifest's parts. */
  readonly hasParts: boolean;
}

export const encodeRoot = (root: Manifest): Uint8Array => encodeManifest(root, { prefix: MARK });

/**
 * Decodes the root of a manifest in either format.
 * @throws `malformed`, `too-large`
 */
export function decodeRoot(encoded: Uint8Array): Root {
  if (!MARK.every((byte, at) => encoded[at] === byte)) return { ...decodeManifest(encoded), hasParts: false };
  const root = decodeManifest(encoded.subarray(MARK.length));
  const sizes = [...root.items.values()].map(({ bytes }) => bytes);
  if (sizes.includes(0)) fail('malformed', 'a part is empty');
  // (Attack: a thief's part keeps the JavaScript decoder of Zstandard busy, in each backup of a phone.)
  if (!root.chunks.every((chunk) => !needsBlockFormat(chunk)))
    fail('malformed', 'a part is no single DEFLATE chunk');
  checkPartsSize(sizes.reduce((sum, bytes) => sum + bytes, 0));
  return { ...root, hasParts: true };
}

function checkPartsSize(size: number): void {
  if (size > PARTS_BYTES_MAX)
    fail('too-large', `the parts of a manifest have at most ${PARTS_BYTES_MAX} bytes`, { size });
}

/**
 * Tells whether a part ends after this item. The name's FNV-1a hash decides, so deleting an item moves no
 * later boundary.
 */
function endsPart(name: string, items: number): boolean {
  if (items < PART_ITEMS.min) return false;
  let hash = 0x811c9dc5;
  for (let at = 0; at < name.length; at += 1) hash = Math.imul(hash ^ name.charCodeAt(at), 0x01000193);
  return items === PART_ITEMS.max || (hash >>> 7) % PART_ITEMS.moreOnAverage === 0;
}

/** Groups a manifest's items into parts. A segment of a large item has that item's size as its `version`. */
function* groupsOf({ items }: Manifest): Generator<{ items: StoredItem[]; version?: string }> {
  let group: StoredItem[] = [];
  for (const item of items.values()) {
    const isLarge = rowsOf(item) > SEGMENT_ROWS;
    if (!isLarge) group.push(item);
    if (isLarge ? group.length > 0 : endsPart(item.name, group.length)) {
      yield { items: group };
      group = [];
    }
    const chunkBytes = chunkBytesOf(item.inPlace);
    for (let row = 0; isLarge && row < rowsOf(item); row += SEGMENT_ROWS) {
      const bytes = Math.min(SEGMENT_ROWS * chunkBytes, item.bytes - row * chunkBytes);
      // Only the first segment has the version, the fingerprint and the date, because they change with any byte of
      // the item.
      const labels = row === 0 ? {} : { version: undefined, fingerprint: undefined, modifiedMs: undefined };
      yield {
        items: [{ ...item, ...labels, bytes, firstRow: item.firstRow + row }],
        version: String(item.bytes),
      };
    }
  }
  if (group.length > 0) yield { items: group };
}

/** The empty folders get a last part of their own, which has no items. */
function* splitIntoParts(manifest: Manifest): Generator<{ part: Manifest; version?: string | undefined }> {
  for (const { items, version } of groupsOf(manifest)) yield { part: excerpt(manifest, items), version };
  const { emptyFolders = [] } = manifest;
  if (emptyFolders.length > 0) yield { part: { items: new Map(), chunks: new ChunkTable(), emptyFolders } };
}

/**
 * Encodes the parts of a manifest.
 * @returns the items of the root
 */
export function* partsOf(
  manifest: Manifest,
): Generator<{ name: string; version: string | undefined; data: Uint8Array }> {
  let count = 0;
  let size = 0;
  for (const { part, version } of splitIntoParts(manifest)) {
    const data = encodeManifest(part, { isPadded: false });
    size += data.length;
    checkPartsSize(size);
    yield { name: String(count++), version, data };
  }
}

/** Returns a manifest that has only these items of another. */
export function excerpt(manifest: Manifest, items: Iterable<StoredItem>): Manifest {
  const joined = new JoinedManifest();
  for (const item of items) joined.addItem(manifest, item);
  return joined;
}

export class JoinedManifest implements Manifest {
  readonly items = new Map<string, StoredItem>();
  readonly chunks = new ChunkTable();
  emptyFolders: readonly string[] | undefined;
  /** The large item whose segments are being joined. It is added only when all of them have arrived. */
  #large: StoredItem | undefined;

  addItem(from: Manifest, item: StoredItem): void {
    this.#addEntry(this.#addRows(from, item));
  }

  /**
   * Adds the items of one part. Throws `malformed` or `too-large` for an invalid part.
   * @param version the part's version in the root
   */
  addPart(part: Manifest, version: string | undefined): void {
    this.emptyFolders ??= part.emptyFolders;
    for (const item of part.items.values()) {
      const before = this.#large?.name === item.name ? this.#large : undefined;
      const added = this.#addRows(part, item);
      const whole = before === undefined ? added : { ...before, bytes: before.bytes + item.bytes };
      const isComplete = version === undefined || version === String(whole.bytes);
      if (whole.firstRow + rowsOf(whole) !== this.chunks.length)
        fail('malformed', 'the segments of an item do not fit together');
      this.#large = isComplete ? undefined : whole;
      if (isComplete) this.#addEntry(whole);
    }
  }

  #addRows(from: Manifest, item: StoredItem): StoredItem {
    const firstRow = this.chunks.length;
    for (let row = 0; row < rowsOf(item); row += 1) this.chunks.add(from.chunks.get(item.firstRow + row));
    return { ...item, firstRow };
  }

  #addEntry(item: StoredItem): void {
    if (this.items.has(item.name)) fail('malformed', 'two items have the same name');
    withinLimit('items', this.items.set(item.name, item).size);
  }
}
