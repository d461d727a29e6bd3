/**
 * Writes a backup and reads it back past the system's cache (O_DIRECT in open(2)), for folder.ts. Filling the cache
 * takes as much CPU time as encrypting and hashing together, and what is read back from it says nothing about the disk.
 * Where the system or the file system refuses O_DIRECT, both functions go through the cache.
 */
import { constants } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { blocks } from './blocks.ts';
import { readChunks, writeAll, writeChunks } from './disk.ts';

/** A multiple of the block size of any disk. */
export const DIRECT_BYTES = 1 << 22;
const FLUSH_BYTES = 1 << 26;

/**
 * Writes one block while the next one is filled. The caller must still sync the file.
 * @param file must be empty
 * @param chunks each is valid only until the next one is requested
 * @throws errors of the system, such as a full disk
 */
export async function writeDirect(file: FileHandle, chunks: AsyncIterable<Uint8Array>): Promise<void> {
  const direct = await reopen(file, constants.O_WRONLY);
  if (direct === undefined) return writeChunks(file, chunks, { flushBytes: FLUSH_BYTES });
  const write = async (bytes: Uint8Array, position: number): Promise<void> => {
    const taken = bytes.length === DIRECT_BYTES ? await offer(direct, bytes, position) : 0;
    await writeAll(file, bytes.subarray(taken), position + taken);
  };
  const memory = [alignedBlock(), alignedBlock()];
  let writing = Promise.resolve();
  let position = 0;
  try {
    for await (const { bytes } of blocks(chunks, DIRECT_BYTES, () => memory.reverse()[0] as Uint8Array)) {
      // One write at a time, because some network file systems take a file only in order.
      await writing;
      writing = write(bytes, position);
      // It is awaited later. This prevents an unhandled rejection until then.
      writing.catch(() => undefined);
      position += bytes.length;
    }
  } finally {
    await writing.finally(() => direct.close());
  }
}

/** Reads as `readChunks` does. */
export async function* readDirect(file: FileHandle, from = 0): AsyncGenerator<Uint8Array> {
  const direct = await reopen(file, constants.O_RDONLY);
  if (direct === undefined) return yield* readChunks(file, from);
  let at = from;
  try {
    for await (const chunk of readChunks(direct, from, alignedBlock)) {
      at += chunk.length;
      yield chunk;
    }
  } catch (error) {
    if (!isUnaligned(error)) throw error;
    yield* readChunks(file, at);
  } finally {
    await direct.close();
  }
}

/** Only Linux has this path. (Attack on the file's own name: somebody puts a link to another file in its place.) */
const reopen = (file: FileHandle, flags: number) => open(`/proc/self/fd/${file.fd}`, flags | constants.O_DIRECT).catch(() => undefined);

const isUnaligned = (error: unknown): boolean => (error as NodeJS.ErrnoException).code === 'EINVAL';

/** O_DIRECT needs aligned memory. V8 gives a resizable buffer pages of its own. */
const alignedBlock = (): Uint8Array => new Uint8Array(new ArrayBuffer(DIRECT_BYTES, { maxByteLength: DIRECT_BYTES }), 0, DIRECT_BYTES);

/** @returns the number of bytes written; 0 if the file system refuses their alignment */
async function offer(direct: FileHandle, bytes: Uint8Array, position: number): Promise<number> {
  try {
    return (await direct.write(bytes, 0, bytes.length, position)).bytesWritten;
  } catch (error) {
    if (isUnaligned(error)) return 0;
    throw error;
  }
}
