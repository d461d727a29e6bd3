/** Turns items into the rows of a manifest. It reuses the earlier copy of an unchanged item, and reads the others. */
import { HoldfastError } from '#protocol/base';
import type { Chunk } from '../format/chunk-table.ts';
import type { Keyring } from '../format/epoch.ts';
import {
  chunksOf,
  type ItemChunk,
  LARGE_CHUNK_BYTES,
  type Manifest,
  type StoredItem,
} from '../format/manifest.ts';
import { free } from '../memory.ts';
import { readChunks } from '../read-chunks.ts';
import type { Session } from '../session.ts';
import type { Item, SkippedItem } from '../types.ts';
import { ChunkWriter } from './chunk-writer.ts';
import { type Fingerprint, fingerprintOf, KEEPS_CHANGING, slicesOf, Unreadable } from './items.ts';
import type { Packer } from './packer.ts';
import type { Reusable } from './reuse.ts';

const READINGS_MAX = 3;

/** An item, and a copy of it in an earlier manifest. */
interface Copy {
  readonly item: Item;
  readonly base: Manifest;
  readonly stored: StoredItem;
}

export class ManifestBuilder {
  readonly #session: Session;
  readonly #keys: Keyring;
  readonly #reusable: Reusable;
  readonly #chunks: ChunkWriter;
  readonly #items = new Map<string, StoredItem>();
  /**
   * The new hashes of the chunks that were moved to a new pack, by their old hash. The value is undefined for a chunk
   * that could not be read.
   */
  readonly #moved = new Map<string, Uint8Array | undefined>();
  readonly #buffer = new Uint8Array(LARGE_CHUNK_BYTES);
  readonly skipped: SkippedItem[] = [];

  constructor(session: Session, keys: Keyring, reusable: Reusable, packer: Packer) {
    this.#session = session;
    this.#keys = keys;
    this.#reusable = reusable;
    this.#chunks = new ChunkWriter(session, keys, reusable, packer);
  }

  /** The packs that the rows name so far. */
  get packs(): readonly string[] {
    return this.#chunks.rows.packs;
  }

  /** Returns the manifest of the items so far, once all their chunks are in packs. */
  async manifest(): Promise<Manifest> {
    await this.#chunks.flush();
    return { items: this.#items, chunks: this.#chunks.rows };
  }

  /**
   * Copies the chunks of unchanged items out of packs that will be deleted. Doing it for all items at once
   * saves requests.
   */
  async compact(items: Iterable<Item>): Promise<void> {
    const copies: Copy[] = [];
    for (const item of items) {
      const [copy] = this.#copiesOfVersion(item);
      if (copy && [...chunksOf(copy.base, copy.stored)].some(({ hash }) => !this.#chunks.find(hash)))
        copies.push(copy);
    }
    await this.#move(copies);
  }

  /**
   * Adds an item to the manifest. It reuses an unchanged copy if there is one, and otherwise reads the item.
   * @returns the item as it is stored, if it had to be read
   */
  async add(item: Item, skipsUnreadable: boolean): Promise<StoredItem | undefined> {
    const { name } = item;
    const fingerprint = await fingerprintOf(item);
    if (await this.#carryOver(this.#unchangedCopies(item, fingerprint))) {
      if (fingerprint instanceof Unreadable)
        this.skipped.push({ name, why: fingerprint.message, kept: true });
      return undefined;
    }
    const firstRow = this.#chunks.rowCount;
    try {
      this.#items.set(name, await this.#read(item, fingerprint));
      return this.#items.get(name);
    } catch (error) {
      if (!(error instanceof Unreadable)) throw error;
      if (!skipsUnreadable) throw error.reason;
      await this.#chunks.truncate(firstRow);
      const kept = await this.#carryOver(copiesIn(this.#reusable.descent.lastCopies, item));
      this.skipped.push({ name, why: error.message, kept });
      return undefined;
    }
  }

  /**
   * Adds an item of an earlier snapshot, under this name.
   * @returns false if it is damaged
   */
  addCopy(name: string, base: Manifest, stored: StoredItem): Promise<boolean> {
    // Do not compress: the app may have forbidden compression for this item.
    const item = { name, data: new Uint8Array(), inPlace: stored.inPlace, compress: false };
    return this.#carryOver([{ item, base, stored: { ...stored, name } }]);
  }

  #unchangedCopies(item: Item, fingerprint: Fingerprint): Copy[] {
    const copies = this.#copiesOfVersion(item);
    if (typeof fingerprint === 'string')
      return copies.filter(({ stored }) => stored.fingerprint === fingerprint);
    if (fingerprint === undefined || copies.length === 0) return copies;
    // The fingerprint is unreadable, so prefer the device's last copy. Copies of one version can differ, and
    // only the fingerprint would tell which one the device has.
    const lastCopies = copiesIn(this.#reusable.descent.lastCopies, item);
    return [...lastCopies.filter(({ stored }) => stored.version === item.version), ...copies];
  }

  #copiesOfVersion(item: Item): Copy[] {
    if (item.version === undefined) return [];
    return copiesIn(this.#reusable.versions, item).filter(({ stored }) => stored.version === item.version);
  }

  /**
   * Adds the first intact copy to the manifest.
   * @returns false if there is none
   */
  async #carryOver(copies: readonly Copy[]): Promise<boolean> {
    for (const copy of copies) {
      const chunks = this.#locate(copy) ?? (await this.#move([copy]).then(() => this.#locate(copy)));
      if (chunks === undefined) continue;
      const { modifiedMs = copy.stored.modifiedMs } = copy.item;
      this.#items.set(copy.item.name, { ...copy.stored, modifiedMs, firstRow: this.#chunks.rowCount });
      await this.#chunks.addRows(chunks, copy.item);
      return true;
    }
    return false;
  }

  #locate({ base, stored }: Copy): Chunk[] | undefined {
    const chunks: Chunk[] = [];
    for (const { hash } of chunksOf(base, stored)) {
      const chunk = this.#chunks.find(hash) ?? this.#findMoved(hash);
      if (chunk === undefined) return undefined;
      chunks.push(chunk);
    }
    return chunks;
  }

  #findMoved(oldHash: Uint8Array): Chunk | undefined {
    const hash = this.#moved.get(String(oldHash));
    return hash && this.#chunks.find(hash);
  }

