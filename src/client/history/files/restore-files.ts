/**
 * Restores items as files. A file gets its name only when it is complete and on the disk, and nothing is
 * overwritten.
 */
import { fail, HoldfastError, toHex } from '#protocol/base';
import { inTurn } from '../../vault/call-queue.ts';
import { throwIfAborted } from '../../vault/transport/abort.ts';
import { inBackground, mapConcurrently } from '../concurrency.ts';
import type { RestoreOptions, Snapshot } from '../snapshot.ts';
import type { FailedItem, ItemInfo, Restored } from '../types.ts';
import { Batches } from './batches.ts';
import type { FileInfo, FileSystem } from './file-system.ts';
import { bytesOnDisk, NoRoom, roomIn } from './room.ts';

export const STAGING = '.holdfast-partial';
/** How many files are synced at once. */
const SYNCS_AT_ONCE = 32;
/** With at least this many files, flushing the whole disk before syncing them saves time. */
const FLUSH_FROM_FILES = 100;
/** A large file is synced each time this many bytes are written, so that disk writes overlap with the download. */
const UNSYNCED_BYTES_MAX = 32 << 20;
/** How much is written before the disk is measured again, because other apps write too. */
const UNMEASURED_BYTES_MAX = 32 << 20;
/** The suffixes of SQLite's logs. SQLite applies such a log to any database with the matching name. */
export const LOG_SUFFIXES = ['-wal', '-journal'];
/** Error codes with which a file system refuses one name or file, while it may accept the others. */
const REFUSALS = ['ENAMETOOLONG', 'EINVAL', 'EILSEQ', 'EFBIG', 'ENOENT'];

/** How the reason begins if the device cannot hold a file at all. */
export const REFUSED = 'the file system refuses it';

/** The reason if a file is not replaced because it is open. */
export const IN_USE = 'the file in its place is open';

export const parentOf = (path: string): string => path.slice(0, Math.max(0, path.lastIndexOf('/')));

/**
 * Runs `work`, and returns undefined if it throws.
 * @param codes the errors that are ignored, by default all
 */
export function unlessFailing<T>(work: () => T, codes?: readonly string[]): T | undefined {
  try {
    return work();
  } catch (error) {
    if (codes !== undefined && !codes.includes((error as { code?: string }).code ?? '')) throw error;
    return undefined;
  }
}

/** Callbacks that let the caller control and observe how each restored file gets its final name. */
export interface Placement {
  /** Tells whether the file is still wanted. Called just before it gets its final name. */
  isWanted(name: string): boolean;
  mayOverwrite(name: string, there: FileInfo): boolean;
  /** Tells whether the name belongs to a file that the app has open, so that nothing may be put there. */
  isInUse?(name: string, there: FileInfo | undefined): Promise<boolean>;
  /** Called just before a file is overwritten. It may move that file away. */
  onOverwrite?(name: string): void | Promise<void>;
  /** Called once the file has its final name and the snapshot's content. */
  onPlaced(name: string): void;
}

interface FolderRestoreOptions extends RestoreOptions {
  readonly placement?: Placement;
  /** Bytes that must stay free on the disk beyond the reserve. If undefined, the restore may fill the disk. */
  readonly spareBytes?: number;
  /** The folder below the root that has all chosen items. It may be a link, and on another disk. */
  readonly within?: string;
}

/**
 * Restores a snapshot into a folder. Restores into the same folder run one at a time.
 * @param root an absolute path
 * @throws `NoRoom` after it has restored the files that fit
 */
export function restoreFiles(
  files: FileSystem,
  snapshot: Snapshot,
  root: string,
  options: FolderRestoreOptions,
): Promise<Restored> {
  return inTurn(
    `restore to ${root}`,
    () => new FolderRestore(files, snapshot, root, options).run(),
    options.signal,
  );
}

interface Written {
  readonly item: ItemInfo;
  /** The path of its partial file. */
  readonly part: string;
}

class FolderRestore {
  readonly #files: FileSystem;
  readonly #snapshot: Snapshot;
  readonly #root: string;
  /** The folder whose disk gets the files. */
  readonly #base: string;
  readonly #staging: string;
  readonly #options: FolderRestoreOptions;
  /** Paths that are known to be real folders, and not links. */
  readonly #folders: Set<string>;
  /** The folders that this restore has created, and that were therefore empty. */
  readonly #newFolders = new Set<string>();
  /** The items to download, each with its start offset. */
  readonly #offsets = new Map<string, number>();
  readonly #refused: FailedItem[] = [];
  /** The items that are written, and still have to be synced and renamed to their final names. */
  readonly #written = new Batches<Written>((batch) => this.#placeAll(batch));
  /** The room on the disk beyond the planned items. */
  #roomBytes = 0;
  /** The size of the items that do not fit. */
  #unfitBytes = 0;
  #unmeasuredBytes = 0;

