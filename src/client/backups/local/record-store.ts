/** Stores a folder's `BackupRecord` on disk, and shares it in memory among all objects that use that folder. */
import { fail, propertiesOf } from '#protocol/base';
import type { FileSystem } from '../../history/files/file-system.ts';
import { inTurn, isTurnOfAnyTab } from '../../vault/call-queue.ts';
import { withVanishedFilesApart } from '../state/old-losses.ts';
import {
  type BackupRecord,
  EMPTY_RECORD,
  matcherOf,
  type RecordChange,
  withDeleted,
  withNamesTaken,
} from '../state/record.ts';
import type { BackupsProgress } from '../state/types.ts';
import { appendJsonLines, readJsonLines, writeJsonLines } from './text-files.ts';

const VERSION = 1;

/**
 * The stores by path. They are shared, because a background task opens its own object, and the app's screen
 * must see what that does.
 */
const stores = new Map<string, RecordStore>();

export class RecordStore {
  readonly listeners = new Set<() => void>();
  /** The controllers of the running and waiting calls. */
  readonly calls = new Set<AbortController>();
  readonly #path: string;
  #progress: BackupsProgress | undefined;
  #record = EMPTY_RECORD;
  #busyCount = 0;
  /** The changes that are only in memory, because the disk cannot be written. */
  #unsaved: RecordChange | undefined;
  /** The stamp of the file after this process has last written to it. */
  #stamp: string | undefined;
  /** The record that was written with `#stamp`. Undefined once a line has been appended to the file. */
  #written: BackupRecord | undefined;

  private constructor(path: string) {
    this.#path = path;
  }

  static at(path: string): RecordStore {
    const store = stores.get(path) ?? new RecordStore(path);
    stores.set(path, store);
    return store;
  }

  /** The record as it was last read or written. */
  get record(): BackupRecord {
    return this.#record;
  }

  get isBusy(): boolean {
    return this.#busyCount > 0;
  }

  /** Tells whether a call is running in any tab of a browser. */
  isBusyInAnyTab(): Promise<boolean> {
    return isTurnOfAnyTab(`backups of ${this.#path}`);
  }

  /** The progress of the running call. */
  get progress(): BackupsProgress | undefined {
    return this.#progress;
  }

  set progress(progress: BackupsProgress | undefined) {
    this.#progress = progress;
    this.#notify();
  }

  /** Runs the work when all earlier work on this folder has ended. */
  async exclusively<T>(work: () => Promise<T>, signal: AbortSignal | undefined): Promise<T> {
    this.#busyCount += 1;
    this.#notify();
    try {
      return await inTurn(`backups of ${this.#path}`, work, signal);
    } finally {
      this.#busyCount -= 1;
      this.#notify();
    }
  }

  /**
   * Changes the record, and writes it only if it differs. It reads the file again first, because the app may
   * have deleted its data.
   * @param isOptional if the disk fails, memory keeps the change until the next write
   */
  update(
    files: FileSystem,
    change: (record: BackupRecord) => RecordChange,
    isOptional = false,
  ): Promise<void> {
    return inTurn(`record ${this.#path}`, () => this.#update(files, change, isOptional));
  }

  /**
   * Records that the app has deleted these files. During a restore the record can be large, because it lists the
   * awaited files. So this only appends a line, and the next `update` removes the files from that list.
   * @param applies tells whether the record belongs to this account, and so may be changed
   * @param exists tells whether the device has a file of this name
   */
  noteDeleted(
    files: FileSystem,
    names: readonly string[],
    applies: (record: BackupRecord) => boolean,
    exists: (name: string) => boolean,
  ): Promise<void> {
    return inTurn(`record ${this.#path}`, async () => {
      const { awaited, vanished } = this.#record;
      const isNamed = matcherOf(names);
      const mayAppend =
        awaited.some(({ hasEnded }) => !hasEnded) && !vanished.some(({ name }) => isNamed(name));
      if (mayAppend && applies(this.#record) && (await this.#append(files, names).catch(() => false))) return;
      const change = (record: BackupRecord): RecordChange => {
        const marked = withNamesTaken(record.vanished, (name) => isNamed(name) && exists(name));
        return applies(record) ? withDeleted({ ...record, vanished: marked }, names) : {};
      };
      await this.#update(files, change, true);
    });
  }

  /** Clears the person's data from memory. */
  forget(): void {
    this.#record = EMPTY_RECORD;
    this.#unsaved = undefined;
    this.#stamp = undefined;
    this.#written = undefined;
    this.#notify();
  }

  async #update(
    files: FileSystem,
    change: (record: BackupRecord) => RecordChange,
    isOptional: boolean,
  ): Promise<void> {
    const before: BackupRecord = { ...(await this.#read(files)), ...this.#unsaved };
    const changed = change(before);
    const next = { ...before, ...changed };
    const isChanged = (Object.keys(changed) as (keyof BackupRecord)[]).some(
      (name) => next[name] !== before[name] && JSON.stringify(next[name]) !== JSON.stringify(before[name]),
    );
    if (isChanged || this.#unsaved !== undefined)
      await this.#write(files, next).catch((error) => {
        if (isChanged && !isOptional) throw error;
        this.#unsaved = { ...this.#unsaved, ...changed };
      });
    this.#record = next;
    this.#notify();
  }

  /** @returns false if the file may have changed, so that it must be read */
  async #append(files: FileSystem, names: readonly string[]): Promise<boolean> {
    await files.refresh?.(this.#path);
    if (this.#unsaved !== undefined || files.stat(this.#path).stamp !== this.#stamp) return false;
    this.#written = undefined;
    await appendJsonLines(files, this.#path, [names]);
    await files.syncFile(this.#path);
    this.#stamp = files.stat(this.#path).stamp;
    const { awaited } = this.#record;
    this.#record = { ...this.#record, ...withDeleted({ ...this.#record, awaited: [] }, names), awaited };
    this.#notify();
    return true;
  }

  /**
   * Reads the record. A damaged one counts as empty, and the next backup then asks again about what is
   * missing.
   */
  async #read(files: FileSystem): Promise<BackupRecord> {
    await files.refresh?.(this.#path);
    // A list of awaited files can be so long that a second copy would not fit into memory.
    if (this.#written?.awaited.length && files.find(this.#path)?.stamp === this.#stamp) return this.#written;
    const [saved, ...deletions] = await readJsonLines(files, this.#path);
    const { version, ...record } = propertiesOf(saved);
    if (typeof version === 'number' && version > VERSION)
      fail('unrecognised', `a later release wrote ${this.#path}: update this program`);
    const read = withVanishedFilesApart({ ...EMPTY_RECORD, ...(version === VERSION && record) });
    return deletions.length === 0 ? read : { ...read, ...withDeleted(read, deletions.flat().map(String)) };
  }

  async #write(files: FileSystem, record: BackupRecord): Promise<void> {
    await writeJsonLines(files, this.#path, [{ version: VERSION, ...record }]);
    this.#stamp = files.stat(this.#path).stamp;
    this.#written = record;
    this.#unsaved = undefined;
  }

  #notify(): void {
    for (const listener of this.listeners) listener();
  }
}
