/**
 * Encodes and decodes a manifest, which lists the items of a snapshot, and where their chunks are
 * (docs/spec/history.md).
 */
import { fail, fromUtf8, isWellFormed, utf8 } from '#protocol/base';
import { Reader, u8, u16, u32, u64 } from '#protocol/fields';
import { TAG_BYTES } from '../primitives.ts';
import type { ItemInfo } from '../types.ts';
import { BLOCK_CHUNKS_MAX, type Chunk, ChunkTable, type Place, ROW_BYTES, viewOf } from './chunk-table.ts';
import { paddedSize } from './cipher.ts';
import { ID_LENGTH, isObjectId } from './epoch.ts';
import { PACK_BYTES } from './pack.ts';

export const MANIFEST_BYTES_MAX = 128 << 20;
export const LIMITS = { packs: 250_000, chunks: 2_000_000, items: 1_000_000, folders: 10_000 };
const NAME_BYTES_MAX = 1024;
/** The longest version, and the longest part of a name between slashes. */
const PART_BYTES_MAX = 255;
const PADDING_STEP = 4096;
const HEADER_BYTES = 12;
export const ITEM_FIXED_BYTES = 12;
const DATE_BYTES = 6;
/** The optional sections after the items, in their order. Earlier releases take the ones they do not know for padding. */
const SECTION = { fingerprints: 1, dates: 2, emptyFolders: 3 };

/**
 * The chunk size of databases: two SQLite pages. With one page, the manifest would grow by about as much as
 * the packs shrink.
 */
export const SMALL_CHUNK_BYTES = 8192;
export const LARGE_CHUNK_BYTES = 1 << 20;

export interface StoredItem extends ItemInfo {
  readonly inPlace: boolean;
  /** The row of the item's first chunk. The others follow it. */
  readonly firstRow: number;
  readonly fingerprint?: string | undefined;
}

export interface Manifest {
  readonly items: ReadonlyMap<string, StoredItem>;
  readonly chunks: ChunkTable;
  readonly emptyFolders?: readonly string[] | undefined;
}

export interface ItemChunk extends Chunk {
  readonly plainBytes: number;
}

export const chunkBytesOf = (inPlace: boolean): number => (inPlace ? SMALL_CHUNK_BYTES : LARGE_CHUNK_BYTES);

export const rowsOf = ({ bytes, inPlace }: StoredItem): number => Math.ceil(bytes / chunkBytesOf(inPlace));

export function sizeOf({ items }: Manifest): { readonly items: number; readonly bytes: number } {
  return { items: items.size, bytes: [...items.values()].reduce((sum, { bytes }) => sum + bytes, 0) };
}

/**
 * Yields an item's chunks in order.
 * @param from a byte offset; the first chunk is the one that contains it
 */
export function* chunksOf({ chunks }: Manifest, item: StoredItem, from = 0): Generator<ItemChunk> {
  const size = chunkBytesOf(item.inPlace);
  for (let at = Math.floor(from / size); at * size < item.bytes; at += 1) {
    const { hash, pack, offset, length, count, position, isZstd } = chunks.get(item.firstRow + at);
    const plainBytes = Math.min(size, item.bytes - at * size);
    yield { hash, pack, offset, length, count, position, isZstd, plainBytes };
  }
}

/**
 * Checks a count against the limit of a snapshot, and returns it.
 * @throws `too-large`
 */
export function withinLimit(what: keyof typeof LIMITS, count: number): number {
  if (count > LIMITS[what])
    fail('too-large', `a snapshot has at most ${LIMITS[what]} ${what}`, { got: count });
  return count;
}

/** Tells whether a string is short enough in UTF-8, where one of its characters takes at most three bytes. */
const fits = (text: string, bytesMax: number): boolean =>
  (3 * text.length <= bytesMax && isWellFormed(text)) || utf8(text).length <= bytesMax;

const FORBIDDEN = /(?:^|\/)[. ]*(?:\/|$)|[\\\0]/;
/**
 * Matches the parts of a name that could be too long in UTF-8. Shorter parts always fit, and measuring each
 * part of a hostile manifest would take minutes.
 */
const LONG_PARTS = new RegExp(`(?:^|/)([^/]{${PART_BYTES_MAX / 3},})`, 'g');

export const baseNameOf = (path: string): string => path.slice(path.lastIndexOf('/') + 1);

