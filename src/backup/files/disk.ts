/**
 * Writes streams to files and reads them back, for restored files (restore/unpack.ts) and for the backup itself
 * (storage/folder.ts).
 *
 * Small files use synchronous calls, here and in create/pack.ts. A folder may have a hundred thousand of them, each
 * needs five calls, and an asynchronous call takes ten times as long.
 */

import { constants, read, writeSync } from 'node:fs';
import { type FileHandle, open, statfs } from 'node:fs/promises';
import { promisify } from 'node:util';
import { encodeName, isUtf8 } from '../format/tar/names.ts';

/** Files of at most this size use synchronous calls. */
export const SMALL_BYTES = 65_536;

/** Large files are read in chunks of this size. */
export const READ_BYTES = 1 << 21;
/** The system does not read ahead of uncached reads, and a disk is fast only with several requests in its queue. */
const UNCACHED_READS_AHEAD = 6;
/** A disk that has nothing to do begins to flush after so many bytes. */
const EARLY_FLUSH_BYTES = 1 << 23;
/** Files are written in blocks of this size. */
const WRITE_BYTES = 1 << 19;
/** An aligned run of zeros of this size becomes a hole. */
const ZEROS = Buffer.alloc(1 << 18);

/** Returns a path as node:fs takes it: as bytes, if it is not UTF-8. */
export const fsPath = (path: string): string | Buffer =>
  isUtf8(path) ? path : Buffer.from(encodeName(path));

export interface WriteOptions {
  /** The data is flushed to disk after at most this many bytes, so that the final sync has less to do. */
  readonly flushBytes?: number;
  /** Skips long runs of zeros. So a file with holes does not fill the disk on restore. */
  readonly holes?: true;
  /** The size of the file, if it is known. A short file then takes less memory. */
  readonly size?: number;
}

/**
 * Fills one block while the system writes the one before.
 * @param file must be empty
 * @param chunks each is valid only until the next one is requested
 * @throws errors of the system, such as a full disk
 */
export async function writeChunks(
  file: FileHandle,
  chunks: AsyncIterable<Uint8Array>,
  { flushBytes, holes, size = WRITE_BYTES }: WriteOptions = {},
): Promise<void> {
  let unflushed = 0;
  let position = 0;
  let writing = Promise.resolve();
  let flushing = Promise.resolve();
  let isFlushed = true;
  const flush = async (): Promise<void> => {
    isFlushed = false;
    await file.datasync();
    isFlushed = true;
  };
  try {
    for await (const block of alternatingBlocks(chunks, Math.min(size, WRITE_BYTES))) {
      await writing;
      if (
        flushBytes !== undefined &&
        unflushed >= (isFlushed ? Math.min(EARLY_FLUSH_BYTES, flushBytes) : flushBytes)
      ) {
        await flushing;
        flushing = awaitedLater(flush());
        unflushed = 0;
      }
      writing = awaitedLater((holes ? writeWithHoles : writeAll)(file, block, position));
      position += block.length;
      unflushed += block.length;
    }
    await Promise.all([writing, flushing]);
    if (holes) await file.truncate(position);
  } finally {
    // Wait for operations in progress, because the caller closes the file next.
    await Promise.allSettled([writing, flushing]);
  }
}

/** Copies a stream into two buffers in turn, so each block stays valid while the next one is filled. */
async function* alternatingBlocks(
  chunks: AsyncIterable<Uint8Array>,
  size: number,
): AsyncGenerator<Uint8Array> {
  let block = Buffer.allocUnsafeSlow(size);
  let other: typeof block | undefined;
  let filled = 0;
  for await (const chunk of chunks) {
    for (let at = 0; at < chunk.length;) {
      if (filled === size) {
        yield block;
        [block, other] = [other ?? Buffer.allocUnsafeSlow(size), block];
        filled = 0;
      }
      const part = chunk.subarray(at, at + size - filled);
      block.set(part, filled);
      filled += part.length;
      at += part.length;
    }
  }
  yield block.subarray(0, filled);
}

async function writeWithHoles(file: FileHandle, bytes: Uint8Array, position: number): Promise<void> {
  let start = 0;
  for (let at = 0; at < bytes.length; at += ZEROS.length) {
    if (!isZeros(bytes.subarray(at, at + ZEROS.length))) continue;
    await writeAll(file, bytes.subarray(start, at), position + start);
    start = at + ZEROS.length;
  }
  await writeAll(file, bytes.subarray(start), position + start);
}

/** Keeps a rejection from counting as unhandled until the caller awaits it. */
function awaitedLater<T>(promise: Promise<T>): Promise<T> {
  promise.catch(() => undefined);
  return promise;
}

export const readAsync = promisify(read);

