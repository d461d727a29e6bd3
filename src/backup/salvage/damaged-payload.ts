/**
 * Reads the plaintext of a damaged age file at any offset, for salvage.ts. Each chunk has its own tag and its
 * number in the nonce, so a chunk that opens is authentic and in its place, whatever happened to the others.
 */
import { fail, fromBase64url } from '#protocol/base';
import { readStart, unwrapFileKey } from '../format/age-header.ts';
import { ARCHIVE_FILE } from '../format/header.ts';
import {
  CHUNK_BYTES,
  type DecryptedChunk,
  decryptChunk,
  ENCRYPTED_CHUNK_BYTES,
  payloadKey,
  TAG_BYTES,
} from '../format/payload.ts';
import { once } from '../format/streams.ts';
import type { ArchiveSource } from '../restore/read-archive.ts';
import { openTarget } from '../storage/open-target.ts';
import type { Target } from '../storage/target.ts';

/** More than a zstd frame and what a reader reads ahead, so that going back a little reads nothing again. */
const CACHED_CHUNKS = 64;
/** Up to this distance, reading on is cheaper than another request. */
const SKIP_BYTES_MAX = 4 << 20;

/** Reads ranges of the archive. Ranges in ascending order share one stream. */
class RangeReader {
  readonly #target: Target;
  #stream: AsyncIterator<Uint8Array> | undefined;
  #held: Uint8Array = new Uint8Array(0);
  /** The file offset of the buffered bytes. */
  #at = 0;

  constructor(target: Target) {
    this.#target = target;
  }

  /**
   * Reads a range of the file.
   * @returns zeros for what the disk cannot read
   */
  async read(from: number, length: number): Promise<Uint8Array<ArrayBuffer>> {
    if (from < this.#at || from > this.#at + SKIP_BYTES_MAX) await this.close();
    if (this.#stream === undefined) [this.#at, this.#held] = [from, new Uint8Array(0)];
    this.#stream ??= this.#target.read(ARCHIVE_FILE, from)[Symbol.asyncIterator]();
    const bytes = new Uint8Array(length);
    try {
      while (this.#at < from + length) {
        if (this.#held.length === 0) {
          const { done, value } = await this.#stream.next();
          if (done) break;
          this.#held = value;
        }
        const taken = this.#held.subarray(0, (this.#at < from ? from : from + length) - this.#at);
        if (this.#at >= from) bytes.set(taken, this.#at - from);
        this.#at += taken.length;
        this.#held = this.#held.subarray(taken.length);
      }
    } catch (error) {
      if ((error as NodeJS.ErrnoException).syscall !== 'read') throw error;
      await this.close();
    }
    return bytes;
  }

  async close(): Promise<void> {
    await this.#stream?.return?.();
    this.#stream = undefined;
  }
}

export interface DamagedPayload {
  /** The length of the plaintext as it was written, as far as that is known. */
  readonly length: number;
  /**
   * Yields plaintext. That of a damaged chunk is a guess, which may only serve to find and name what is lost.
   */
  read(from: number, to: number): AsyncGenerator<Uint8Array>;
  /** Like `read`. @throws `malformed` instead of guessing */
  readAuthentic(from: number, to: number): AsyncGenerator<Uint8Array>;
  isAuthentic(from: number, to: number): Promise<boolean>;
  close(): Promise<void>;
}

/**
 * Opens the payload of a damaged archive for random access.
 * @throws `malformed` if the age header does not open, or is not the one in the record; `path`
 */
export async function openDamagedPayload(
  { from, key, record }: ArchiveSource,
  progress: (bytes: number) => void,
): Promise<DamagedPayload> {
  const target = typeof from === 'string' ? openTarget(from) : from;
  const stored = (await target.stat(ARCHIVE_FILE))?.bytes ?? fail('path', `${ARCHIVE_FILE} is missing`);
  const { start, bytes: written = stored } = record?.archive ?? {};
  const { header, nonce } = await readStart(
    start === undefined ? target.read(ARCHIVE_FILE) : once(fromBase64url(start)),
  );
  const cipherKey = payloadKey(await unwrapFileKey(key, header, record), nonce);
  const first = header.length + nonce.length;
  const count = Math.ceil((written - first) / ENCRYPTED_CHUNK_BYTES);
  // If bytes were dropped or inserted somewhere, the chunks after them have moved by the difference in size.
  const readers = [...new Set([0, stored - written])].map((shift) => ({
    shift,
    reader: new RangeReader(target),
  }));
  const cache = new Map<number, DecryptedChunk>();

  async function load(counter: number): Promise<DecryptedChunk> {
    const at = first + counter * ENCRYPTED_CHUNK_BYTES;
    const length = Math.min(ENCRYPTED_CHUNK_BYTES, written - at);
    const last = counter === count - 1;
    progress(at + length);
    let damaged: DecryptedChunk | undefined;
    for (const { shift, reader } of readers) {
      if (at + shift < 0 || at + shift >= stored) continue;
      const bytes = await reader.read(at + shift, length);
      // Without a record, what looks like the last chunk may be where the file was truncated.
      for (const isLast of last ? [true, false] : [false]) {
        const chunk = decryptChunk(cipherKey, bytes, counter, isLast);
        if (chunk.isAuthentic) return chunk;
        damaged ??= chunk;
      }
    }
    return damaged ?? decryptChunk(cipherKey, new Uint8Array(length), counter, last);
  }

  async function* chunks(begin: number, end: number): AsyncGenerator<DecryptedChunk> {
    for (
      let counter = Math.floor(begin / CHUNK_BYTES);
      counter < count && counter * CHUNK_BYTES < end;
      counter += 1
    ) {
      const chunk = cache.get(counter) ?? (await load(counter));
      cache.set(counter, chunk);
      for (const oldest of cache.keys()) if (cache.size > CACHED_CHUNKS) cache.delete(oldest);
      const at = counter * CHUNK_BYTES;
      yield { ...chunk, plaintext: chunk.plaintext.subarray(Math.max(0, begin - at), end - at) };
    }
  }

  const length = Math.max(0, written - first - count * TAG_BYTES);
  return {
    length,
    async *read(begin, end) {
      for await (const { plaintext } of chunks(begin, end)) yield plaintext;
    },
    async *readAuthentic(begin, end) {
      for await (const { plaintext, isAuthentic } of chunks(begin, end))
        yield isAuthentic
          ? plaintext
          : fail('malformed', 'the storage returns other data each time that it is read');
    },
    async isAuthentic(begin, end) {
      let all = end <= length;
      for await (const { isAuthentic } of chunks(begin, end)) all &&= isAuthentic;
      return all;
    },
    async close() {
      for (const { reader } of readers) await reader.close();
    },
  };
}