export function foldersOf(name: string): string[] {
  const folders: string[] = [];
  for (let end = name.indexOf('/'); end > 0; end = name.indexOf('/', end + 1))
    folders.push(name.slice(0, end));
  return folders;
}

export function isName(name: string): boolean {
  if (!fits(name, NAME_BYTES_MAX) || FORBIDDEN.test(name)) return false;
  return (
    fits(name, PART_BYTES_MAX) ||
    [...name.matchAll(LONG_PARTS)].every(([, part = '']) => fits(part, PART_BYTES_MAX))
  );
}

/**
 * Validates an item's name and version. Writers and readers both do this, so that no name leads out of a
 * folder.
 * @throws `malformed`
 */
export function checkLabels(name: string, version: string | undefined): void {
  if (typeof name !== 'string' || !isName(name))
    fail(
      'malformed',
      `an item's name is a relative path without ".", ".." or backslashes, of at most ${NAME_BYTES_MAX} bytes and ${PART_BYTES_MAX} in each part: ${JSON.stringify(name)}`,
    );
  checkLabel('version', name, version);
}

export function checkLabel(what: 'version' | 'fingerprint', name: string, text: string | undefined): void {
  if (text !== undefined && (typeof text !== 'string' || text === '' || !fits(text, PART_BYTES_MAX)))
    fail(
      'malformed',
      `the ${what} of ${JSON.stringify(name)} must be a string of 1 to ${PART_BYTES_MAX} bytes`,
    );
}

/**
 * Encodes a manifest as plaintext.
 * @throws `too-large`
 */
export function encodeManifest(
  { items, chunks, emptyFolders = [] }: Manifest,
  { prefix = new Uint8Array(), isPadded = true } = {},
): Uint8Array {
  const labels = encodeItems([...items.values()], emptyFolders);
  const size =
    prefix.length +
    HEADER_BYTES +
    chunks.length * ROW_BYTES +
    chunks.packs.length * ID_LENGTH +
    labels.length +
    TAG_BYTES;
  if (size > MANIFEST_BYTES_MAX)
    fail('too-large', `a manifest has at most ${MANIFEST_BYTES_MAX} bytes`, { size });
  const encoded = new Uint8Array((isPadded ? paddedSize(size, PADDING_STEP) : size) - TAG_BYTES);
  let at = 0;
  const write = (...parts: Uint8Array[]): void => {
    for (const part of parts) {
      encoded.set(part, at);
      at += part.length;
    }
  };
  write(prefix, u32.write(withinLimit('chunks', chunks.length)));
  write(u32.write(withinLimit('packs', chunks.packs.length)));
  write(u32.write(withinLimit('items', items.size)));
  write(...chunks.encode(), utf8(chunks.packs.join('')), labels);
  return encoded;
}

/** Encodes what follows the packs: the items, and the optional sections. */
function encodeItems(items: readonly StoredItem[], emptyFolders: readonly string[]): Uint8Array {
  let characters = emptyFolders.reduce((sum, name) => sum + name.length + 1, 0);
  for (const { name, version = '', fingerprint = '' } of items)
    characters += name.length + version.length + fingerprint.length;
  const encoded = new Uint8Array(3 * characters + items.length * (ITEM_FIXED_BYTES + 1 + DATE_BYTES) + 7);
  const view = viewOf(encoded);
  let at = 0;
  function writeText(text: string, lengthBytes: 1 | 2): void {
    const bytes = utf8(text);
    if (lengthBytes === 1) view.setUint8(at, bytes.length);
    else view.setUint16(at, bytes.length);
    encoded.set(bytes, at + lengthBytes);
    at += lengthBytes + bytes.length;
  }
  for (const { name, version = '', inPlace, bytes } of items) {
    writeText(name, 2);
    writeText(version, 1);
    view.setUint8(at, Number(inPlace));
    view.setBigUint64(at + 1, BigInt(bytes));
    at += 9;
  }
  if (items.some(({ fingerprint }) => fingerprint !== undefined)) {
    view.setUint8(at++, SECTION.fingerprints);
    for (const { fingerprint = '' } of items) writeText(fingerprint, 1);
  }
  if (items.some(({ modifiedMs }) => modifiedMs !== undefined)) {
    view.setUint8(at++, SECTION.dates);
    for (const { modifiedMs = 0 } of items) {
      view.setUint16(at, Math.floor(modifiedMs / 2 ** 32));
      view.setUint32(at + 2, modifiedMs % 2 ** 32);
      at += DATE_BYTES;
    }
  }
  if (emptyFolders.length > 0) {
    view.setUint8(at, SECTION.emptyFolders);
    view.setUint32(at + 1, emptyFolders.length);
    at += 5;
    for (const name of emptyFolders) writeText(name, 2);
  }
  return encoded.subarray(0, at);
}

