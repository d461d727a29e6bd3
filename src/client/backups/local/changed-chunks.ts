/**
 * Provides `ChangedChunks`, a copy of the database that has only the chunks that changed since the last backup.
 *
 * A list on the device pairs the digest of each chunk in that backup with its hash in the storage. The list is only
 * a hint: without it, all chunks count as changed.
 */
import { concatBytes, equalBytes, fail, HoldfastError } from '#protocol/base';
import type { FileSystem, ReadDatabase } from '../../history/files/file-system.ts';
import { parentOf } from '../../history/files/restore-files.ts';
import { requireRoomForCopy } from '../../history/files/room.ts';
import type { Chunk, FindChunk, Slice } from '../../history/format/chunk-table.ts';
import { chunkBytesOf, chunksOf, type Manifest } from '../../history/format/manifest.ts';
import { piecesOfSize, splitInto, streamOf } from '../../history/source.ts';
import type { Item } from '../../history/types.ts';
import { throwIfAborted } from '../../vault/transport/abort.ts';
import type { DatabaseFile } from './layout.ts';
import { readingWithoutGaps } from './page-gaps.ts';
import { readBytes } from './text-files.ts';

const CHUNK_BYTES = chunkBytesOf(true);
const SLICE_CHUNKS = 128;
const DIGEST_BYTES = 32;
/** A row of the list is a digest, and then a hash. */
const ROW_BYTES = 2 * DIGEST_BYTES;

/** Thrown if the storage lacks an uncopied chunk that the app has changed since. A full copy is then needed. */
export class ChunkIsGone extends HoldfastError {
  constructor() {
    super('store-unavailable', 'the database has changed during its backup');
  }
}

const digestIn = (list: Uint8Array, row: number): Uint8Array =>
  list.subarray(row * ROW_BYTES, row * ROW_BYTES + DIGEST_BYTES);

const hashIn = (list: Uint8Array, row: number): Uint8Array =>
  list.subarray(row * ROW_BYTES + DIGEST_BYTES, (row + 1) * ROW_BYTES);

export class ChangedChunks {
  readonly #files: FileSystem;
  readonly #readFile: ReadDatabase;
  #read: ReadDatabase;
  readonly #database: DatabaseFile;
  readonly #signal: AbortSignal | undefined;
  #bytes = 0;
  /** The digests of this copy, with the hashes of its unchanged chunks. */
  #list = new Uint8Array();
  /** For each chunk, 1 if it is in the copy's file. */
  #isCopied = new Uint8Array();

  constructor(
    files: FileSystem,
    read: ReadDatabase,
    database: DatabaseFile,
    signal: AbortSignal | undefined,
  ) {
    this.#files = files;
    this.#readFile = read;
    this.#read = read;
    this.#database = database;
    this.#signal = signal;
  }

