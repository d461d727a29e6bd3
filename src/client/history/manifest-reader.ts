/** Provides `ManifestReader`, which reads manifests of format 1 or 2 during one history call. */
import { concatBytes, fail, HoldfastError } from '#protocol/base';
import type { Catalogue } from './catalogue.ts';
import { alwaysCached, CONTINUED_MANIFEST, MANIFEST, readDocument } from './documents.ts';
import { type Entry, markOf } from './entry.ts';
import type { ChunkTable } from './format/chunk-table.ts';
import {
  chunksOf,
  decodeManifest,
  decodeRows,
  type ItemChunk,
  type Manifest,
  rowsOf,
  type StoredItem,
} from './format/manifest.ts';
import { PACK_BYTES } from './format/pack.ts';
import { JoinedManifest, type Root } from './format/parts.ts';
import { type ReadChunk, readChunks } from './read-chunks.ts';
import { type Listing, type Session, unlessDamaged } from './session.ts';
import type { ByteRange } from './storage/storage.ts';

export interface FullManifest extends Manifest {
  /** In format 2 the manifest is itself stored in chunks. This table lists those chunks. */
  readonly parts?: ChunkTable;
}

/** The packs that a manifest names, each with the number of bytes that the manifest needs from it. */
export type Extents = Map<string, number>;

function extend(extents: Extents, pack: string, end: number): void {
  if (end > (extents.get(pack) ?? 0)) extents.set(pack, end);
}

function extentsOf(chunks: ChunkTable): Extents {
  const extents: Extents = new Map();
  for (let row = 0; row < chunks.length; row += 1) {
    const { pack, offset, length } = chunks.placeOf(row);
    extend(extents, pack, offset + length);
  }
  return extents;
}

export class ManifestReader {
  /** The packs in which a part of a manifest could not be read. */
  readonly damagedPacks = new Set<string>();
  readonly #session: Session;
  readonly #catalogue: Catalogue;
  readonly #mayUseCache: (id: string) => boolean;
  readonly #partExtents = new Map<string, Extents>();
  readonly #downloads = new Map<string, Promise<boolean>>();

  /** @param mayUseCache tells for each manifest and pack whether to use the cache */
  constructor(session: Session, catalogue: Catalogue, mayUseCache: (id: string) => boolean) {
    this.#session = session;
    this.#catalogue = catalogue;
    this.#mayUseCache = mayUseCache;
  }

