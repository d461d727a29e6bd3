/** Keeps the names, sizes and times of files in memory, because a browser reports them only asynchronously. */
import { mapConcurrently } from '../../../history/concurrency.ts';
import { codeOf, type FileInfo } from '../../../history/files/file-system.ts';
import { parentOf } from '../../../history/files/restore-files.ts';
import { baseNameOf } from '../../../history/format/manifest.ts';
import { fileAt, folderAt, rethrow } from './opfs.ts';

export const FOLDER: FileInfo = { kind: 'folder', bytes: 0, changedMs: 0, stamp: '' };
/** Describes a file that the browser does not show while it is locked. A backup then tries to read it, and reports it. */
const LOCKED: FileInfo = { kind: 'file', bytes: 0, changedMs: 0, stamp: 'locked' };
/** How Chromium names the copy that a page is writing. */
const SWAP_SUFFIX = '.crswap';
const FILES_AT_ONCE = 32;

type Found = Map<string, FileInfo>;

/** The stamp has the path, because there are no inodes to tell two files apart. */
const infoOf = (path: string, { size, lastModified }: File): FileInfo => ({
  kind: 'file',
  bytes: size,
  changedMs: lastModified,
  modifiedMs: lastModified,
  stamp: `${size} ${lastModified} ${path}`,
});

const isMissing = (error: unknown): boolean =>
  codeOf(error) === 'ENOENT' || (error instanceof DOMException && error.name === 'NotFoundError');

async function scanFile(path: string, file: Promise<File>, found: Found): Promise<void> {
  try {
    found.set(path, infoOf(path, await file));
  } catch (error) {
    if (!isMissing(error)) found.set(path, LOCKED);
  }
}

async function scanFolder(path: string, folder: FileSystemDirectoryHandle, found: Found): Promise<void> {
  const files: FileSystemFileHandle[] = [];
  const folders: FileSystemDirectoryHandle[] = [];
  try {
    for await (const handle of folder.values()) {
      if (handle.kind === 'directory') folders.push(handle);
      else if (!handle.name.endsWith(SWAP_SUFFIX)) files.push(handle);
    }
  } catch (error) {
    return isMissing(error) ? undefined : rethrow(error, path);
  }
  found.set(path, FOLDER);
  await mapConcurrently(
    files,
    (file) => scanFile(`${path}/${file.name}`, file.getFile(), found),
    FILES_AT_ONCE,
  );
  for (const inner of folders) await scanFolder(`${path}/${inner.name}`, inner, found);
}

/** Finds what is at a path, and all below it. */
async function scan(path: string): Promise<Found> {
  const found: Found = new Map();
  try {
    found.set(path, infoOf(path, await fileAt(path)));
  } catch (error) {
    if (codeOf(error) === 'ENOENT' || codeOf(error) === 'EINVAL') return found;
    if (codeOf(error) !== 'ENOTDIR') throw error;
    // Either it is a folder, or a file is in the place of one of its parents.
    const folder = await folderAt(path).catch((cause) =>
      ['ENOENT', 'ENOTDIR'].includes(String(codeOf(cause))) ? undefined : Promise.reject(cause),
    );
    if (folder !== undefined) await scanFolder(path, folder, found);
  }
  return found;
}

export class FileIndex {
  readonly #infos = new Map<string, FileInfo>([['', FOLDER]]);
  readonly #names = new Map<string, Set<string>>();
  /** When each entry was last seen or changed while scans were running, so that a slow scan undoes nothing newer. */
  readonly #seenAt = new Map<string, number>();
  #clock = 0;
  #scanCount = 0;

  get(path: string): FileInfo | undefined {
    return this.#infos.get(path);
  }

  namesIn(folder: string): string[] {
    return [...(this.#names.get(folder) ?? [])];
  }

  /** Notes a change that the SDK makes. @param info undefined if the entry is gone */
  set(path: string, info: FileInfo | undefined): void {
    this.#clock += 1;
    this.#put(path, info, this.#clock);
  }

  /** Reads a path again, and all below it. */
  async refresh(path: string): Promise<void> {
    this.#clock += 1;
    const beganAt = this.#clock;
    this.#scanCount += 1;
    try {
      const found = await scan(path);
      for (const known of this.#below(path)) if (!found.has(known)) this.#put(known, undefined, beganAt);
      for (const [other, info] of found) this.#put(other, info, beganAt);
    } finally {
      this.#scanCount -= 1;
      if (this.#scanCount === 0) this.#seenAt.clear();
    }
  }

  /** Lists a path and the entries below it, each after its content. */
  #below(path: string): string[] {
    return [...this.namesIn(path).flatMap((name) => this.#below(`${path}/${name}`)), path];
  }

  #put(path: string, info: FileInfo | undefined, at: number): void {
    if (path === '' || (this.#seenAt.get(path) ?? 0) > at) return;
    if (this.#scanCount > 0) this.#seenAt.set(path, at);
    const parent = parentOf(path);
    if (info === undefined) {
      this.#infos.delete(path);
      this.#names.delete(path);
      this.#names.get(parent)?.delete(baseNameOf(path));
      return;
    }
    this.#put(parent, FOLDER, at);
    this.#infos.set(path, info);
    this.#names.set(parent, (this.#names.get(parent) ?? new Set<string>()).add(baseNameOf(path)));
  }
}
