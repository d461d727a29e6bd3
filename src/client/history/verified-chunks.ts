/**
 * Remembers what a check has found intact. That includes the other chunks of each downloaded block: earlier snapshots
 * need those, and each of them would otherwise download the block again.
 */
import { blockIdOf, type Chunk, ChunkIndex } from './format/chunk-table.ts';
import type { Epoch, Keyring } from './format/epoch.ts';
import type { ItemChunk } from './format/manifest.ts';
import type { IntactChunk } from './read-chunks.ts';
import type { Session } from './session.ts';

/** How many blocks stay in memory. Their next chunks mostly follow soon, and then need no second hash. */
const OPEN_BLOCKS_MAX = 16;

export const placeOf = (chunk: Chunk): string => `${blockIdOf(chunk)} ${chunk.position}`;

interface OpenBlock {
  readonly first: IntactChunk;
  readonly verifiedPositions: Set<number>;
}

export class VerifiedChunks {
  readonly #session: Session;
  readonly #keys: Keyring;
  readonly #index = new ChunkIndex();
  /** The plaintext size of each row of `#index`. Another manifest may claim another size for the same chunk. */
  readonly #plainBytes: number[] = [];
  readonly #openBlocks = new Map<string, OpenBlock>();
  readonly #finishedBlocks = new Set<string>();

  constructor(session: Session, keys: Keyring) {
    this.#session = session;
    this.#keys = keys;
  }

  /** Tells whether a chunk with this hash is intact at this place. */
  has(chunk: Chunk): boolean {
    const known = this.#index.find(chunk.hash);
    return known !== undefined && placeOf(known) === placeOf(chunk);
  }

  hasWithSize(chunk: ItemChunk): boolean {
    return this.#plainBytes[this.#index.rowOf(chunk.hash)] === chunk.plainBytes && this.has(chunk);
  }

  /** @param read must have been checked against its hash */
  async add(read: IntactChunk): Promise<void> {
    const { chunk } = read;
    this.#addRow(chunk);
    if (chunk.count === 1) return;
    const id = blockIdOf(chunk);
    if (this.#finishedBlocks.has(id)) return;
    if (!this.#openBlocks.has(id)) {
      if (this.#openBlocks.size === OPEN_BLOCKS_MAX) await this.finishBlocks();
      this.#openBlocks.set(id, { first: read, verifiedPositions: new Set() });
    }
    this.#openBlocks.get(id)?.verifiedPositions.add(chunk.position);
  }

  /** Hashes the remaining chunks of the blocks in memory, and drops those blocks. */
  async finishBlocks(): Promise<void> {
    for (const [id, block] of this.#openBlocks) {
      await this.#addRest(block);
      this.#finishedBlocks.add(id);
    }
    this.#openBlocks.clear();
  }

  async #addRest({ first: { chunk, blockContent }, verifiedPositions }: OpenBlock): Promise<void> {
    const { pack, count, plainBytes } = chunk;
    const epoch = this.#keys.epochOf(pack) as Epoch;
    for (let position = 0; position < count; position += 1) {
      if (verifiedPositions.has(position)) continue;
      const content = blockContent.subarray(position * plainBytes, (position + 1) * plainBytes);
      const hash = await this.#session.hash(epoch, content);
      if (this.#index.rowOf(hash) < 0) this.#addRow({ ...chunk, hash, position });
    }
  }

  #addRow(chunk: ItemChunk): void {
    this.#index.add(chunk);
    this.#plainBytes.push(chunk.plainBytes);
  }
}
