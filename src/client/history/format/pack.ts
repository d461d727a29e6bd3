/**
 * Builds and reads packs. A pack has encrypted blocks, the padded index of their chunks, and the offset of that index
 * (docs/spec/history.md).
 */
import { assert, concatBytes } from '#protocol/base';
import { u32 } from '#protocol/fields';
import { free } from '../memory.ts';
import { TAG_BYTES } from '../primitives.ts';
import { type Chunk, ChunkTable, ROW_BYTES, viewOf } from './chunk-table.ts';
import { type ObjectCipher, paddedSize } from './cipher.ts';

/** The largest pack. Four large chunks and their index fit, and this size needs no further padding. */
export const PACK_BYTES = (4 << 20) + (128 << 10);
export const PACK_PADDING_STEP = 64 << 10;
const COUNT_BYTES = 4;
const TRAILER_BYTES = 4 + TAG_BYTES;

const overheadOf = (chunks: number): number => COUNT_BYTES + chunks * ROW_BYTES + TAG_BYTES + TRAILER_BYTES;

/** A block before its encryption. */
export interface Block {
  /** The hashes of its chunks. */
  readonly hashes: readonly Uint8Array[];
  /** Their content, which may be compressed. */
  readonly bytes: Uint8Array;
  readonly isZstd: boolean;
}

export class PackBuilder {
  readonly id: string;
  readonly #cipher: ObjectCipher;
  readonly #buffer: Uint8Array;
  readonly #chunks = new ChunkTable();
  #length = 0;

  /** @param buffer must be `PACK_BYTES` long */
  constructor(id: string, cipher: ObjectCipher, buffer: Uint8Array) {
    this.id = id;
    this.#cipher = cipher;
    this.#buffer = buffer;
  }

  hasRoomFor({ hashes, bytes }: Block, bytesMax: number): boolean {
    const overhead = overheadOf(this.#chunks.length + hashes.length);
    return this.#length + bytes.length + TAG_BYTES + overhead <= Math.min(bytesMax, PACK_BYTES);
  }

  /** @returns the block's chunks */
  async add({ hashes, bytes, isZstd }: Block): Promise<Chunk[]> {
    const offset = this.#length;
    const length = bytes.length + TAG_BYTES;
    await this.#append(bytes);
    return hashes.map((hash, position) => {
      const chunk = { hash, pack: this.id, offset, length, count: hashes.length, position, isZstd };
      this.#chunks.add(chunk);
      return chunk;
    });
  }

  /** Re-encrypts all blocks into another, empty pack, at the same offsets. */
  async copyTo(other: PackBuilder): Promise<PackBuilder> {
    for (let row = 0; row < this.#chunks.length;) {
      const { offset, length, count, isZstd } = this.#chunks.placeOf(row);
      const hashes = Array.from({ length: count }, (_, position) => this.#chunks.get(row + position).hash);
      const bytes = await this.#cipher.open(offset, this.#buffer.subarray(offset, offset + length));
      assert(bytes !== undefined, 'a pack in memory opens');
      await other.add({ hashes, bytes, isZstd });
      free(bytes);
      row += count;
    }
    return other;
  }

  /**
   * Appends the index and the trailer.
   * @returns the part of the buffer to store
   */
  async finish(): Promise<Uint8Array> {
    const indexAt = this.#length;
    const size = paddedSize(indexAt + overheadOf(this.#chunks.length), PACK_PADDING_STEP);
    const index = this.#buffer.subarray(indexAt, size - TRAILER_BYTES - TAG_BYTES).fill(0);
    index.set(concatBytes(u32.write(this.#chunks.length), ...this.#chunks.encode()));
    await this.#append(index);
    await this.#append(u32.write(indexAt));
    return this.#buffer.subarray(0, size);
  }

  async #append(plain: Uint8Array): Promise<void> {
    const sealed = await this.#cipher.seal(this.#length, plain);
    this.#buffer.set(sealed, this.#length);
    this.#length += sealed.length;
    free(sealed);
  }
}

/**
 * Reads the trailer of a pack of this size, which says where its blocks end and its index begins.
 * @param readFrom gives the pack from an offset to its end
 * @returns undefined if the trailer is damaged
 */
export async function readEndOfBlocks(
  bytes: number,
  cipher: ObjectCipher,
  readFrom: (offset: number) => Promise<Uint8Array>,
): Promise<number | undefined> {
  const trailerAt = bytes - TRAILER_BYTES;
  if (trailerAt < 0 || bytes > PACK_BYTES) return undefined;
  const trailer = await cipher.open(trailerAt, await readFrom(trailerAt));
  const indexAt = trailer?.length === 4 ? viewOf(trailer).getUint32(0) : trailerAt;
  return indexAt < trailerAt ? indexAt : undefined;
}

/**
 * Reads and decrypts a pack's index.
 * @param readFrom gives the pack from an offset to its end
 * @returns undefined if the index is damaged
 */
export async function readPackIndex(
  { id, bytes }: { readonly id: string; readonly bytes: number },
  cipher: ObjectCipher,
  readFrom: (offset: number) => Promise<Uint8Array>,
): Promise<ChunkTable | undefined> {
  const trailerAt = bytes - TRAILER_BYTES;
  const indexAt = await readEndOfBlocks(bytes, cipher, readFrom);
  if (indexAt === undefined) return undefined;
  const index = await cipher.open(indexAt, (await readFrom(indexAt)).subarray(0, trailerAt - indexAt));
  if (index === undefined || index.length < COUNT_BYTES) return undefined;
  const end = COUNT_BYTES + viewOf(index).getUint32(0) * ROW_BYTES;
  return end > index.length ? undefined : ChunkTable.over(index.subarray(COUNT_BYTES, end), [id]);
}
