/**
 * Zeroes the unused gap in each b-tree page that a backup uploads (sqlite.org/fileformat.html, "B-tree Pages"). Even
 * with `secure_delete`, SQLite leaves old copies of rows there when it rebuilds a page. The app's file is never changed.
 */
import type { ReadDatabase } from '../../history/files/file-system.ts';
import { viewOf } from '../../history/format/chunk-table.ts';
import { splitInto } from '../../history/source.ts';
import type { ByteSource } from '../../history/types.ts';
import { SQLITE_HEADER } from './sqlite-files.ts';

const FILE_HEADER = { bytes: 100, pageSizeAt: 16, reservedAt: 20, autoVacuumAt: 52 };
/** The size of a page's header, by its type. */
const PAGE_HEADER_BYTES: Readonly<Record<number, number>> = { 2: 12, 5: 12, 10: 8, 13: 8 };
/** With this many pages, the number at the start of an overflow page could look like a page's type. */
const PAGES_MAX = 2 ** 25;
const LOCK_BYTES_AT = 2 ** 30;
const BLOCK_BYTES = 1 << 20;

/** SQLite stores 65,536 as 0 or 1, because it does not fit into two bytes. */
export const sizeAt = (view: DataView, offset: number): number =>
  view.getUint16(offset) > 1 ? view.getUint16(offset) : 65_536;

interface PageFormat {
  readonly pageBytes: number;
  readonly hasPointerMaps: boolean;
}

/** @returns undefined unless all pages can be understood. Encryption and checksums reserve bytes in each page. */
function formatOf(start: Uint8Array, fileBytes: number): PageFormat | undefined {
  if (start.length < FILE_HEADER.bytes || start[FILE_HEADER.reservedAt] !== 0) return undefined;
  if (String.fromCharCode(...start.subarray(0, SQLITE_HEADER.length)) !== SQLITE_HEADER) return undefined;
  const header = viewOf(start);
  const pageBytes = sizeAt(header, FILE_HEADER.pageSizeAt);
  const isPageSize = pageBytes >= 512 && BLOCK_BYTES % pageBytes === 0;
  if (!isPageSize || fileBytes / pageBytes >= PAGES_MAX) return undefined;
  return { pageBytes, hasPointerMaps: header.getUint32(FILE_HEADER.autoVacuumAt) !== 0 };
}

/** Tells whether this page, counted from 1, is a pointer map. Its first byte can look like a page's type too. */
function isPointerMap({ pageBytes, hasPointerMaps }: PageFormat, number: number): boolean {
  if (!hasPointerMaps || number < 2) return false;
  const pagesPerMap = Math.floor(pageBytes / 5) + 1;
  const map = number - ((number - 2) % pagesPerMap);
  return number === (map === LOCK_BYTES_AT / pageBytes + 1 ? map + 1 : map);
}

/** Leaves a page as it is unless its header and its pointers agree, so that a damaged one can still be salvaged. */
function zeroGap(page: Uint8Array, headerAt: number): void {
  const headerBytes = PAGE_HEADER_BYTES[page[headerAt] ?? 0];
  if (headerBytes === undefined) return;
  const view = viewOf(page);
  const pointersAt = headerAt + headerBytes;
  const gapAt = pointersAt + 2 * view.getUint16(headerAt + 3);
  const cellsAt = sizeAt(view, headerAt + 5);
  const firstFreeblock = view.getUint16(headerAt + 1) || cellsAt;
  if (gapAt > cellsAt || cellsAt > page.length || firstFreeblock < cellsAt) return;
  for (let at = pointersAt; at < gapAt; at += 2) if (view.getUint16(at) < cellsAt) return;
  page.fill(0, gapAt, cellsAt);
}

/** @param offset of the block in the file. It is a multiple of the page size. */
function zeroGaps(format: PageFormat, block: Uint8Array, offset: number): void {
  const { pageBytes } = format;
  for (let at = 0; at + pageBytes <= block.length; at += pageBytes) {
    const number = (offset + at) / pageBytes + 1;
    if (!isPointerMap(format, number))
      zeroGap(block.subarray(at, at + pageBytes), number === 1 ? FILE_HEADER.bytes : 0);
  }
}

/** Yields the content of a database's file with its gaps zeroed. */
export async function* withoutGaps(content: ByteSource, fileBytes: number): AsyncGenerator<Uint8Array> {
  let format: PageFormat | undefined;
  let offset = 0;
  for await (const piece of splitInto(new Uint8Array(BLOCK_BYTES), content, undefined)) {
    if (offset === 0) format = formatOf(piece, fileBytes);
    if (format !== undefined) zeroGaps(format, piece, offset);
    offset += piece.length;
    yield piece;
  }
}

/** Returns a function that reads like `read`, with the gaps zeroed. */
export function readingWithoutGaps(read: ReadDatabase, path: string, fileBytes: number): ReadDatabase {
  const format = formatOf(read(path, 0, new Uint8Array(FILE_HEADER.bytes)), fileBytes);
  if (format === undefined) return read;
  const { pageBytes } = format;
  return (_, offset, buffer) => {
    const skipped = offset % pageBytes;
    // A page can be larger than the part that is asked for.
    const isAligned = skipped === 0 && buffer.length % pageBytes === 0;
    const room = isAligned
      ? buffer
      : new Uint8Array(Math.ceil((skipped + buffer.length) / pageBytes) * pageBytes);
    const pages = read(path, offset - skipped, room);
    zeroGaps(format, pages, offset - skipped);
    return pages.subarray(skipped, skipped + buffer.length);
  };
}
