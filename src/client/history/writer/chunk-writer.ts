/**
 * Finds chunks in the storage, passes those that it lacks to the packer, and adds their rows to the manifest. The
 * backup keeps reading while chunks are compressed, so that a platform can use several cores.
 */
import { inBackground } from '../concurrency.ts';
import { type Block, type Chunk, ChunkIndex, ChunkTable } from '../format/chunk-table.ts';
import type { Keyring } from '../format/epoch.ts';
import { withinLimit } from '../format/manifest.ts';
import { free } from '../memory.ts';
import type { Session } from '../session.ts';
import type { Item } from '../types.ts';
import { compressIfSmaller, looksRandom } from './compress.ts';
import { NO_ROOM, Unreadable } from './items.ts';
import type { Packer } from './packer.ts';
import type { Reusable } from './reuse.ts';

type Options = Pick<Item, 'inPlace' | 'compress' | 'onlyIfStored'>;

/** How far the backup reads ahead of the packer. */
const WAITING_MAX = { bytes: 2 << 20, rows: 512 };

/** A chunk that the storage lacks. */
interface NewChunk {
  readonly hash: Uint8Array;
  readonly inPlace: boolean;
  /** The size of its content. */
  readonly bytes: number;
  /** The bytes to store in the pack. It is a promise until compression has finished. */
  stored: Uint8Array | Promise<Uint8Array>;
  /** Whether `stored` may be freed. If not, it is the caller's buffer. */
  readonly isCopy: boolean;
}

const isReady = (chunk: Chunk | NewChunk): boolean => 'pack' in chunk || !(chunk.stored instanceof Promise);

export class ChunkWriter {
  /** The manifest's rows. It is complete only after `flush`. */
  readonly rows = new ChunkTable();
  readonly #session: Session;
  readonly #keys: Keyring;
  readonly #reusable: Reusable;
  readonly #packer: Packer;
  readonly #added = new ChunkIndex();
  /** The next rows. They are packed in order, so that a restore downloads adjacent ranges. */
  readonly #waiting: (Chunk | NewChunk)[] = [];
  #waitingBytes = 0;

  constructor(session: Session, keys: Keyring, reusable: Reusable, packer: Packer) {
    this.#session = session;
    this.#keys = keys;
    this.#reusable = reusable;
    this.#packer = packer;
  }

  /** The number of rows, including those that are still queued. */
  get rowCount(): number {
    return this.rows.length + this.#waiting.length;
  }

  find(hash: Uint8Array): Chunk | undefined {
    return this.#reusable.find(hash) ?? this.#added.find(hash);
  }

  /**
   * Adds a row for each chunk. The caller may then reuse their buffers.
   * @throws `Unreadable` for a new chunk, if `onlyIfStored`
   */
  async addRows(contents: Block['chunks'], options: Options): Promise<void> {
    // Hash all at once, for a platform that does so on other threads.
    const lookups = contents.map((content) => ('pack' in content ? content : this.#lookUp(content)));
    for (const [at, found] of (await Promise.all(lookups)).entries()) {
      const chunk = 'pack' in found ? found : this.#prepare(found, contents[at] as Uint8Array, options);
      this.#waiting.push(chunk);
      this.#waitingBytes += 'pack' in chunk ? 0 : chunk.bytes;
      withinLimit('chunks', this.rowCount);
      while (this.#isNextDue()) await this.#addNext();
    }
  }

  /** Stores a chunk without adding a row. */
  async store(content: Uint8Array, options: Options): Promise<Chunk> {
    const found = await this.#lookUp(content);
    return 'pack' in found ? found : this.#pack(this.#prepare(found, content, options));
  }

  async flush(): Promise<void> {
    while (this.#waiting.length > 0) await this.#addNext();
  }

  /** Removes all rows from this one on. */
  async truncate(row: number): Promise<void> {
    await this.flush();
    this.rows.truncate(row);
  }

  /** @returns the stored chunk with this content, or else its hash */
  async #lookUp(content: Uint8Array): Promise<Chunk | Uint8Array> {
    const hash = await this.#session.hash(this.#keys.current, content);
    let found = this.find(hash);
    for (const epoch of this.#reusable.earlier) found ??= this.find(await this.#session.hash(epoch, content));
    return found ?? hash;
  }

  /** Begins to compress a chunk if it may shrink. A chunk that must wait is copied. */
  #prepare(hash: Uint8Array, content: Uint8Array, options: Options): NewChunk {
    const { inPlace = false, compress = true, onlyIfStored } = options;
    if (onlyIfStored) throw new Unreadable(NO_ROOM);
    const mayShrink = compress && !looksRandom(content);
    const isCopy = mayShrink || this.#waiting.length > 0;
    const kept = isCopy ? new Uint8Array(content) : content;
    const chunk: NewChunk = { hash, inPlace, bytes: content.length, stored: kept, isCopy };
    if (mayShrink)
      chunk.stored = inBackground(
        compressIfSmaller(this.#session.setup.primitives, kept).then((stored) => {
          if (stored !== kept) free(kept);
          chunk.stored = stored;
          return stored;
        }),
      );
    return chunk;
  }

  #isNextDue(): boolean {
    const [next] = this.#waiting;
    const isFull = this.#waitingBytes > WAITING_MAX.bytes || this.#waiting.length > WAITING_MAX.rows;
    return next !== undefined && (isFull || isReady(next));
  }

  async #addNext(): Promise<void> {
    const next = this.#waiting.shift() as Chunk | NewChunk;
    this.#waitingBytes -= 'pack' in next ? 0 : next.bytes;
    this.rows.add('pack' in next ? next : await this.#pack(next));
  }

  async #pack({ hash, inPlace, stored, isCopy }: NewChunk): Promise<Chunk> {
    const bytes = await stored;
    // Look up the hash again, because an identical chunk may have been queued before this one.
    let chunk = this.#added.find(hash);
    if (chunk === undefined) {
      chunk = await this.#packer.add(hash, bytes, inPlace ? 'pages' : 'files');
      this.#added.add(chunk);
    }
    if (isCopy) free(bytes);
    return chunk;
  }
}
