/** Turns the files and folders that an app names into the items of a backup. */
import { fail, HoldfastError, isWellFormed } from '#protocol/base';
import { itemOfFile } from '../history/files/file-item.ts';
import type { FileSystem } from '../history/files/file-system.ts';
import { LOG_SUFFIXES, STAGING } from '../history/files/restore-files.ts';
import { isName } from '../history/format/manifest.ts';
import type { BackupOptions, Item, SkippedItem } from '../history/types.ts';
import { abortable } from '../transport/abort.ts';
import { absolutePath, yieldToEventLoop } from './files.ts';
import { STATE_FOLDER } from './state-folder.ts';

/** A file, or a folder with all the files in it. Links in a folder are left out. */
export interface BackupItem extends Pick<Item, 'name' | 'inPlace' | 'compress'> {
  /** Where it is on this device. */
  readonly file: string;
}

export class FileList {
  /** Files whose names no snapshot can hold. */
  readonly misnamed: SkippedItem[] = [];
  readonly #files: FileSystem;
  readonly #options: BackupOptions;

  constructor(files: FileSystem, options: BackupOptions) {
    this.#files = files;
    this.#options = options;
  }

  /** Lists nothing before the backup asks. A file that a restore brought in between would look deleted. */
  async *itemsOf(given: readonly BackupItem[]): AsyncGenerator<Item> {
    for (const item of given) {
      if (`${item.name}/`.toLowerCase().startsWith(`${STAGING}/`))
        fail('malformed', `no item can be named ${STAGING}, because a restore needs that name`);
      yield* this.#visit({ ...item, file: absolutePath(item.file) }, true);
    }
  }

  async *#visit(item: BackupItem, isNamedByApp: boolean): AsyncGenerator<Item> {
    const { signal, skipUnreadable } = this.#options;
    await abortable(yieldToEventLoop, signal);
    let entries: readonly string[];
    try {
      if (!isNamedByApp && this.#files.find(item.file)?.kind === 'other') return;
      if (this.#files.stat(item.file).kind !== 'folder') return yield await this.#itemOf(item);
      if ([STAGING, STATE_FOLDER].some((own) => item.file.endsWith(`/${own}`))) return;
      entries = this.#files.list(item.file);
    } catch (error) {
      if (!skipUnreadable || error instanceof HoldfastError) throw error;
      return yield { name: item.name, mayBeFolder: true, data: () => Promise.reject(error) };
    }
    for (const entry of [...entries].sort()) {
      const name = `${item.name}/${entry}`;
      // The sender of an attachment may have chosen its name.
      if (skipUnreadable && isName(item.name) && !(isWellFormed(name) && isName(name)))
        this.misnamed.push({ name, why: 'no snapshot can hold this name', kept: false });
      else yield* this.#visit({ ...item, name, file: `${item.file}/${entry}` }, false);
    }
  }

  /** SQLite may keep a rollback journal after its transaction, and then fills its header with zeros. */
  async #hasLog(database: string): Promise<boolean> {
    for (const log of LOG_SUFFIXES.map((suffix) => database + suffix)) {
      if (this.#files.find(log)?.kind !== 'file') continue;
      for await (const start of this.#files.read(log)) {
        if (start[0] !== 0) return true;
        break;
      }
    }
    return false;
  }

  async #itemOf({ name, file, ...options }: BackupItem): Promise<Item> {
    if (options.inPlace && (await this.#hasLog(file)))
      fail(
        'path',
        `${JSON.stringify(name)} has a write-ahead log or a journal: back up a copy of the database`,
      );
    const item = itemOfFile(this.#files, name, file);
    return {
      ...item,
      ...options,
      // With a version, the fingerprint decides. But a write through a memory map can leave the times as they are.
      version: options.inPlace ? undefined : '1',
      size: () => yieldToEventLoop().then(() => this.#files.stat(file).bytes),
      fingerprint: () => yieldToEventLoop().then(item.fingerprint),
    };
  }
}
