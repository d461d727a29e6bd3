/** Finds chunks in the storage, stores those that it lacks, and adds their rows to the manifest. */
import { type Chunk, ChunkTable, type Slice } from '../format/chunk-table.ts';
import type { Keyring } from '../format/epoch.ts';
import { withinLimit } from '../format/manifest.ts';
import type { Session } from '../session.ts';
import type { Item } from '../types.ts';
import { BlockWriter, type NewChunk } from './block-writer.ts';
import { NO_ROOM, Unreadable } from './items.ts';
import type { Packer } from './packer.ts';
import type { Reusable } from './reuse.ts';

type Options = Pick<Item, 'inPlace' | 'compress' | 'onlyIfStored'>;

/** How many rows may wait for a chunk that has not reached its pack. */
const WAITING_ROWS_MAX = 2048;

export class ChunkWriter {
  /** The manifest's rows. It is complete only after `flush`. */
  readonly rows = new ChunkTable();
  readonly #session: Session;
  readonly #keys: Keyring;
  readonly #reusable: Reusable;
  readonly #blocks: BlockWriter;
  /** The next rows. A new chunk is given by its hash. */
  readonly #waiting: (Chunk | Uint8Array)[] = [];

  constructor(session: Session, keys: Keyring, reusable: Reusable, packer: Packer) {
    this.#session = session;
    this.#keys = keys;
    this.#reusable = reusable;
    this.#blocks = new BlockWriter(session.setup.primitives, reusable.usesBlockFormat, packer);
  }

  /** The number of rows, including those that are still waiting. */
  get rowCount(): number {
    return this.rows.length + this.#waiting.length;
  }

  find(hash: Uint8Array): Chunk | undefined {
    return this.#reusable.find(hash) ?? this.#blocks.find(hash);
  }

  /**
   * Adds a row for each of these chunks of one item. The caller may then reuse their buffers.
   * @throws `Unreadable` for a new chunk, if `onlyIfStored`
   */
  async addRows(contents: Slice['chunks'], options: Options): Promise<void> {
    withinLimit('chunks', this.rowCount + contents.length);
    // Hash all at once, for a platform that does so on other threads.
    const found = await Promise.all(contents.map((chunk) => ('pack' in chunk ? chunk : this.#lookUp(chunk))));
    const lacking = found.filter((chunk) => 'content' in chunk);
    if (lacking.length > 0 && options.onlyIfStored) throw new Unreadable(NO_ROOM);
    for (const chunk of found) this.#waiting.push('content' in chunk ? chunk.hash : chunk);
    await this.#blocks.add(lacking, options);
    this.#addPackedRows();
    if (this.#waiting.length > WAITING_ROWS_MAX) await this.flush();
  }

  /**
   * Stores a chunk without adding a row.
   * @returns the hash by which `find` knows it after `flush`
   */
  async store(content: Uint8Array, options: Options): Promise<Uint8Array> {
    const found = await this.#lookUp(content);
    if ('content' in found) await this.#blocks.add([found], options);
    return found.hash;
  }

  async flush(): Promise<void> {
    await this.#blocks.flush();
    this.#addPackedRows();
  }

  /** Removes all rows from this one on. */
  async truncate(row: number): Promise<void> {
    await this.flush();
    this.rows.truncate(row);
  }

  async #lookUp(content: Uint8Array): Promise<Chunk | NewChunk> {
    const hash = await this.#session.hash(this.#keys.current, content);
    let found = this.find(hash);
    for (const epoch of this.#reusable.earlier) found ??= this.find(await this.#session.hash(epoch, content));
    return found ?? { hash, content };
  }

  /** Adds the waiting rows, up to the first whose chunk is not in a pack yet. */
  #addPackedRows(): void {
    let added = 0;
    for (const row of this.#waiting) {
      const chunk = 'pack' in row ? row : this.#blocks.find(row);
      if (chunk === undefined) break;
      this.rows.add(chunk);
      added += 1;
    }
    this.#waiting.splice(0, added);
  }
}
