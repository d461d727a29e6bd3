/** Stores all chunks of a snapshot: those of its items, and those of its manifest's parts. */
import type { Catalogue } from '../catalogue.ts';
import { type Chunk, ChunkTable, needsBlockFormat } from '../format/chunk-table.ts';
import type { Keyring } from '../format/epoch.ts';
import { LARGE_CHUNK_BYTES, type Manifest, type StoredItem } from '../format/manifest.ts';
import { partsOf } from '../format/parts.ts';
import type { FoundVanished } from '../lineage/vanished.ts';
import type { Session } from '../session.ts';
import type { Item, SkippedItem } from '../types.ts';
import { carryVanished } from './carry-vanished.ts';
import type { Checkpoints } from './checkpoints.ts';
import { compressIfSmaller } from './compress.ts';
import { inOrderOf, isPending, sizesOf } from './items.ts';
import { BEYOND_LIMITS, beyondLimits } from './limits.ts';
import { ManifestBuilder } from './manifest-builder.ts';
import { Packer } from './packer.ts';
import type { BackupPolicy } from './policy.ts';
import type { Reusable } from './reuse.ts';
import { newPackId } from './sweep.ts';
import { Uploader } from './uploader.ts';

export interface Uploaded {
  readonly manifest: Manifest;
  /** Lists the manifest's parts. */
  readonly root: Manifest;
  readonly skipped: readonly SkippedItem[];
  readonly vanished: FoundVanished;
}

export class Upload {
  /** The packs of unfinished backups that this one does not need. It is known once all items were read. */
  unneeded: readonly string[] = [];
  readonly #session: Session;
  readonly #keys: Keyring;
  readonly #reusable: Reusable;
  readonly #uploader: Uploader;
  readonly #packer: Packer;
  readonly #builder: ManifestBuilder;

  constructor(session: Session, catalogue: Catalogue, reusable: Reusable) {
    this.#session = session;
    this.#keys = catalogue.keys;
    this.#reusable = reusable;
    // If the storage refuses uploads, keep reading items as long as packs of unfinished backups look unused:
    // those packs may be what fills the quota.
    this.#uploader = new Uploader(
      session,
      (bytes) => newPackId(catalogue, reusable.sweep, bytes),
      () => this.#unusedSoFar().length > 0,
    );
    this.#packer = new Packer(this.#uploader);
    this.#builder = new ManifestBuilder(session, catalogue.keys, reusable, this.#packer);
  }

  /** @param policy if it is given, the files that exceed a snapshot's limits are skipped */
  async run(
    items: ReadonlyMap<string, Item>,
    checkpoints: Checkpoints,
    skipUnreadable: boolean,
    policy: BackupPolicy | undefined,
  ): Promise<Uploaded> {
    const session = this.#session;
    const { base } = this.#reusable;
    const sizes =
      session.reportsProgress || policy ? await sizesOf(items.values()) : new Map<string, number>();
    const fitting = policy ? this.#withinLimits(items, sizes, policy) : items;
    const inOrder = [...inOrderOf(base, fitting)];
    let leftBytes = [...sizes.values()].reduce((sum, size) => sum + size, 0);
    session.expectBytes(leftBytes);
    try {
      if (this.#reusable.hasUnusable) await this.#builder.compact(inOrder);
      for (const item of inOrder) {
        const read = await this.#builder.add(item, skipUnreadable || isPending(item));
        if (read !== undefined && !this.#uploader.isRefused)
          await checkpoints.add(read, () => this.#builder.manifest());
        leftBytes -= sizes.get(item.name) ?? 0;
        session.expectBytes(leftBytes);
        // Cap the count, so that a second try counts no item twice.
        session.advance('done', session.progress.done < items.size ? 1 : 0);
      }
      const vanished = await this.#carryVanished(policy);
      const manifest = { ...(await this.#builder.manifest()), emptyFolders: policy?.emptyFolders };
      this.unneeded = this.#unusedSoFar();
      await this.#packer.flush(manifest.chunks);
      const root = await this.#storeParts(manifest, policy);
      return { manifest, root, skipped: this.#builder.skipped, vanished };
    } finally {
      await this.#uploader.settle();
    }
  }

  async #carryVanished(policy: BackupPolicy | undefined): Promise<FoundVanished> {
    const sources = this.#reusable.descent.vanished;
    if (policy === undefined || sources === undefined) return { carried: [], uncarried: [], names: [] };
    return carryVanished(this.#session, this.#keys, this.#builder, sources, policy);
  }

  /**
   * Skips the items that do not fit, and drops their sizes. Like an unreadable item, a skipped item may keep its
   * previous copy.
   */
  #withinLimits(
    items: ReadonlyMap<string, Item>,
    sizes: Map<string, number>,
    policy: BackupPolicy,
  ): ReadonlyMap<string, Item> {
    const databases = [policy.mainName, ...policy.otherDatabases.map(({ name }) => name)];
    const isCarried = (name: string): boolean => !items.has(name) && !policy.isDeleted(name);
    const beyond = beyondLimits(items, sizes, this.#reusable.descent.lastCopies[0], databases, isCarried);
    if (beyond.length === 0) return items;
    const fitting = new Map(items);
    const data = (): Promise<never> => Promise.reject(new Error(BEYOND_LIMITS));
    for (const { name, keepsCopy } of beyond) {
      sizes.delete(name);
      // Do not compress: the app may have forbidden compression for this item.
      if (keepsCopy) fitting.set(name, { name, data, compress: false });
      else {
        fitting.delete(name);
        this.#builder.skipped.push({ name, why: BEYOND_LIMITS, kept: false });
      }
    }
    return fitting;
  }

  #unusedSoFar(): string[] {
    const used = new Set(this.#builder.packs);
    return this.#reusable.unfinishedPacks.filter((pack) => !used.has(pack));
  }

  async #storeParts(manifest: Manifest, policy: BackupPolicy | undefined): Promise<Manifest> {
    const items = new Map<string, StoredItem>();
    const chunks = new ChunkTable();
    for (const { name, version, data } of partsOf(manifest)) {
      await policy?.yieldToEventLoop();
      items.set(name, { name, version, inPlace: false, bytes: data.length, firstRow: chunks.length });
      for (let at = 0; at < data.length; at += LARGE_CHUNK_BYTES) {
        const content = data.subarray(at, at + LARGE_CHUNK_BYTES);
        const hash = await this.#session.hash(this.#session.setup.keys.current, content);
        const found = this.#reusable.find(hash);
        // Readers refuse a part in the block format. (Attack: a stranger sends a file with the content of a part.)
        chunks.add(found && !needsBlockFormat(found) ? found : await this.#storePart(hash, content));
      }
    }
    await this.#packer.flush(chunks);
    return { items, chunks };
  }

  async #storePart(hash: Uint8Array, content: Uint8Array): Promise<Chunk> {
    // Use DEFLATE, because each backup of a phone reads other devices' parts, and decodes Zstandard slowly.
    const { deflate } = this.#session.setup.primitives;
    const block = await compressIfSmaller({ deflate }, { hashes: [hash], bytes: content, isZstd: false });
    const [chunk] = await this.#packer.add(block, 'parts');
    return chunk as Chunk;
  }
}
