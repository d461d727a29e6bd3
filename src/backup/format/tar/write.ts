/**
 * Writes a tar stream. Libraries take only text for names and pax records, but file names and extended
 * attributes are any bytes, so the headers are made here (tar(5)):
 *
 *   entry = pax header (x) | [GNU long link (K)] | [GNU long name (L)] | ustar header | content
 *
 * The pax header has the path, the time in nanoseconds, the owners and the size, because a ustar header has
 * too few digits for them. GNU's headers take the names that are not UTF-8.
 */
import { base64 } from '@scure/base';
import { assert, concatBytes, utf8 } from '#protocol/base';
import { once } from '../streams.ts';
import { BLOCK_BYTES, END_BYTES, type Entry, formatPaxTime, paddedSize, XATTR_PREFIX } from './entry.ts';
import { encodeName, isUtf8 } from './names.ts';
import { condensedName, type Extent, encodeSparseMap, sparseRecords } from './sparse.ts';

export interface EntryToWrite extends Entry {
  /** Exactly `size` bytes, or those of the extents; only for files. */
  readonly content?: AsyncIterable<Uint8Array>;
  /** The data between the holes of a sparse file. The file's path must be UTF-8. */
  readonly extents?: readonly Extent[];
}

/** Transforms the bytes of each entry on their own, as compression does. */
export type EntryTransform = (entry: AsyncIterable<Uint8Array>) => AsyncIterable<Uint8Array>;

const TYPE_FLAGS = { file: '0', link: '1', symlink: '2', directory: '5' } as const;
/** The size field of a ustar header has eleven octal digits. */
const USTAR_SIZE_MAX = 8 ** 11 - 1;
/** The name in each ustar header. A salvage finds entries by it. */
const PLACEHOLDER = 'PaxHeader';

/** Requests the next entry or chunk only when the previous one has been taken. */
export async function* writeTar(
  entries: AsyncIterable<EntryToWrite> | Iterable<EntryToWrite>,
  transform: EntryTransform = (entry) => entry,
): AsyncGenerator<Uint8Array> {
  for await (const entry of entries) yield* transform(writeEntry(entry));
  yield* transform(once(new Uint8Array(END_BYTES)));
}

export async function* writeEntry(entry: EntryToWrite): AsyncGenerator<Uint8Array> {
  const { extents } = entry;
  const map = extents === undefined ? new Uint8Array(0) : encodeSparseMap(extents);
  const size = extents?.reduce((sum, { bytes }) => sum + bytes, map.length) ?? entry.size;
  yield concatBytes(...encodeHeaders(entry, size), map);
  let written = map.length;
  for await (const chunk of entry.content ?? []) {
    written += chunk.length;
    yield chunk;
  }
  assert(written === size, 'an entry has as many bytes as its header says');
  if (size % BLOCK_BYTES !== 0) yield padding(size);
}

/**
 * Encodes the tar headers of an entry.
 * @param size the number of bytes that follow the headers
 */
export function encodeHeaders(entry: EntryToWrite, size: number): Uint8Array[] {
  const { kind, linkPath, mode, mtimeNs, uid, gid, attributes = new Map(), extents } = entry;
  const path = extents === undefined ? entry.path : condensedName(entry.path);
  const fields = {
    ...(isUtf8(path) && { path }),
    ...(linkPath !== undefined && isUtf8(linkPath) && { linkpath: linkPath }),
    ...(size > USTAR_SIZE_MAX && { size }),
    mtime: formatPaxTime(mtimeNs),
    uid,
    gid,
    ...(extents && sparseRecords(entry.path, entry.size)),
  };
  const records = Object.entries(fields).map(([name, value]) => paxRecord(name, utf8(String(value))));
  // Twice: as bytes for GNU tar, and as text for bsdtar and read.ts.
  for (const [name, value] of attributes)
    records.push(
      paxRecord(`SCHILY.xattr.${name}`, value),
      paxRecord(XATTR_PREFIX + encodeURIComponent(name), utf8(base64.encode(value))),
    );
  const longName = (type: 'K' | 'L', name = '') =>
    isUtf8(name) ? [] : extension(type, concatBytes(encodeName(name), Uint8Array.of(0)));
  return [
    ...extension('x', concatBytes(...records)),
    ...longName('K', linkPath),
    ...longName('L', path),
    ustarHeader(TYPE_FLAGS[kind], mode, size > USTAR_SIZE_MAX ? 0 : size, linkPath !== undefined),
  ];
}

/** "LENGTH NAME=VALUE\n", where the length counts its own digits. */
function paxRecord(name: string, value: Uint8Array): Uint8Array {
  const pair = concatBytes(utf8(` ${name}=`), value, utf8('\n'));
  const withDigitsOf = (length: number) => pair.length + String(length).length;
  return concatBytes(utf8(String(withDigitsOf(withDigitsOf(pair.length)))), pair);
}

function extension(type: 'x' | 'K' | 'L', body: Uint8Array): Uint8Array[] {
  return [ustarHeader(type, 0o644, body.length), body, padding(body.length)];
}

function ustarHeader(type: string, mode: number, size: number, isLink = false): Uint8Array {
  const block = new Uint8Array(BLOCK_BYTES);
  const put = (offset: number, text: string) => block.set(utf8(text), offset);
  const octal = (value: number, digits: number) => `${value.toString(8).padStart(digits, '0')}\0`;
  put(0, PLACEHOLDER);
  // Mode, user, group, size and time.
  put(100, octal(mode, 7) + octal(0, 7) + octal(0, 7) + octal(size, 11) + octal(0, 11));
  // The checksum is computed with eight spaces in its own field.
  put(148, ' '.repeat(8) + type + (isLink ? PLACEHOLDER : ''));
  put(257, 'ustar\x0000');
  const checksum = block.reduce((sum, byte) => sum + byte, 0);
  put(148, octal(checksum, 6));
  return block;
}

const padding = (bytes: number): Uint8Array => new Uint8Array(paddedSize(bytes) - bytes);