  /**
   * Copies chunks to a new pack. It downloads them, because a device that restores photos on demand may not
   * have them.
   */
  async #move(copies: readonly Copy[]): Promise<void> {
    const wanted = new Map<ItemChunk, Item>();
    for (const { item, base, stored } of copies)
      for (const chunk of chunksOf(base, stored))
        if (!this.#chunks.find(chunk.hash) && !this.#moved.has(String(chunk.hash))) wanted.set(chunk, item);
    for await (const { chunk, content } of readChunks(this.#session, this.#keys, wanted.keys(), {
      hashesAll: true,
    })) {
      const { inPlace = false, compress = true } = wanted.get(chunk) as Item;
      const moved = content && (await this.#chunks.store(content, { inPlace, compress }));
      // Copy the hash. In Node it lies in the buffer pool, and would keep the chunks beside it in memory.
      this.#moved.set(String(chunk.hash), moved && new Uint8Array(moved));
      if (content !== undefined) free(content);
    }
    await this.#chunks.flush();
  }

  /**
   * Reads an item, and repeats until its fingerprint is the same before and after the read.
   * @throws `Unreadable`
   */
  async #read(item: Item, before: Fingerprint, readings = 1): Promise<StoredItem> {
    const { name, version } = item;
    const inPlace = Boolean(item.inPlace);
    const firstRow = this.#chunks.rowCount;
    let bytes = 0;
    const known = item.slices?.((hash) => this.#chunks.find(hash));
    for await (const slice of known ?? slicesOf(item, this.#buffer, this.#session.signal)) {
      await this.#chunks.addRows(slice.chunks, item);
      bytes += slice.bytes;
      this.#session.advance('bytes', slice.bytes);
    }
    const after = await fingerprintOf(item);
    const fingerprint = typeof after === 'string' ? after : undefined;
    if (fingerprint === (typeof before === 'string' ? before : undefined))
      return {
        name,
        version,
        inPlace,
        bytes,
        firstRow,
        fingerprint: version && fingerprint,
        modifiedMs: item.modifiedMs,
      };
    if (readings === READINGS_MAX)
      throw new Unreadable(
        new HoldfastError('path', `${JSON.stringify(name)} ${KEEPS_CHANGING}`, {
          item: name,
        }),
      );
    await this.#chunks.truncate(firstRow);
    return this.#read(item, after, readings + 1);
  }
}

function copiesIn(bases: readonly Manifest[], item: Item): Copy[] {
  const copies: Copy[] = [];
  for (const base of bases) {
    const stored = base.items.get(item.name);
    if (stored !== undefined) copies.push({ item, base, stored });
  }
  return copies;
}