  constructor(files: FileSystem, snapshot: Snapshot, root: string, options: FolderRestoreOptions) {
    this.#files = files;
    this.#snapshot = snapshot;
    this.#root = root;
    this.#base = options.within ? `${root}/${options.within}` : root;
    this.#staging = `${this.#base}/${STAGING}`;
    this.#options = options;
    this.#folders = new Set([root]);
  }

  async run(): Promise<Restored> {
    const restored = await this.#download();
    this.#written.throwIfFailed();
    if (this.#unfitBytes > 0) throw new NoRoom(this.#base, this.#unfitBytes - this.#roomBytes);
    // Keep the partial files of items that were not selected, because an app restores its database first on
    // every try.
    this.#clear((item) => !this.#isChosen(item));
    unlessFailing(() => this.#files.remove(this.#staging));
    await this.#files.syncFolder(this.#base);
    return { ...restored, failed: [...restored.failed, ...this.#refused] };
  }

  async #plan(chosen: readonly ItemInfo[]): Promise<ReadonlyMap<string, number>> {
    await this.#files.refresh?.(this.#root);
    const parents = this.#files.makeFolders(this.#root);
    this.#makeFolder(this.#staging);
    // Delete the partial files of other snapshots, which may take the room that this one needs.
    this.#clear(() => true);
    const hasParts = this.#files.list(this.#staging).length > 0;
    this.#roomBytes = this.#measureRoom();
    for (const item of chosen) {
      await this.#files.yieldToEventLoop();
      throwIfAborted(this.#options.signal);
      await this.#planItem(item, hasParts).catch((error) => this.#noteRefusal(item, error));
    }
    for (const parent of parents) this.#folders.add(parent);
    return this.#offsets;
  }

  /** Downloads the items and gives them their final names. Their folders are synced even after an error. */
  async #download(): Promise<Restored> {
    try {
      return await this.#snapshot.restore(
        (item, pieces) => this.#write(item, pieces).catch((error) => this.#noteRefusal(item, error)),
        { ...this.#options, plan: (chosen) => this.#plan(chosen) },
      );
    } finally {
      await this.#written.end();
      await mapConcurrently([...this.#folders], (folder) => this.#files.syncFolder(folder));
    }
  }

  #clear(keepsHalfOf: (item: ItemInfo) => boolean): void {
    // Tolerate a missing staging folder: another process may have finished, and removed it.
    const left = unlessFailing(() => this.#files.list(this.#staging), ['ENOENT']) ?? [];
    if (left.length === 0) return;
    const kept = new Set(this.#snapshot.items.filter(keepsHalfOf).map(({ name }) => this.#partOf(name)));
    for (const part of left.map((name) => `${this.#staging}/${name}`))
      if (!kept.has(part)) this.#files.remove(part);
  }

  #isChosen(item: ItemInfo): boolean {
    return this.#options.only?.(item) ?? true;
  }

  async #planItem({ name, bytes }: ItemInfo, hasParts: boolean): Promise<void> {
    const compare = (file: string) =>
      this.#snapshot.compare(name, this.#files.read(file), { signal: this.#options.signal });
    const path = `${this.#root}/${name}`;
    if (`${path}/`.toLowerCase().startsWith(`${this.#staging}/`.toLowerCase()))
      fail('path', 'the restore needs this name itself');
    this.#makeFolder(parentOf(path));
    this.#refuseLogs(name);
    const there = this.#newFolders.has(parentOf(path)) ? undefined : this.#files.find(path);
    if (there?.kind === 'file' && there.bytes === bytes && (await compare(path)) === bytes) {
      this.#options.placement?.onPlaced(name);
      return this.#files.syncFile(path);
    }
    this.#requireFreePlace(name, there);
    await this.#requireUnused(name, there);
    const hasPart = hasParts && this.#files.find(this.#partOf(name))?.kind === 'file';
    const offset = hasPart ? await compare(this.#partOf(name)) : 0;
    const neededBytes = bytesOnDisk(bytes - offset);
    if (neededBytes > Math.max(0, this.#roomBytes)) {
      this.#unfitBytes += neededBytes;
      return;
    }
    this.#roomBytes -= neededBytes;
    this.#offsets.set(name, offset);
  }

  #measureRoom(): number {
    return roomIn(this.#files, this.#staging, this.#options.spareBytes);
  }

  #requireRoom({ name, bytes }: ItemInfo): void {
    const neededBytes = bytesOnDisk(bytes - (this.#offsets.get(name) ?? 0));
    this.#unmeasuredBytes += neededBytes;
    if (this.#unmeasuredBytes < UNMEASURED_BYTES_MAX) return;
    const lackingBytes = neededBytes - this.#measureRoom();
    if (lackingBytes > 0) throw new NoRoom(this.#base, lackingBytes + this.#unfitBytes);
    this.#unmeasuredBytes = 0;
  }

  #refuseLogs(name: string): void {
    // A folder that this restore has created has no leftover log. If the app writes a log there, it has also
    // created the database, and that already blocks the item.
    if (this.#newFolders.has(parentOf(`${this.#root}/${name}`))) return;
    for (const log of LOG_SUFFIXES.map((suffix) => name + suffix)) {
      // Ignore errors about the name: with the suffix, it may be too long for the file system.
      const there = unlessFailing(() => this.#files.find(`${this.#root}/${log}`), REFUSALS);
      if (
        there?.kind === 'file' &&
        there.bytes > 0 &&
        !this.#snapshot.items.some((item) => item.name === log)
      )
        fail('path', `${log} would change it: close the database, and move that file away with its database`);
    }
  }

  async #write(item: ItemInfo, pieces: AsyncIterable<Uint8Array>): Promise<void> {
    this.#requireRoom(item);
    const part = this.#partOf(item.name);
    const offset = this.#offsets.get(item.name) ?? 0;
    const isLarge = item.bytes - offset > UNSYNCED_BYTES_MAX;
    await this.#files.write(part, offset, isLarge ? this.#syncedOnTheWay(part, pieces) : pieces);
    const { modifiedMs } = item;
    // Ignore a failure: some file systems have no dates, or not this one.
    if (modifiedMs !== undefined) unlessFailing(() => this.#files.setModified?.(part, modifiedMs));
    await this.#written.add({ item, part });
  }

  async *#syncedOnTheWay(part: string, pieces: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    let syncing: Promise<void> | undefined;
    let unsyncedBytes = 0;
    try {
      for await (const piece of pieces) {
        unsyncedBytes += piece.length;
        yield piece;
        if (unsyncedBytes < UNSYNCED_BYTES_MAX) continue;
        await syncing;
        syncing = inBackground(this.#syncPart(part));
        unsyncedBytes = 0;
      }
    } finally {
      // Await this sync, because the system reports a failed write only once, and the last sync would miss it.
      await syncing;
    }
  }

  /**
   * Deletes a partial file whose sync fails. The next restore would read it from the cache, and wrongly assume
   * that it is on the disk.
   */
  async #syncPart(part: string): Promise<void> {
    try {
      await this.#files.syncFile(part);
    } catch (error) {
      this.#files.remove(part);
      throw error;
    }
  }

  async #placeAll(batch: readonly Written[]): Promise<void> {
    if (batch.length >= FLUSH_FROM_FILES) await this.#files.flushDisk?.(this.#staging);
    const place = (written: Written) =>
      this.#place(written).catch((error) => this.#noteRefusal(written.item, error));
    await mapConcurrently(batch, place, SYNCS_AT_ONCE);
  }

  async #place({ item, part }: Written): Promise<void> {
    const { name, bytes } = item;
    const path = `${this.#root}/${name}`;
    await this.#syncPart(part);
    await this.#files.yieldToEventLoop();
    await this.#files.refresh?.(path);
    if (!this.#newFolders.has(parentOf(path))) await this.#requireUnused(name, this.#files.find(path));
    this.#refuseLogs(name);
    if (this.#files.find(part)?.bytes !== bytes) fail('path', 'another process restores into this folder');
    // Check and rename without yielding in between, because some file systems map two names to the same file.
    if (this.#options.placement?.isWanted(name) === false) return;
    const there = this.#files.find(path);
    this.#requireFreePlace(name, there);
    const moving = there?.bytes ? this.#options.placement?.onOverwrite?.(name) : undefined;
    if (moving !== undefined) await moving;
    const renaming = this.#files.rename(part, path);
    if (renaming !== undefined) await renaming;
    this.#options.placement?.onPlaced(name);
  }

  async #requireUnused(name: string, there: FileInfo | undefined): Promise<void> {
    if (await this.#options.placement?.isInUse?.(name, there)) fail('path', IN_USE);
  }

  #requireFreePlace(name: string, there: FileInfo | undefined): void {
    if (there === undefined || (there.kind === 'file' && this.#options.placement?.mayOverwrite(name, there)))
      return;
    fail('path', 'another file is in its place');
  }

  /**
   * Returns the path of an item's partial file. Two processes can share it, because they write the same bytes
   * at the same offsets.
   */
  #partOf(name: string): string {
    return `${this.#staging}/${toHex(this.#files.sha256(this.#snapshot.info.id + name))}`;
  }

  #makeFolder(path: string): void {
    if (this.#folders.has(path)) return;
    this.#makeFolder(parentOf(path));
    const there = this.#files.find(path);
    if (there === undefined) {
      this.#files.makeFolder(path);
      this.#newFolders.add(path);
    } else if ((path === this.#base ? this.#files.stat(path) : there).kind !== 'folder')
      fail('path', 'a file or a link is in the place of a folder');
    this.#folders.add(path);
  }

  #noteRefusal({ name }: ItemInfo, error: Error & { readonly code?: string }): void {
    if (error instanceof HoldfastError && error.code === 'path')
      this.#refused.push({ name, why: error.message });
    // Windows refuses to rename a file that is open.
    else if (error.code === 'EBUSY') this.#refused.push({ name, why: IN_USE });
    else if (REFUSALS.includes(error.code ?? ''))
      this.#refused.push({ name, why: `${REFUSED} (${error.code})` });
    else throw error;
  }
}
