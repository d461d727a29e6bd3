/**
 * Implements `FileSystem` on the origin private file system. Its synchronous calls answer from an index in memory, which
 * `refresh` brings up to date. New folders and removals change that index at once, and reach the disk before any later call.
 */
import { idToBytes, utf8 } from '#protocol/base';
import { hash } from '#protocol/statements';
import type { DiskSpace, FileInfo, FileSystem } from '../../../history/files/file-system.ts';
import { parentOf } from '../../../history/files/restore-files.ts';
import { yieldingAfter } from '../../../history/files/turns.ts';
import { streamOf } from '../../../history/source.ts';
import { FileIndex, FOLDER } from './file-index.ts';
import { errorOf, folderAt, moveFile, readFile, removeEntry, writeFile } from './opfs.ts';

/** How long to work before the page may draw. */
const TURN_MS = 10;

/** Waits for a message, because a browser delays the timers of a hidden tab by a second or more. */
function nextTurn(): Promise<unknown> {
  const { port1, port2 } = new MessageChannel();
  return new Promise((resolve) => {
    port1.onmessage = resolve;
    port2.postMessage(undefined);
  }).finally(() => port1.close());
}

export class OpfsFiles implements FileSystem {
  readonly yieldToEventLoop = yieldingAfter(TURN_MS, nextTurn);
  readonly #index = new FileIndex();
  #space: DiskSpace = { freeBytes: 0, totalBytes: 0 };
  /** Resolves when the disk has all changes of the synchronous calls. */
  #deferred: Promise<unknown> = Promise.resolve();

  async refresh(path: string): Promise<void> {
    await this.#deferred;
    await this.#index.refresh(path);
  }

  /** Asks the browser how much of the site's quota is left. */
  async measureSpace(): Promise<void> {
    await this.#deferred;
    const { quota = 0, usage = 0 } = await navigator.storage.estimate();
    this.#space = { freeBytes: quota - usage, totalBytes: quota };
  }

  find(path: string): FileInfo | undefined {
    return this.#index.get(path);
  }

  stat(path: string): FileInfo {
    const info = this.find(path);
    if (info === undefined) throw errorOf('ENOENT', path);
    return info;
  }

  list(folder: string): readonly string[] {
    if (this.stat(folder).kind !== 'folder') throw errorOf('ENOTDIR', folder);
    return this.#index.namesIn(folder);
  }

  space(): DiskSpace {
    return this.#space;
  }

  makeFolder(path: string): void {
    this.#index.set(path, FOLDER);
    this.#defer(() => folderAt(path, true));
  }

  makeFolders(path: string): readonly string[] {
    if (this.find(path) !== undefined) return [];
    this.makeFolder(path);
    return [parentOf(path)];
  }

  async *read(path: string): AsyncGenerator<Uint8Array> {
    await this.#deferred;
    yield* readFile(path);
  }

  async write(path: string, offset: number, pieces: AsyncIterable<Uint8Array>): Promise<void> {
    await this.#deferred;
    const before = this.find(path)?.bytes ?? 0;
    try {
      await writeFile(path, offset, pieces);
    } finally {
      await this.#index.refresh(path);
      this.#use((this.find(path)?.bytes ?? 0) - before);
    }
  }

  async append(path: string, bytes: Uint8Array): Promise<void> {
    await this.refresh(path);
    await this.write(path, this.find(path)?.bytes ?? 0, streamOf([bytes]));
  }

  copy(from: string, to: string): void | Promise<void> {
    return this.write(to, 0, this.read(from));
  }

  async rename(from: string, to: string): Promise<void> {
    await this.#deferred;
    // Not every browser moves a file over another.
    if (this.find(to) !== undefined) await removeEntry(to);
    await moveFile(from, to);
    this.#index.set(from, undefined);
    await this.#index.refresh(to);
  }

  remove(path: string): void {
    if (this.#index.namesIn(path).length > 0) throw errorOf('ENOTEMPTY', path);
    this.#use(-(this.find(path)?.bytes ?? 0));
    this.#index.set(path, undefined);
    this.#defer(() => removeEntry(path));
  }

  /** Unlike `remove`, it reports a failure. */
  async removeLarge(path: string): Promise<void> {
    await this.#deferred;
    await removeEntry(path);
    this.#use(-(this.find(path)?.bytes ?? 0));
    this.#index.set(path, undefined);
  }

  /** A worker has synced the file while writing it, and a page has no way to. */
  async syncFile(): Promise<void> {
    await this.#deferred;
  }

  async syncFolder(): Promise<void> {
    await this.#deferred;
  }

  openInodes(): undefined {
    // A browser does not say which files are open.
  }

  sha256(data: string | Uint8Array): Uint8Array {
    return idToBytes(hash(typeof data === 'string' ? utf8(data) : data));
  }

  #use(bytes: number): void {
    this.#space = { ...this.#space, freeBytes: this.#space.freeBytes - bytes };
  }

  /** Ignores a failure: a write makes its own folders, and the next `refresh` finds what was not removed. */
  #defer(change: () => Promise<unknown>): void {
    this.#deferred = this.#deferred.then(change).catch(() => undefined);
  }
}
