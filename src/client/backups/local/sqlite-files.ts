/** Recognises SQLite's files by their first bytes and their sizes (sqlite.org/fileformat.html). */
import type { FileInfo, FileSystem } from '../../history/files/file-system.ts';
import { LOG_SUFFIXES } from '../../history/files/restore-files.ts';

/** How every SQLite file begins unless it is encrypted. */
export const SQLITE_HEADER = 'SQLite format 3\0';
/** How a write-ahead log begins, in either byte order, and how a journal does. Encryption leaves these as they are. */
const LOG_HEADERS = ['\x37\x7f\x06\x82', '\x37\x7f\x06\x83', '\xd9\xd5\x05\xf9\x20\xa1\x63\xd7'];
const PAGE_BYTES_MIN = 512;

export const hasWholePages = (bytes: number | undefined): boolean =>
  bytes !== undefined && bytes > 0 && bytes % PAGE_BYTES_MIN === 0;

export const mayBeDatabase = (info: FileInfo | undefined): info is FileInfo =>
  info?.kind === 'file' && hasWholePages(info.bytes);

/** Reads as many bytes as `SQLITE_HEADER` has, each as one character. */
export async function readStart(files: FileSystem, path: string): Promise<string> {
  for await (const start of files.read(path))
    return String.fromCharCode(...start.subarray(0, SQLITE_HEADER.length));
  return '';
}

/** Tells whether SQLite has written a log beside this file. Another file may just have such a name. */
export async function hasSqliteLog(files: FileSystem, path: string): Promise<boolean> {
  for (const log of LOG_SUFFIXES.map((suffix) => path + suffix)) {
    const start = files.find(log)?.kind === 'file' ? await readStart(files, log) : '';
    if (LOG_HEADERS.some((header) => start.startsWith(header))) return true;
  }
  return false;
}
