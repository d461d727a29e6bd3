/** A history of files behind the app's server, with the settings that suit a phone. */
import { fail } from '#protocol/base';
import { abortable } from '../abort.ts';
import type { Vault } from '../front/vault.ts';
import { itemOfFile } from '../history/files/file-item.ts';
import type { FileSystem } from '../history/files/file-system.ts';
import { parentOf, restoreFiles, STAGING } from '../history/files/restore-files.ts';
import { type History, openHistory } from '../history/history.ts';
import { type ServerStorageOptions, serverStorage } from '../history/storage/server.ts';
import type {
  BackedUp,
  BackupOptions,
  FailedItem,
  HistoryOptions,
  Item,
  OpenOptions,
  SnapshotInfo,
} from '../history/types.ts';
import { explainFileError, fileSystemOf, unlessMissing, yieldToEventLoop } from './files.ts';
import type { MobilePlatform } from './platform.ts';
import { cacheIn, textsIn } from './state-folder.ts';

/** Options of `openHistory` on a phone. */
export interface FileHistoryOptions
  extends Pick<HistoryOptions, 'key' | 'device'>,
    Pick<ServerStorageOptions, 'url' | 'headers'> {
  /** Tells apart several histories on this device: letters and digits. */
  readonly name?: string;
}

/** A file, or a folder with all the files in it. Links in a folder are left out. */
export interface BackupItem extends Pick<Item, 'name' | 'inPlace' | 'compress'> {
  /** Where it is on this device. */
  readonly file: string;
}

/** Options of `FileHistory.restore`. */
export interface FileRestoreOptions extends OpenOptions {
  /** The names of the items or folders to restore. By default all. */
  readonly only?: readonly string[];
}

/** The result of `FileHistory.restore`. */
export interface RestoredFiles {
  readonly snapshot: SnapshotInfo;
  /** The items that are damaged, or whose place is taken. All others were restored. */
  readonly failed: readonly FailedItem[];
  /** These may have data that this snapshot lacks. */
  readonly rivals: readonly SnapshotInfo[];
}

/** A history whose items are files. A locked or full device makes its calls throw `device-storage`. */
export interface FileHistory extends Omit<History, 'backup'> {
  /**
   * Makes a snapshot, as `History.backup` does.
   * @param items all that the snapshot is to hold, also what has not changed
   * @param options what to skip and to replace; a signal, and progress
   * @returns the snapshot's id, and what the person should be warned of
   * @throws as `History.backup`
   */
  backup(items: readonly BackupItem[], options?: BackupOptions): Promise<BackedUp>;

  /**
   * Restores a snapshot as files. It overwrites nothing, and resumes a restore that was cut.
   * @param folder created if it is missing
   * @param options which snapshot and items; a signal, and progress
   * @returns what could not be restored, and the rivals
   * @throws as `History.open`
   */
  restore(folder: string, options?: FileRestoreOptions): Promise<RestoredFiles>;
}

export const withoutLastSlash = (path: string): string => path.replace(/\/+$/, '');

function itemOf(files: FileSystem, { name, file, ...options }: BackupItem): Item {
  const item = itemOfFile(files, name, file);
  return {
    ...item,
    ...options,
    // With a version, the fingerprint decides. But a write through a memory map can leave a database's times as they are.
    version: options.inPlace ? undefined : '1',
    fingerprint: () => yieldToEventLoop().then(item.fingerprint),
  };
}

async function listItems(
  files: FileSystem,
  given: readonly BackupItem[],
  signal: AbortSignal | undefined,
): Promise<Item[]> {
  const items: Item[] = [];
  async function addFolder(folder: BackupItem): Promise<void> {
    for (const entry of files
      .list(folder.file)
      .filter((name) => name !== STAGING)
      .sort()) {
      await abortable(yieldToEventLoop, signal);
      const inner = { ...folder, name: `${folder.name}/${entry}`, file: `${folder.file}/${entry}` };
      const kind = files.find(inner.file)?.kind;
      if (kind === 'folder') await addFolder(inner);
      else if (kind !== 'other') items.push(itemOf(files, inner));
    }
  }
  for (const item of given) {
    await abortable(yieldToEventLoop, signal);
    if (unlessMissing(() => files.stat(item.file))?.kind === 'folder')
      await addFolder({ ...item, file: withoutLastSlash(item.file) });
    else items.push(itemOf(files, item));
  }
  return items;
}

/** @param home the folder for the histories of this account */
export function openFileHistory(
  { files: device, primitives, fetch }: MobilePlatform,
  vault: Vault,
  home: string,
  { name = 'main', ...options }: FileHistoryOptions,
): FileHistory {
  if (!/^[a-z0-9]+$/i.test(name)) fail('malformed', '"name" must consist of letters and digits');
  const files = fileSystemOf(device, primitives.sha256);
  const history = openHistory({
    key: options.key,
    device: options.device,
    vault,
    primitives,
    format: 2,
    storage: serverStorage({ ...options, fetch, sha256: primitives.sha256 }),
    state: textsIn(device, `${home}/${name}`),
    cache: cacheIn(device, `${home}/${name}`),
  });

  async function restore(folder: string, { only, ...call }: FileRestoreOptions): Promise<RestoredFiles> {
    const snapshot = await history.open(call);
    const chosen = only && new Set(only.map(withoutLastSlash));
    const isChosen = (path: string): boolean =>
      chosen === undefined || (path !== '' && (chosen.has(path) || isChosen(parentOf(path))));
    const { failed } = await restoreFiles(files, snapshot, withoutLastSlash(folder), {
      ...call,
      only: (item) => isChosen(item.name),
    });
    return { snapshot: snapshot.info, failed, rivals: snapshot.rivals };
  }

  return {
    ...history,
    backup: (items, call) =>
      listItems(files, items, call?.signal)
        .then((all) => history.backup(all, call))
        .catch(explainFileError),
    restore: (folder, call = {}) => restore(folder, call).catch(explainFileError),
    prune: (call) => history.prune(call).catch(explainFileError),
    delete: (call) => history.delete(call).catch(explainFileError),
    deleteHistory: (call) => history.deleteHistory(call).catch(explainFileError),
  };
}