/**
 * Decodes a manifest's header, chunks and packs, but not its items. The result shares memory with `encoded`.
 * @throws `malformed`, `too-large`
 */
export function decodeRows(encoded: Uint8Array) {
  const header = new Reader(encoded);
  const chunkCount = withinLimit('chunks', u32.read(header));
  const packCount = withinLimit('packs', u32.read(header));
  const itemCount = withinLimit('items', u32.read(header));
  const rowsEnd = HEADER_BYTES + chunkCount * ROW_BYTES;
  const reader = new Reader(encoded.subarray(rowsEnd));
  const packs = Array.from({ length: packCount }, () => fromUtf8(reader.take(ID_LENGTH)));
  if (!packs.every(isObjectId)) fail('malformed', 'the id of a pack is invalid');
  if (rowsEnd > encoded.length) fail('malformed', 'the rows end early');
  const chunks = ChunkTable.over(encoded.subarray(HEADER_BYTES, rowsEnd), packs);
  if (!chunks.every(isInPack)) fail('malformed', 'a chunk lies outside of every pack');
  return { chunks, itemCount, reader };
}

/** Decodes a whole manifest: what `decodeRows` does, and then the items. */
export function decodeManifest(encoded: Uint8Array): Manifest {
  const { chunks, itemCount, reader } = decodeRows(encoded);
  const items = new Map<string, StoredItem>();
  let rows = 0;
  while (items.size < itemCount) {
    const item = readItem(reader, rows);
    if (items.has(item.name)) fail('malformed', 'two items have the same name');
    items.set(item.name, item);
    rows += rowsOf(item);
  }
  if (rows !== chunks.length) fail('malformed', 'the sizes of the items do not fit the number of chunks');
  const nextSection = (): number => (reader.done ? 0 : u8.read(reader));
  let section = nextSection();
  if (section === SECTION.fingerprints) {
    for (const item of items.values()) Object.assign(item, { fingerprint: readText(reader) });
    section = nextSection();
  }
  if (section === SECTION.dates) {
    for (const item of items.values()) Object.assign(item, { modifiedMs: readDate(reader) });
    section = nextSection();
  }
  if (section === SECTION.emptyFolders) return { items, chunks, emptyFolders: readFolders(reader) };
  return { items, chunks };
}

/** Returns a file's date as a manifest can hold it, or undefined if it is before 1970 or absurdly late. */
export function storableDate(timeMs: number | undefined): number | undefined {
  const rounded = Math.round(timeMs ?? 0);
  return rounded > 0 && rounded < 2 ** (8 * DATE_BYTES) ? rounded : undefined;
}

const readDate = (reader: Reader): number | undefined =>
  storableDate(u16.read(reader) * 2 ** 32 + u32.read(reader));

function readFolders(reader: Reader): string[] {
  return Array.from({ length: withinLimit('folders', u32.read(reader)) }, () => {
    const name = fromUtf8(reader.take(u16.read(reader)));
    checkLabels(name, undefined);
    return name;
  });
}

function isInPack({ pack, offset, length, count, position }: Place): boolean {
  const isInBlock = position < count && count <= BLOCK_CHUNKS_MAX;
  return isInBlock && pack !== '' && length > TAG_BYTES && offset + length <= PACK_BYTES;
}

const readText = (reader: Reader): string | undefined => fromUtf8(reader.take(u8.read(reader))) || undefined;

function readItem(reader: Reader, firstRow: number): StoredItem {
  const name = fromUtf8(reader.take(u16.read(reader)));
  const version = readText(reader);
  checkLabels(name, version);
  const kind = u8.read(reader);
  if (kind > 1) fail('malformed', 'an item has an unknown size of chunks');
  return {
    name,
    version,
    inPlace: kind === 1,
    bytes: Number(u64.read(reader)),
    firstRow,
    fingerprint: undefined,
    modifiedMs: undefined,
  };
}
