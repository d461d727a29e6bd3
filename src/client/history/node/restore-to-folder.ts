/** Restores items as files. A file gets its name only when it is whole and on the disk, and nothing is overwritten. */
import { hash } from 'node:crypto';
import {
  closeSync,
  constants,
  existsSync,
  fsync,
  lstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  renameSync,
  writeSync,
  writev,
} from 'node:fs';
import { readdir, rm, rmdir } from 'node:fs/promises';
import { dirname, join, resolve, sep } from 'node:path';
import { promisify } from 'node:util';
import { fail, HoldfastError } from '#protocol/base';
import { inTurn } from '../../front/calls.ts';
import { syncFolder, unlessAbsent } from '../../node/files.ts';
import { inBackground, mapConcurrently } from '../concurrency.ts';
import { free } from '../memory.ts';
import type { RestoreOptions, Snapshot } from '../snapshot.ts';
import type { FailedItem, ItemInfo, Restored } from '../types.ts';
import { readPieces } from './file-item.ts';

const STAGING = '.holdfast-partial';
const WRITE_BYTES = 256 << 10;
/** So many files wait for the disk while the download goes on. */
const SYNCS_AT_ONCE = 32;
/** SQLite applies these to whatever database has their name. */
const LOG_SUFFIXES = ['-wal', '-journal'];
/** With these, a file system refuses one name or file, and may take the others. */
const REFUSALS = ['ENAMETOOLONG', 'EINVAL', 'EILSEQ', 'EFBIG', 'ENOENT'];

/**
 * Says whether `restoreToFolder` was cut short in a folder.
 * @param folder the target of the restore
 * @returns true if it should be called again
 * @throws nothing
 * @example
 * if (hasUnfinishedRestore('data')) await restoreToFolder(snapshot, 'data');
 */
export function hasUnfinishedRestore(folder: string): boolean {
  return existsSync(join(folder, STAGING));
}

/**
 * Restores items as files that only the user can read. Called again, it keeps what is right, also half a file.
 * When it returns, the files are on the disk.
 * @param snapshot from `History.open`
 * @param folder created if it is missing
 * @param options which items, a signal, and progress
 * @returns the items that are damaged, or whose place has another file or a database's log, or lies behind a link
 * @throws `unreachable`, `aborted`; errors of the file system
 * @example
 * const { failed } = await restoreToFolder(await history.open(), 'data');
 */
export function restoreToFolder(
  snapshot: Snapshot,
  folder: string,
  options: Omit<RestoreOptions, 'offset' | 'confirm'> = {},
): Promise<Restored> {
  const root = resolve(folder);
  return inTurn(`restore to ${root}`, () => new FolderRestore(snapshot, root, options).run(), options.signal);
}

class FolderRestore {
  readonly #snapshot: Snapshot;
  readonly #root: string;
  readonly #staging: string;
  readonly #options: RestoreOptions;
  /** Known to be folders, and no links. */
  readonly #folders: Set<string>;
  /** The items to download, and from where on. */
  readonly #offsets = new Map<string, number>();
  readonly #refused: FailedItem[] = [];
  readonly #placed = new Set<string>();
  readonly #placing: Promise<void>[] = [];

  constructor(snapshot: Snapshot, root: string, options: RestoreOptions) {
    this.#snapshot = snapshot;
    this.#root = root;
    this.#staging = join(root, STAGING);
    this.#options = options;
    this.#folders = new Set([root]);
  }