interface ReadOptions {
  /** How many reads run while the caller has a chunk. */
  readonly ahead?: number;
  readonly allocate?: (bytes: number) => Uint8Array;
}

/**
 * Reads a file ahead of its caller. Each chunk is valid only until the next one is requested.
 * @param from the first byte to read
 * @param to the byte before which to stop, unless the file ends earlier
 */
export async function* readChunks(
  { fd }: Pick<FileHandle, 'fd'>,
  from = 0,
  to = Number.POSITIVE_INFINITY,
  { ahead = 1, allocate = Buffer.allocUnsafeSlow }: ReadOptions = {},
): AsyncGenerator<Uint8Array> {
  const size = Math.min(READ_BYTES, to - from);
  const free: Uint8Array[] = [];
  const reading: Promise<{ bytesRead: number; buffer: Uint8Array }>[] = [];
  let position = from;
  let requested = from;
  const readAhead = (): void => {
    while (reading.length < ahead) {
      const buffer = free.pop() ?? allocate(size);
      const length = Math.min(size, to - requested);
      reading.push(awaitedLater(readAsync(fd, { buffer, offset: 0, length, position: requested })));
      requested += length;
    }
  };
  try {
    readAhead();
    for (let next = reading.shift(); next !== undefined; next = reading.shift()) {
      const { bytesRead, buffer } = await next;
      if (bytesRead === 0) return;
      position += bytesRead;
      if (bytesRead < size) {
        // After a short read, those that run began at the wrong positions.
        await Promise.allSettled(reading.splice(0));
        requested = position;
      }
      readAhead();
      yield buffer.subarray(0, bytesRead);
      free.push(buffer);
    }
  } finally {
    // Wait for operations in progress, because the caller closes the file next.
    await Promise.allSettled(reading);
  }
}

/** ext4, XFS, Btrfs and F2FS (statfs(2)). Others, such as `rclone mount`, may mishandle a second handle. */
const LOCAL_FILE_SYSTEMS = [0xef53, 0x58465342, 0x9123683e, 0xf2f52010];

/**
 * Reads a file from the disk itself (O_DIRECT in open(2)), because what comes from the system's cache says
 * nothing about the disk. On other systems and file systems it reads as `readChunks` does.
 */
export async function* readUncached(file: FileHandle, from = 0): AsyncGenerator<Uint8Array> {
  const path = `/proc/self/fd/${file.fd}`;
  await using direct = await statfs(path)
    .then(({ type }) => (LOCAL_FILE_SYSTEMS.includes(type) ? open(path, constants.O_DIRECT) : undefined))
    .catch(() => undefined);
  if (direct === undefined) return yield* readChunks(file, from);
  // O_DIRECT needs aligned memory. V8 gives a resizable buffer pages of its own.
  const aligned = (bytes: number) =>
    new Uint8Array(new ArrayBuffer(bytes, { maxByteLength: bytes }), 0, bytes);
  let position = from;
  try {
    for await (const chunk of readChunks(direct, from, undefined, {
      ahead: UNCACHED_READS_AHEAD,
      allocate: aligned,
    })) {
      position += chunk.length;
      yield chunk;
    }
  } catch (error) {
    // The file system refuses the alignment.
    if ((error as NodeJS.ErrnoException).code !== 'EINVAL') throw error;
    yield* readChunks(file, position);
  }
}

/**
 * Writes a small file with synchronous calls.
 * @param chunks at most SMALL_BYTES in total
 */
export async function writeSmall(fd: number, chunks: AsyncIterable<Uint8Array>): Promise<void> {
  for await (const chunk of chunks) for (let at = 0; at < chunk.length;) at += writeSync(fd, chunk, at);
}

/**
 * Writes all bytes. A disk that becomes full accepts a partial write, and reports the error only on the next
 * one.
 */
async function writeAll(file: FileHandle, bytes: Uint8Array, position: number): Promise<void> {
  for (let at = 0; at < bytes.length;)
    at += (await file.write(bytes, at, bytes.length - at, position + at)).bytesWritten;
}

/** Adds the path to the error of a full disk, because the system does not name it. */
export function addPathIfDiskFull(error: unknown, path: string): void {
  if (isDiskFull(error)) (error as NodeJS.ErrnoException).path ??= path;
}

/** Whether the disk is full, or the user's quota is used up. */
export function isDiskFull(error: unknown): boolean {
  return ['ENOSPC', 'EDQUOT'].includes((error as NodeJS.ErrnoException | undefined)?.code ?? '');
}

export function isZeros(bytes: Uint8Array): boolean {
  for (let at = 0; at < bytes.length; at += ZEROS.length) {
    const part = bytes.subarray(at, at + ZEROS.length);
    if (ZEROS.compare(part, 0, part.length, 0, part.length) !== 0) return false;
  }
  return true;
}
