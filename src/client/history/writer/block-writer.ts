/**
 * Joins new chunks into blocks, compresses those, and passes them to the packer. The backup keeps reading while blocks
 * are compressed, so that a platform can use several cores.
 */
import { concatBytes } from '#protocol/base';
import { inBackground } from '../concurrency.ts';
import { BLOCK_CHUNKS_MAX, type Chunk, ChunkIndex } from '../format/chunk-table.ts';
import { SMALL_CHUNK_BYTES } from '../format/manifest.ts';
import type { Block } from '../format/pack.ts';
import { free } from '../memory.ts';
import type { Primitives } from '../primitives.ts';
import type { Item } from '../types.ts';
import { compressIfSmaller, looksRandom } from './compress.ts';
import type { Packer } from './packer.ts';

type Options = Pick<Item, 'inPlace' | 'compress'>;

/** How far the backup reads ahead of the packer. */
const QUEUE_MAX = { bytes: 3 << 20, blocks: 512 };

/** A chunk that the storage lacks. */
export interface NewChunk {
  readonly hash: Uint8Array;
  readonly content: Uint8Array;
}

interface Queued {
  /** It is a promise until compression has finished. */
  block: Block | Promise<Block>;
  readonly inPlace: boolean;
  /** The size of its content. */
  readonly bytes: number;
  /** Whether the block's bytes may be freed. If not, they are the caller's buffer. */
  readonly isCopy: boolean;
}

const keyOf = (hash: Uint8Array): string => String.fromCharCode.apply(undefined, hash as unknown as number[]);

export class BlockWriter {
  readonly #compressors: Pick<Primitives, 'deflate' | 'compressZstd'>;
  readonly #chunksMax: number;
  readonly #packer: Packer;
  readonly #packed = new ChunkIndex();
  /** The blocks are packed in this order, so that a restore downloads adjacent ranges. */
  readonly #queue: Queued[] = [];
  readonly #queuedHashes = new Set<string>();
  #queuedBytes = 0;

  constructor(primitives: Primitives, usesBlockFormat: boolean, packer: Packer) {
    this.#compressors = usesBlockFormat ? primitives : { deflate: primitives.deflate };
    this.#chunksMax = usesBlockFormat ? BLOCK_CHUNKS_MAX : 1;
    this.#packer = packer;
  }

  /** Finds a chunk that has reached its pack. */
  find(hash: Uint8Array): Chunk | undefined {
    return this.#packed.find(hash);
  }

  /**
   * Stores chunks, now or later. The caller may then reuse their buffers.
   * @param chunks must be of one item. (Attack: the size of a block that mixes items shows whether a file that a
   *   stranger has sent resembles another.)
   */
  async add(chunks: readonly NewChunk[], options: Options): Promise<void> {
    const unique = chunks.filter(({ hash }) => this.#claim(hash));
    for (const group of this.#groupsOf(unique)) this.#enqueue(group, options);
    while (this.#isNextDue()) await this.#packNext();
  }

  async flush(): Promise<void> {
    while (this.#queue.length > 0) await this.#packNext();
  }

  /** @returns false if an identical chunk is queued */
  #claim(hash: Uint8Array): boolean {
    const { size } = this.#queuedHashes;
    return this.#queuedHashes.add(keyOf(hash)).size > size;
  }

  /** Only the whole chunks of a database share a block, so that a reader knows the size of its content. */
  *#groupsOf(chunks: readonly NewChunk[]): Generator<NewChunk[]> {
    const whole = chunks.filter(({ content }) => content.length === SMALL_CHUNK_BYTES);
    for (let at = 0; at < whole.length; at += this.#chunksMax) yield whole.slice(at, at + this.#chunksMax);
    for (const chunk of chunks) if (chunk.content.length !== SMALL_CHUNK_BYTES) yield [chunk];
  }

  /** Begins to compress a block if it may shrink. A block that must wait is copied. */
  #enqueue(chunks: readonly NewChunk[], { inPlace = false, compress = true }: Options): void {
    const contents = chunks.map(({ content }) => content);
    const isJoined = contents.length > 1;
    const content = isJoined ? concatBytes(...contents) : (contents[0] as Uint8Array);
    const mayShrink = compress && !looksRandom(content);
    const mustCopy = !isJoined && (mayShrink || this.#queue.length > 0);
    const bytes = mustCopy ? new Uint8Array(content) : content;
    const plain = { hashes: chunks.map(({ hash }) => hash), bytes, isZstd: false };
    const queued: Queued = { block: plain, inPlace, bytes: bytes.length, isCopy: isJoined || mustCopy };
    if (mayShrink)
      queued.block = inBackground(
        compressIfSmaller(this.#compressors, plain).then((block) => {
          if (block !== plain) free(bytes);
          queued.block = block;
          return block;
        }),
      );
    this.#queue.push(queued);
    this.#queuedBytes += queued.bytes;
  }

  #isNextDue(): boolean {
    const [next] = this.#queue;
    const isFull = this.#queuedBytes > QUEUE_MAX.bytes || this.#queue.length > QUEUE_MAX.blocks;
    return next !== undefined && (isFull || !(next.block instanceof Promise));
  }

  async #packNext(): Promise<void> {
    const next = this.#queue.shift() as Queued;
    this.#queuedBytes -= next.bytes;
    const block = await next.block;
    for (const chunk of await this.#packer.add(block, next.inPlace ? 'pages' : 'files')) {
      this.#packed.add(chunk);
      this.#queuedHashes.delete(keyOf(chunk.hash));
    }
    if (next.isCopy) free(block.bytes);
  }
}