  async run(): Promise<Restored> {
    const staging = this.#staging;
    const firstMade = mkdirSync(this.#root, { recursive: true, mode: 0o700 });
    this.#makeFolder(staging);
    // The halves of another snapshot may take the room that this one needs.
    await this.#clear(() => true);
    const hasParts = readdirSync(staging).length > 0;
    for (const item of this.#snapshot.items.filter((one) => this.#isChosen(one)))
      await this.#plan(item, hasParts).catch((error) => this.#noteRefusal(item, error));
    for (let made = this.#root; firstMade !== undefined && made.startsWith(firstMade); made = dirname(made))
      this.#folders.add(dirname(made));
    const restored = await this.#download();
    await Promise.all(this.#placing);
    // An app restores its database first, each time. So the halves of the other items stay.
    await this.#clear((item) => !this.#isChosen(item));
    await rmdir(staging).catch(() => undefined);
    await syncFolder(this.#root);
    return { ...restored, failed: [...restored.failed, ...this.#refused] };
  }

  #download(): Promise<Restored> {
    return this.#snapshot.restore(
      (item, pieces) => this.#write(item, pieces).catch((error) => this.#noteRefusal(item, error)),
      {
        ...this.#options,
        only: ({ name }) => this.#offsets.has(name),
        offset: ({ name }) => this.#offsets.get(name) ?? 0,
        confirm: async () => {
          await Promise.allSettled(this.#placing);
          await mapConcurrently([...this.#folders], syncFolder);
          return this.#placed;
        },
      },
    );
  }

  async #clear(keepsHalfOf: (item: ItemInfo) => boolean): Promise<void> {
    const left = (await readdir(this.#staging).catch(unlessAbsent)) ?? [];
    if (left.length === 0) return;
    const kept = new Set(this.#snapshot.items.filter(keepsHalfOf).map(({ name }) => this.#partOf(name)));
    for (const part of left.map((name) => join(this.#staging, name)))
      if (!kept.has(part)) await rm(part, { force: true });
  }

  #isChosen(item: ItemInfo): boolean {
    return this.#options.only?.(item) ?? true;
  }

  async #plan({ name, bytes }: ItemInfo, hasParts: boolean): Promise<void> {
    const compare = (file: string) =>
      this.#snapshot.compare(name, readPieces(file), { signal: this.#options.signal });
    if (name.split('/')[0]?.toLowerCase() === STAGING) fail('path', 'the restore needs this name itself');
    const path = join(this.#root, name);
    this.#makeFolder(dirname(path));
    this.#refuseLogs(name);
    const there = statsOf(path);
    if (there !== undefined) {
      if (!there.isFile() || there.size !== bytes || (await compare(path)) !== bytes) refuseTaken();
      this.#placed.add(name);
      // Windows cannot sync a file that is open only for reading.
      return syncFile(path, process.platform === 'win32' ? 'r+' : 'r');
    }
    const hasPart = hasParts && statsOf(this.#partOf(name))?.isFile();
    const offset = hasPart ? await compare(this.#partOf(name)) : 0;
    this.#offsets.set(name, offset);
  }

  #refuseLogs(name: string): void {
    for (const log of LOG_SUFFIXES.map((suffix) => name + suffix)) {
      const path = join(this.#root, log);
      const there = existsSync(path) ? statsOf(path) : undefined;
      if (there?.isFile() && there.size > 0 && !this.#snapshot.items.some((item) => item.name === log))
        fail('path', `${log} would change it: close the database, and move that file away with its database`);
    }
  }

  async #write(item: ItemInfo, pieces: AsyncIterable<Uint8Array>): Promise<void> {
    await writeFrom(this.#partOf(item.name), this.#offsets.get(item.name) ?? 0, pieces);
    this.#placing.push(inBackground(this.#place(item).catch((error) => this.#noteRefusal(item, error))));
    if (this.#placing.length > SYNCS_AT_ONCE) await this.#placing.shift();
  }

  async #place({ name, bytes }: ItemInfo): Promise<void> {
    const part = this.#partOf(name);
    await syncFile(part, 'r+');
    this.#refuseLogs(name);
    if (statsOf(part)?.size !== bytes) fail('path', 'another process restores into this folder');
    // Without a pause between the two, because some file systems give two names the same place.
    const path = join(this.#root, name);
    if (statsOf(path) !== undefined) refuseTaken();
    renameSync(part, path);
    this.#placed.add(name);
  }

  /** Two processes that share this file write the same bytes to the same places. */
  #partOf(name: string): string {
    return `${this.#staging}${sep}${hash('sha256', this.#snapshot.info.id + name)}`;
  }

  #makeFolder(path: string): void {
    if (this.#folders.has(path)) return;
    this.#makeFolder(dirname(path));
    const there = statsOf(path);
    if (there === undefined) mkdirSync(path, { mode: 0o700 });
    else if (!there.isDirectory()) fail('path', 'a file or a link is in the place of a folder');
    this.#folders.add(path);
  }

  #noteRefusal({ name }: ItemInfo, error: NodeJS.ErrnoException): void {
    if (error instanceof HoldfastError && error.code === 'path')
      this.#refused.push({ name, why: error.message });
    else if (REFUSALS.includes(error.code ?? ''))
      this.#refused.push({ name, why: `the file system refuses it (${error.code})` });
    else throw error;
  }
}

const writevAsync = promisify(writev);
const fsyncAsync = promisify(fsync);
const statsOf = (path: string) => lstatSync(path, { throwIfNoEntry: false });
const refuseTaken = (): never => fail('path', 'another file is in its place');

async function syncFile(path: string, flags: string): Promise<void> {
  const fd = openSync(path, flags);
  await fsyncAsync(fd).finally(() => closeSync(fd));
}

/** Joins small pieces, because each write waits for a thread. */
async function writeFrom(path: string, offset: number, pieces: AsyncIterable<Uint8Array>): Promise<void> {
  const { O_WRONLY, O_CREAT, O_NOFOLLOW } = constants;
  const fd = openSync(path, O_WRONLY | O_NOFOLLOW | (offset === 0 ? O_CREAT : 0), 0o600);
  const waiting: Uint8Array[] = [];
  let position = offset;
  let bytes = 0;
  const flush = async (): Promise<void> => {
    let { bytesWritten: done } = await writevAsync(fd, waiting, position);
    while (done < bytes) done += writeSync(fd, Buffer.concat(waiting), done, bytes - done, position + done);
    position += bytes;
    for (const piece of waiting.splice(0)) free(piece);
    bytes = 0;
  };
  try {
    for await (const piece of pieces) {
      waiting.push(piece);
      bytes += piece.length;
      if (bytes >= WRITE_BYTES) await flush();
    }
    if (bytes > 0) await flush();
  } finally {
    closeSync(fd);
  }
}
