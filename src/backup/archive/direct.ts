/**
 * Writes a backup past the system's cache (O_DIRECT in open(2)), for folder.ts. The disk then works while the next
 * block is encrypted, and the system spends a fraction of the CPU time. And when the backup is read back
 * (versions.ts), it comes from the disk and not from memory.
 */
import { constants } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { blocks } from './blocks.ts';
import { writeAll, writeChunks } from './disk.ts';

/** A multiple of the block size of any disk. */
export const DIRECT_BYTES = 1 << 22;
const FLUSH_BYTES = 1 << 26;

/**
 * Where the system or the file system cannot write past the cache, this writes through it. In both cases the caller
 * must still sync the file.
 * @param file must be empty
 * @param chunks each is valid only until the next one is requested
 * @throws errors of the system, such as a full disk
 */
export async function writeDirect(file: FileHandle, chunks: AsyncIterable<Uint8Array>): Promise<void> {
  // Only Linux has this path. (Attack on the file's own name: somebody puts a link to another file in its place.)
  const direct = await open(`/proc/self/fd/${file.fd}`, constants.O_WRONLY | constants.O_DIRECT).catch(() => undefined);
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

/** O_DIRECT needs aligned memory. V8 gives a resizable buffer pages of its own. */
const alignedBlock = (): Uint8Array => new Uint8Array(new ArrayBuffer(DIRECT_BYTES, { maxByteLength: DIRECT_BYTES }), 0, DIRECT_BYTES);

/** @returns the number of bytes written; 0 if the file system refuses their alignment */
async function offer(direct: FileHandle, bytes: Uint8Array, position: number): Promise<number> {
  try {
    return (await direct.write(bytes, 0, bytes.length, position)).bytesWritten;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EINVAL') return 0;
    throw error;
  }
}