  /** Reads the database, and copies the chunks that have changed. Its file must not change meanwhile. */
  async copy(): Promise<void> {
    const { path, copy, chunkList } = this.#database;
    const earlier = await readBytes(this.#files, chunkList).catch(() => undefined);
    this.#bytes = this.#files.stat(path).bytes;
    this.#read = readingWithoutGaps(this.#readFile, path, this.#bytes);
    this.#isCopied = new Uint8Array(Math.ceil(this.#bytes / CHUNK_BYTES));
    this.#list = new Uint8Array(this.#isCopied.length * ROW_BYTES);
    this.#list.set(earlier?.subarray(0, this.#list.length) ?? []);
    await this.#files.removeLarge(copy);
    await this.#files.write(copy, 0, this.#changes());
  }

  /** Returns the whole database, as it was when it was copied. Reading it may throw `ChunkIsGone`. */
  item(): Item {
    return {
      name: this.#database.name,
      size: this.#bytes,
      inPlace: true,
      data: () => this.content(),
      slices: (find) => this.#slices(find),
    };
  }

  async *content(): AsyncGenerator<Uint8Array> {
    for await (const { chunks } of this.#slices(() => undefined)) yield* chunks as Uint8Array[];
  }

  /** Saves the list for the next backup. @param manifest the manifest of a snapshot that was made from this copy */
  async noteStored(manifest: Manifest): Promise<void> {
    const { name, chunkList } = this.#database;
    const item = manifest.items.get(name);
    const list = this.#list.slice();
    let row = 0;
    for (const { hash } of item ? chunksOf(manifest, item) : []) {
      if (row % SLICE_CHUNKS === 0) await this.#files.yieldToEventLoop();
      hashIn(list, row++).set(hash);
    }
    try {
      this.#files.remove(chunkList);
      await this.#files.write(chunkList, 0, streamOf([list]));
    } catch {
      // Without the list, the next backup just copies more chunks.
    }
  }

  async *#changes(): AsyncGenerator<Uint8Array> {
    const buffer = new Uint8Array(SLICE_CHUNKS * CHUNK_BYTES);
    for (let first = 0; first < this.#isCopied.length; first += SLICE_CHUNKS) {
      await this.#files.yieldToEventLoop();
      throwIfAborted(this.#signal);
      const offset = first * CHUNK_BYTES;
      const slice = this.#read(this.#database.path, offset, buffer.subarray(0, this.#bytes - offset));
      const changed = piecesOfSize(slice, CHUNK_BYTES).filter((chunk, at) =>
        this.#noteChange(first + at, chunk),
      );
      if (changed.length === 0) continue;
      requireRoomForCopy(this.#files, parentOf(this.#database.copy), buffer.length);
      yield concatBytes(...changed);
    }
  }

  /**
   * @returns whether the chunk must be copied. The first always is, because its header shows if the file is
   *   encrypted.
   */
  #noteChange(row: number, chunk: Uint8Array): boolean {
    const digest = this.#files.sha256(chunk);
    if (row > 0 && equalBytes(digest, digestIn(this.#list, row))) return false;
    digestIn(this.#list, row).set(digest);
    this.#isCopied[row] = 1;
    return true;
  }

  async *#slices(find: FindChunk): AsyncGenerator<Slice> {
    const copied = this.#copiedChunks();
    try {
      for (let first = 0; first < this.#isCopied.length; first += SLICE_CHUNKS) {
        await this.#files.yieldToEventLoop();
        const end = Math.min(first + SLICE_CHUNKS, this.#isCopied.length);
        const chunks: (Uint8Array | Chunk)[] = [];
        for (let row = first; row < end; row += 1)
          chunks.push(
            this.#isCopied[row]
              ? this.#checked(row, (await copied.next()).value)
              : (find(hashIn(this.#list, row)) ?? this.#readAgain(row)),
          );
        yield { chunks, bytes: Math.min(end * CHUNK_BYTES, this.#bytes) - first * CHUNK_BYTES };
      }
    } finally {
      await copied.return(undefined);
    }
  }

  /**
   * Reads the copy's file. A slice may need the chunks of two reads, so two buffers take turns. A new one for each read
   * would cost more than the read.
   */
  async *#copiedChunks(): AsyncGenerator<Uint8Array, undefined> {
    const newBuffer = (): Uint8Array => new Uint8Array(SLICE_CHUNKS * CHUNK_BYTES);
    let [current, other] = [newBuffer(), newBuffer()];
    for await (const read of splitInto(newBuffer(), this.#files.read(this.#database.copy), this.#signal)) {
      current.set(read);
      yield* piecesOfSize(current.subarray(0, read.length), CHUNK_BYTES);
      [current, other] = [other, current];
    }
  }

  #checked(row: number, chunk: Uint8Array | undefined): Uint8Array {
    return chunk?.length === this.#lengthOf(row)
      ? chunk
      : fail('device-storage', `${this.#database.copy} ends early`);
  }

  #lengthOf(row: number): number {
    return Math.min(CHUNK_BYTES, this.#bytes - row * CHUNK_BYTES);
  }

  /** Reads an unchanged chunk from the database, because the storage lacks it, or its pack is being compacted. */
  #readAgain(row: number): Uint8Array {
    const buffer = new Uint8Array(this.#lengthOf(row));
    const chunk = this.#read(this.#database.path, row * CHUNK_BYTES, buffer);
    if (!equalBytes(this.#files.sha256(chunk), digestIn(this.#list, row))) throw new ChunkIsGone();
    return chunk;
  }
}