  /**
   * Reads a snapshot's manifest. Throws `storage-unfaithful` if it is damaged.
   * @param partial leaves out the items of damaged parts
   */
  async read(entry: Entry, partial = false): Promise<FullManifest> {
    const root = await this.#rootOf(entry);
    if (!root.hasParts) return root;
    const joined = new JoinedManifest();
    await this.#readParts(root, [...root.items.values()], (part, content) =>
      joined.addPart(decodeManifest(content), part.version),
    ).catch((error) => (partial ? unlessDamaged(error) : Promise.reject(error)));
    return {
      items: joined.items,
      chunks: joined.chunks,
      emptyFolders: joined.emptyFolders,
      parts: root.chunks,
    };
  }

  /**
   * Returns the packs that a snapshot needs.
   * @throws `storage-unfaithful`
   */
  async extents(entry: Entry): Promise<Extents> {
    return this.#extentsBelow(await this.#rootOf(entry));
  }

  /**
   * Returns the packs that a listed manifest needs, even if it has no record.
   * @returns undefined if the manifest is gone
   * @throws `storage-unfaithful`
   */
  async extentsOfListed(listing: Listing, id: string): Promise<Extents | undefined> {
    const found = await this.#open(listing, id);
    return found && this.#extentsBelow(found.content);
  }

  #open(listing: Listing, id: string) {
    const { keys } = this.#catalogue;
    return readDocument(this.#session, keys, this.#kindOf(id), listing, id, this.#mayUseCache(id));
  }

  #kindOf(id: string) {
    const { entries, ancestry, isCached } = this.#catalogue;
    if (isCached(id)) return alwaysCached(MANIFEST);
    const hasMarks = markOf(entries.find((entry) => entry.id === id)) !== undefined;
    return hasMarks && !ancestry.heads.includes(id) ? CONTINUED_MANIFEST : MANIFEST;
  }

  async #rootOf({ id, status, record }: Entry): Promise<Root> {
    if (record === undefined) return fail('storage-unfaithful', `snapshots/${id} is ${status}`);
    const found = await this.#open(this.#catalogue.manifests, id);
    if (found?.digest === record.content.manifest) return found.content;
    await this.#session.setup.cache.evict('manifests', id);
    return fail(
      'storage-unfaithful',
      `manifests/${id} ${found === undefined ? 'is missing' : 'was replaced'}`,
    );
  }

  /**
   * Collects the packs that a root and its parts name. Snapshots share most of their parts, so each is read
   * once.
   */
  async #extentsBelow(root: Root): Promise<Extents> {
    const extents = extentsOf(root.chunks);
    if (!root.hasParts) return extents;
    const placeOf = (part: StoredItem): string =>
      Array.from(chunksOf(root, part), ({ pack, offset, hash }) => `${pack} ${offset} ${hash}`).join();
    const parts = [...root.items.values()];
    const unread = parts.filter((part) => !this.#partExtents.has(placeOf(part)));
    await this.#readParts(root, unread, (part, content) =>
      this.#partExtents.set(placeOf(part), extentsOf(decodeRows(content).chunks)),
    );
    for (const part of parts)
      for (const [pack, end] of this.#partExtents.get(placeOf(part)) ?? []) extend(extents, pack, end);
    return extents;
  }

  /**
   * Downloads manifest parts, and passes each to `take`.
   * @throws `storage-unfaithful`, after it has given all intact parts to `take`
   */
  async #readParts(
    root: Root,
    parts: readonly StoredItem[],
    take: (part: StoredItem, content: Uint8Array) => unknown,
  ): Promise<void> {
    const chunks = parts.flatMap((part) => [...chunksOf(root, part)]);
    const stream = this.#readChunks(chunks);
    let damage: string | undefined;
    for (const part of parts) {
      const pieces: Uint8Array[] = [];
      for (let row = 0; row < rowsOf(part); row += 1) {
        const read: ReadChunk = (await stream.next()).value;
        if (read.content === undefined) damage = read.why;
        else pieces.push(read.content);
      }
      try {
        if (pieces.length === rowsOf(part)) take(part, concatBytes(...pieces));
      } catch (error) {
        if (!(error instanceof HoldfastError)) throw error;
        damage = error.message;
      }
    }
    if (damage !== undefined)
      fail('storage-unfaithful', `a part of the manifest cannot be read: ${damage}`, { partial: true });
  }

  /**
   * Reads chunks, and retries from the storage if a cached copy fails. Only the storage's own bytes count as
   * damage.
   */
  async *#readChunks(chunks: readonly ItemChunk[]): AsyncGenerator<ReadChunk> {
    const session = this.#session;
    const { keys } = this.#catalogue;
    const get = (pack: string, range: ByteRange) => this.#get(pack, range);
    for await (let read of readChunks(session, keys, chunks.values(), { hashesAll: true, get })) {
      const { pack } = read.chunk;
      if (read.content === undefined) {
        await session.setup.cache.evict('packs', pack);
        read = (await readChunks(session, keys, [read.chunk].values(), { hashesAll: true }).next()).value;
      }
      if (read.content === undefined) this.damagedPacks.add(pack);
      yield read;
    }
  }

  async #get(pack: string, range: ByteRange): Promise<Uint8Array | undefined> {
    const { cache } = this.#session.setup;
    const cached = this.#mayUseCache(pack) ? await cache.get('packs', pack, range) : undefined;
    if (cached !== undefined) return cached;
    // Download the pack into the cache. Snapshots share their parts, so even a check fetches it only once.
    const fresh = (await this.#download(pack)) ? await cache.get('packs', pack, range) : undefined;
    return fresh ?? this.#session.get('packs', pack, range);
  }

  #download(pack: string): Promise<boolean> {
    const download = this.#downloads.get(pack) ?? this.#refresh(pack);
    this.#downloads.set(pack, download);
    return download;
  }

  /**
   * Downloads a pack into the cache.
   * @returns whether the cache now has the storage's copy of the pack
   */
  async #refresh(pack: string): Promise<boolean> {
    const length = Math.min(this.#catalogue.inventory.packs.get(pack) || PACK_BYTES, PACK_BYTES);
    const whole = await this.#session.get('packs', pack, { offset: 0, length });
    return whole !== undefined && this.#session.setup.cache.put('packs', pack, whole);
  }
}
