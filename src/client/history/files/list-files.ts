/** Turns the files and folders that an app names into the items of a backup. */
import { fail, HoldfastError, isWellFormed } from '#protocol/base';
import { throwIfAborted } from '../../vault/transport/abort.ts';
import { checkLabels, isName } from '../format/manifest.ts';
import type { BackupOptions, Item, SkippedItem } from '../types.ts';
import { ListedFile, type Origin } from './file-item.ts';
import type { FileInfo, FileSystem } from './file-system.ts';
import { LOG_SUFFIXES, STAGING } from './restore-files.ts';

/** The folder of a phone's state. Backups leave it out, because the state of one device must not reach another. */
export const STATE_FOLDER = 'holdfast-state';
/** The subfolders that tell the state from a person's folder of the same name. */
export const STATE_PARTS = { vault: 'vault', histories: 'histories' } as const;

/** A file, or a folder with all the files in it. Links in a folder are left out. */
export interface BackupItem extends Pick<Item, 'name' | 'inPlace' | 'compress'> {
  /** The path on this device. */
  readonly file: string;
}

function isOwnFolder(files: FileSystem, path: string): boolean {
  if (path.endsWith(`/${STAGING}`)) return true;
  if (!path.endsWith(`/${STATE_FOLDER}`)) return false;
  return Object.values(STATE_PARTS).some((part) => files.find(`${path}/${part}`)?.kind === 'folder');
}

interface ListOptions extends Pick<BackupOptions, 'signal' | 'skipUnreadable'> {
  /** Tells by its path whether to exclude an entry of a folder from the backup. */
  readonly isLeftOut?: (path: string) => boolean;
  /** The item names of the links that are followed when a folder is listed. */
  readonly followed?: readonly string[];
  /** Tells whether a file may be uploaded. The others get `onlyIfStored`. */
  readonly mayUpload?: ((name: string) => boolean) | undefined;
}

/**
 * Tells whether a database has a write-ahead log or a journal with content. A journal may outlast its
 * transaction, with a header of zeros.
 */
export async function hasLog(files: FileSystem, database: string): Promise<boolean> {
  for (const log of LOG_SUFFIXES.map((suffix) => database + suffix)) {
    if (files.find(log)?.kind !== 'file') continue;
    for await (const start of files.read(log)) {
      if (start[0] !== 0) return true;
      break;
    }
  }
  return false;
}

export class FileList {
  /** The files that were skipped because their names are not valid item names. */
  readonly misnamed: SkippedItem[] = [];
  /** The names of links, pipes and devices in folders. */
  readonly irregular: string[] = [];
  /** The names of the folders in which nothing was listed. */
  readonly emptyFolders: string[] = [];
  readonly #files: FileSystem;
  readonly #options: ListOptions;

  constructor(files: FileSystem, options: ListOptions) {
    this.#files = files;
    this.#options = options;
  }

  /**
   * Lists the items lazily, when the backup asks for them. With an earlier listing, a file that a restore
   * brought in between would look deleted.
   */
  async *itemsOf(given: readonly BackupItem[]): AsyncGenerator<Item> {
    for (const item of given) {
      checkLabels(item.name, undefined);
      if (`${item.name}/`.toLowerCase().startsWith(`${STAGING}/`))
        fail('malformed', `no item can be named ${STAGING}, because a restore needs that name`);
      yield* this.#walk(this.#originOf(item), [item.name], item.name);
    }
  }

  /** Lists the files below a folder, each named by its path in it. Call `FileSystem.refresh` first. */
  itemsIn(folder: string, options: Pick<BackupItem, 'compress'>): AsyncGenerator<Item> {
    const origin = this.#originOf({ ...options, name: '', file: `${folder}/` });
    return this.#walk(origin, this.#namesIn('', folder));
  }

  #originOf({ name: top, file, inPlace = false, compress = true }: BackupItem): Origin {
    return { files: this.#files, inPlace, compress, pathOf: (name) => file + name.slice(top.length) };
  }

  /**
   * @param stack the names that are still to be listed, the next one last
   * @param given the name that the app passed. Like the names in `followed`, it may be a link.
   */
  async *#walk(origin: Origin, stack: string[], given?: string): AsyncGenerator<Item> {
    const { signal, skipUnreadable, followed = [] } = this.#options;
    for (let name = stack.pop(); name !== undefined; name = stack.pop()) {
      await this.#files.yieldToEventLoop();
      throwIfAborted(signal);
      const path = origin.pathOf(name);
      try {
        const found = name === given || followed.includes(name) ? undefined : this.#files.find(path);
        const info = found ?? this.#files.stat(path);
        if (found?.kind === 'other') this.irregular.push(name);
        else if (info.kind !== 'folder') yield await this.#itemOf(origin, name, info);
        else if (!isOwnFolder(this.#files, path))
          for (const inner of this.#namesIn(name, path)) stack.push(inner);
      } catch (error) {
        if (!skipUnreadable || error instanceof HoldfastError) throw error;
        yield { name, mayBeFolder: true, data: () => Promise.reject(error) };
      }
    }
  }

  /** Returns the item names of a folder's entries, in reverse order for the stack. */
  #namesIn(folder: string, path: string): string[] {
    const { skipUnreadable, isLeftOut } = this.#options;
    const skipsMisnamed = skipUnreadable && (folder === '' || isName(folder));
    const names: string[] = [];
    for (const entry of [...this.#files.list(path)].sort()) {
      const name = folder === '' ? entry : `${folder}/${entry}`;
      if (isLeftOut?.(`${path}/${entry}`)) continue;
      // Skip a file with an invalid name instead of failing: the sender of an attachment may have chosen it.
      if (skipsMisnamed && !(isWellFormed(name) && isName(name) && this.#isUtf8(path, entry)))
        this.misnamed.push({ name, why: 'no snapshot can hold this name', kept: false });
      else names.push(name);
    }
    if (names.length === 0 && folder !== '') this.emptyFolders.push(folder);
    return names.reverse();
  }

  /** A listing replaces the bytes that are not UTF-8, so that no file has the name that it shows. */
  #isUtf8(folder: string, entry: string): boolean {
    return !entry.includes('\ufffd') || this.#files.find(`${folder}/${entry}`) !== undefined;
  }

  async #itemOf(origin: Origin, name: string, info: FileInfo): Promise<Item> {
    if (origin.inPlace && (await hasLog(this.#files, origin.pathOf(name))))
      fail(
        'path',
        `${JSON.stringify(name)} has a write-ahead log or a journal: back up a copy of the database`,
      );
    return new ListedFile(origin, name, info, this.#options.mayUpload?.(name) === false);
  }
}
