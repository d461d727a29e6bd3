/** Restores items as files. A file gets its name only when it is whole, and nothing is overwritten. */
import { hash } from 'node:crypto';
import {
  closeSync,
  constants,
  existsSync,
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
import { unlessAbsent } from '../../node/files.ts';
import { free } from '../memory.ts';
import type { RestoreOptions, Snapshot } from '../snapshot.ts';
import type { FailedItem, ItemInfo, Restored } from '../types.ts';
import { readPieces } from './file-item.ts';

const STAGING = '.holdfast-partial';
const WRITE_BYTES = 256 << 10;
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
 * @param snapshot from `History.open`
 * @param folder created if it is missing
 * @param options which items, a signal, and progress
 * @returns the items that are damaged, or whose place has another file or lies behind a link
 * @throws `unreachable`, `aborted`; errors of the file system
 * @example
 * const { failed } = await restoreToFolder(await history.open(), 'data');
 */
export function restoreToFolder(
  snapshot: Snapshot,
  folder: string,
  options: Omit<RestoreOptions, 'offset'> = {},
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

  constructor(snapshot: Snapshot, root: string, options: RestoreOptions) {
    this.#snapshot = snapshot;
    this.#root = root;
    this.#staging = join(root, STAGING);
    this.#options = options;
    this.#folders = new Set([root]);
  }

  async run(): Promise<Restored> {
    const staging = this.#staging;
    mkdirSync(this.#root, { recursive: true, mode: 0o700 });
    this.#makeFolder(staging);
    const hasParts = readdirSync(staging).length > 0;
    for (const item of this.#snapshot.items.filter((one) => this.#isChosen(one)))
      await this.#plan(item, hasParts).catch((error) => this.#noteRefusal(item, error));
    const { failed } = await this.#snapshot.restore(
      (item, pieces) => this.#write(item, pieces).catch((error) => this.#noteRefusal(item, error)),
      {
        ...this.#options,
        only: ({ name }) => this.#offsets.has(name),
        offset: ({ name }) => this.#offsets.get(name) ?? 0,
      },
    );
    await this.#clear(staging);
    return { failed: [...failed, ...this.#refused] };
  }

  /** Keeps the halves of items that this call did not choose: an app restores its database first, each time. */
  async #clear(staging: string): Promise<void> {
    const left = (await readdir(staging).catch(unlessAbsent)) ?? [];
    const others = left.length === 0 ? [] : this.#snapshot.items.filter((item) => !this.#isChosen(item));
    const kept = new Set(others.map(({ name }) => this.#partOf(name)));
    for (const part of left.map((name) => join(staging, name)))
      if (!kept.has(part)) await rm(part, { force: true });
    await rmdir(staging).catch(() => undefined);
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
    const there = statsOf(path);
    if (there !== undefined) {
      if (!there.isFile() || there.size !== bytes || (await compare(path)) !== bytes) refuseTaken();
      return;
    }
    const hasPart = hasParts && statsOf(this.#partOf(name))?.isFile();
    const offset = hasPart ? await compare(this.#partOf(name)) : 0;
    this.#offsets.set(name, offset);
  }

  async #write({ name, bytes }: ItemInfo, pieces: AsyncIterable<Uint8Array>): Promise<void> {
    const part = this.#partOf(name);
    await writeFrom(part, this.#offsets.get(name) ?? 0, pieces);
    if (statsOf(part)?.size !== bytes) fail('path', 'another process restores into this folder');
    // Without a pause between the two, because some file systems give two names the same place.
    const path = join(this.#root, name);
    if (statsOf(path) !== undefined) refuseTaken();
    renameSync(part, path);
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
const statsOf = (path: string) => lstatSync(path, { throwIfNoEntry: false });
const refuseTaken = (): never => fail('path', 'another file is in its place');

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
