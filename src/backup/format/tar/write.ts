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
  readonly content?: Uint8Array | AsyncIterable<Uint8Array>;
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
  transform?: EntryTransform,
): AsyncGenerator<Uint8Array> {
  for await (const entry of entries) {
    if (transform !== undefined) yield* transform(writeEntry(entry));
    else if (isSmall(entry)) yield encodeSmall(entry);
    else yield* writeEntry(entry);
  }
  const end = once(new Uint8Array(END_BYTES));
  yield* transform?.(end) ?? end;
}

export async function* writeEntry(entry: EntryToWrite): AsyncGenerator<Uint8Array> {
  const { extents, content = [] } = entry;
  const map = extents === undefined ? new Uint8Array(0) : encodeSparseMap(extents);
  const size = extents?.reduce((sum, { bytes }) => sum + bytes, map.length) ?? entry.size;
  yield encodeHeaders(entry, size);
  if (map.length > 0) yield map;
  let written = map.length;
  for await (const chunk of content instanceof Uint8Array ? [content] : content) {
    written += chunk.length;
    yield chunk;
  }
  assert(written === size, 'an entry has as many bytes as its header says');
  if (size % BLOCK_BYTES !== 0) yield new Uint8Array(paddedSize(size) - size);
}

/** Files up to this size are copied into the chunk of their header, which is faster than a chunk of their own. */
const COPIED_BYTES_MAX = 32_768;

type SmallEntry = EntryToWrite & { readonly content: Uint8Array };

const isSmall = (entry: EntryToWrite): entry is SmallEntry =>
  entry.content instanceof Uint8Array &&
  entry.content.length === entry.size &&
  entry.size <= COPIED_BYTES_MAX;

/** Encodes the bytes that `writeEntry` would yield as one chunk. */
function encodeSmall(entry: SmallEntry): Uint8Array {
  const room = paddedSize(entry.size);
  const bytes = encodeHeaders(entry, entry.size, room);
  bytes.set(entry.content, bytes.length - room);
  return bytes;
}

/**
 * Encodes the tar headers of an entry. It makes few arrays, because for a small file each costs as much as a system call.
 * @param size the number of bytes that follow the headers
 * @param room the number of zeros to append
 */
export function encodeHeaders(entry: EntryToWrite, size: number, room = 0): Uint8Array<ArrayBuffer> {
  const { kind, linkPath, mode, mtimeNs, uid, gid, attributes = [], extents } = entry;
  const path = extents === undefined ? entry.path : condensedName(entry.path);
  const fields = [
    isUtf8(path) ? textRecord(['path', path]) : '',
    linkPath !== undefined && isUtf8(linkPath) ? textRecord(['linkpath', linkPath]) : '',
    size > USTAR_SIZE_MAX ? textRecord(['size', size]) : '',
    textRecord(['mtime', formatPaxTime(mtimeNs)]),
    textRecord(['uid', uid]),
    textRecord(['gid', gid]),
    ...(extents ? Object.entries(sparseRecords(entry.path, entry.size)).map(textRecord) : []),
  ];
  const text = utf8(fields.join(''));
  const records = [text];
  // Twice: as bytes for GNU tar, and as text for bsdtar and read.ts.
  for (const [name, value] of attributes)
    records.push(
      binaryRecord(`SCHILY.xattr.${name}`, value),
      utf8(textRecord([XATTR_PREFIX + encodeURIComponent(name), base64.encode(value)])),
    );
  const longName = (type: 'K' | 'L', name = ''): readonly Extension[] =>
    isUtf8(name) ? [] : [{ type, body: concatBytes(encodeName(name), Uint8Array.of(0)) }];
  const extensions: readonly Extension[] = [
    { type: 'x', body: records.length === 1 ? text : concatBytes(...records) },
    ...longName('K', linkPath),
    ...longName('L', path),
  ];

  const sizeOf = ({ body }: Extension): number => BLOCK_BYTES + paddedSize(body.length);
  const bytes = new Uint8Array(
    extensions.reduce((sum, extension) => sum + sizeOf(extension), BLOCK_BYTES + room),
  );
  let at = 0;
  for (const extension of extensions) {
    writeUstarHeader(bytes.subarray(at), extension.type, 0o644, extension.body.length);
    bytes.set(extension.body, at + BLOCK_BYTES);
    at += sizeOf(extension);
  }
  writeUstarHeader(
    bytes.subarray(at),
    TYPE_FLAGS[kind],
    mode,
    size > USTAR_SIZE_MAX ? 0 : size,
    linkPath !== undefined,
  );
  return bytes;
}

/** A header that describes the entry after it. */
interface Extension {
  readonly type: 'x' | 'K' | 'L';
  readonly body: Uint8Array;
}

/** A pax record is "LENGTH NAME=VALUE\n", where the length counts its own digits. */
function recordLength(pairBytes: number): number {
  const withDigitsOf = (length: number) => pairBytes + String(length).length;
  return withDigitsOf(withDigitsOf(pairBytes));
}

function textRecord([name, value]: readonly [string, unknown]): string {
  const pair = ` ${name}=${value}\n`;
  return recordLength(/\P{ASCII}/u.test(pair) ? utf8(pair).length : pair.length) + pair;
}

function binaryRecord(name: string, value: Uint8Array): Uint8Array {
  const pair = concatBytes(utf8(` ${name}=`), value, utf8('\n'));
  return concatBytes(utf8(String(recordLength(pair.length))), pair);
}

/** @param block begins with a block of zeros */
function writeUstarHeader(block: Uint8Array, type: string, mode: number, size: number, isLink = false): void {
  let checksum = 0;
  const put = (offset: number, ascii: string): void => {
    for (let at = 0; at < ascii.length; at += 1) {
      block[offset + at] = ascii.charCodeAt(at);
      checksum += ascii.charCodeAt(at);
    }
  };
  const octal = (value: number, digits: number) => `${value.toString(8).padStart(digits, '0')}\0`;
  put(0, PLACEHOLDER);
  // Mode, user, group, size and time.
  put(100, octal(mode, 7) + octal(0, 7) + octal(0, 7) + octal(size, 11) + octal(0, 11));
  // The checksum is computed with eight spaces in its own field.
  put(148, ' '.repeat(8) + type + (isLink ? PLACEHOLDER : ''));
  put(257, 'ustar\x0000');
  put(148, octal(checksum, 6));
}
