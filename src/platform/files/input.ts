/**
 * Reads files and descriptors up to a size limit, so an endless input is refused at once. Errors name the source
 * and the cause. docs/reference/profile.md states the limits. A node's core reads text only through this module, so
 * it accepts only UTF-8. All other code uses saved-files.ts.
 */

import { constants, existsSync, fstatSync, lstatSync, readdirSync, readSync, statSync } from 'node:fs';
import { asConfiguration, decodeAs, fail, refuseUnreadable, secretLines } from '#protocol/base';
import { openForReading } from './descriptor.ts';

/** A path, or an open file descriptor. */
export type Source = string | number;

const KIB = 1024;
/** Default size limit. The largest file that people pass is the transcript of a ceremony. */
const FILE_BYTES_MAX = 16_777_216;
export const SECRET_BYTES_MAX = 64 * KIB;
const FIRST_READ_BYTES = 64 * KIB;
const RETRY_MS = 20;

export interface ReadOptions {
  /** The option or configuration key that names the source. Errors begin with it. */
  readonly key?: string | undefined;
  readonly bytesMax?: number;
}

export function nameOf(source: Source, key: string | undefined): string {
  return `${key === undefined ? '' : `${key}: `}${typeof source === 'number' ? `file descriptor ${source}` : source}`;
}

/** @throws `configuration` */
export function readBytes(source: Source, { key, bytesMax = FILE_BYTES_MAX }: ReadOptions = {}): Buffer {
  let bytes: Buffer;
  try {
    bytes = typeof source === 'number' ? readInherited(source, bytesMax + 1) : readFile(source, bytesMax + 1);
  } catch (error) {
    return refuseUnreadable(nameOf(source, key), error);
  }
  if (bytes.length <= bytesMax) return bytes;
  bytes.fill(0);
  return refuseSize(nameOf(source, key), bytesMax);
}

function refuseSize(name: string, bytesMax: number): never {
  const limit = bytesMax < KIB * KIB ? `${bytesMax / KIB} KiB` : `${bytesMax / KIB / KIB} MiB`;
  return fail('configuration', `${name} is too large: the limit is ${limit}`);
}

function readFile(file: string, length: number): Buffer {
  using opened = openForReading(file);
  return readUpTo(opened.fd, length);
}

function readInherited(fd: number, length: number): Buffer {
  if (isInternal(fd)) throw Object.assign(new Error('not inherited'), { code: 'EBADF' });
  return readUpTo(fd, length);
}

/**
 * Whether the descriptor is internal to Node: an event queue, or a pipe whose other end this process also holds.
 * Descriptor 3 is internal if the user forgot the shell redirection. Reading it would block for ever.
 */
function isInternal(fd: number): boolean {
  const stat = fstatSync(fd);
  if ((stat.mode & constants.S_IFMT) === 0) return true;
  if (!stat.isFIFO() || !existsSync('/proc/self/fd')) return false;
  return readdirSync('/proc/self/fd').some((other) => {
    const link = `/proc/self/fd/${other}`;
    // The permissions of the link show how the descriptor was opened.
    const isWriteEnd =
      ((lstatSync(link, { throwIfNoEntry: false })?.mode ?? 0) & 0o600) === constants.S_IWUSR;
    return isWriteEnd && statSync(link, { throwIfNoEntry: false })?.ino === stat.ino;
  });
}

function readUpTo(fd: number, length: number): Buffer {
  // Start with a small buffer, because V8 collects its whole heap after each 64 MiB of allocated buffers,
  // used or not.
  let buffer = Buffer.allocUnsafeSlow(Math.min(length, FIRST_READ_BYTES));
  let filled = 0;
  while (filled < length) {
    if (filled === buffer.length) buffer = enlarged(buffer, Math.min(length, 4 * filled));
    try {
      const count = readSync(fd, buffer, filled, buffer.length - filled, null);
      if (count === 0) break;
      filled += count;
    } catch (error) {
      // Node makes a piped standard input non-blocking. The writer may be slow, as a password manager is.
      if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') throw error;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, RETRY_MS);
    }
  }
  return buffer.subarray(0, filled);
}

/** Copies a buffer into a larger one, and wipes the old one, which may hold a secret. */
function enlarged(old: Buffer, length: number): Buffer<ArrayBuffer> {
  const buffer = Buffer.allocUnsafeSlow(length);
  old.copy(buffer);
  old.fill(0);
  return buffer;
}

/** Turns bytes into text. @param name the subject of error messages */
type Decode = (bytes: Uint8Array, name: string) => string;

/** Reads and decodes a source. It wipes the bytes, which may be a secret. @throws `configuration` */
export function readDecoded(source: Source, options: ReadOptions, decode: Decode): string {
  const bytes = readBytes(source, options);
  try {
    return asConfiguration(() => decode(bytes, nameOf(source, options.key)));
  } finally {
    bytes.fill(0);
  }
}

/**
 * Reads the first line that is not blank. Password managers put notes on the following lines.
 * @throws `configuration`
 */
export function readSecretLine(source: Source, key: string | undefined, decode: Decode): string {
  const firstLine: Decode = (bytes, name) => secretLines(decode(bytes, name), name)[0];
  return readDecoded(source, { key, bytesMax: SECRET_BYTES_MAX }, firstLine);
}

const decodeUtf8: Decode = (bytes, name) => decodeAs('utf-8', bytes, name);

/** Reads UTF-8, with or without a byte order mark. @throws `configuration` */
export const readUtf8 = (source: Source, key?: string): string => readDecoded(source, { key }, decodeUtf8);

/** Reads a secret in UTF-8, as `readSecretLine` does. @throws `configuration` */
export const readUtf8Secret = (source: Source, key: string): string =>
  readSecretLine(source, key, decodeUtf8);
