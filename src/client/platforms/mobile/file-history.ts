/** A history of files behind the app's server, with the settings that suit a phone. */
import { fail } from '#protocol/base';
import { explainFileError, type FileSystem } from '../../history/files/file-system.ts';
import { type BackupItem, FileList } from '../../history/files/list-files.ts';
import { restoreFiles } from '../../history/files/restore-files.ts';
import { foldersOf } from '../../history/format/manifest.ts';
import { type History, openHistory } from '../../history/history.ts';
import type {
  BackedUp,
  BackupOptions,
  FailedItem,
  HistoryOptions,
  ItemInfo,
  OpenOptions,
  SnapshotInfo,
} from '../../history/types.ts';
import { knownAsNew } from '../../history/writer/single-use.ts';
import type { CallOptions } from '../../vault/results.ts';
import type { Vault } from '../../vault/vault.ts';
import { absolutePath, fileSystemOf } from './files.ts';
import { historyStateOn, type ServerOptions, serverStorageOn } from './history-settings.ts';
import type { MobilePlatform } from './platform.ts';

/** Options of `openHistory` on a phone. */
export interface FileHistoryOptions
  extends Pick<HistoryOptions, 'key' | 'device' | 'retryDelaysMs'>,
    ServerOptions {
  /** Distinguishes several histories on this device. Use only letters and digits. */
  readonly name?: string;
}

/** Options of `FileHistory.restore`. */
export interface FileRestoreOptions extends OpenOptions {
  /** The names of the items or folders to restore. By default all. */
  readonly only?: readonly string[];
}

/** The result of `FileHistory.restore`. */
export interface RestoredFiles {
  readonly snapshot: SnapshotInfo;
  /** The items that are damaged, or whose path is occupied by another file. All others were restored. */
  readonly failed: readonly FailedItem[];
  /** Other snapshots that may have data that this one lacks. */
  readonly rivals: readonly SnapshotInfo[];
}

/** A history whose items are files. A locked or full device makes its calls throw `device-storage`. */
export interface FileHistory extends Omit<History, 'backup'> {
  /**
   * Makes a snapshot, as `History.backup` does.
   * @param items everything that the snapshot should contain, including unchanged items
   * @param options the lineage markers, the items to skip, the snapshots to replace, a signal, and a progress
   *   callback
   * @returns the snapshot's id, and any warnings for the person
   * @throws as `History.backup`
   */
  backup(items: readonly BackupItem[], options: BackupOptions): Promise<BackedUp>;

  /**
   * Restores a snapshot as files. It overwrites nothing, and resumes an interrupted restore.
   * @param folder created if it is missing
   * @param options which snapshot and items; a signal, and progress
   * @returns what could not be restored, and the conflicting snapshots
   * @throws as `History.open`
   */
  restore(folder: string, options?: FileRestoreOptions): Promise<RestoredFiles>;
}

async function backUp(
  history: History,
  files: FileSystem,
  items: readonly BackupItem[],
  options: BackupOptions,
): Promise<BackedUp> {
  const list = new FileList(files, options);
  const located = items.map((item) => ({ ...item, file: absolutePath(item.file) }));
  const result = await history.backup(knownAsNew(list.itemsOf(located)), options);
  return { ...result, skipped: [...result.skipped, ...list.misnamed] };
}

async function restore(
  history: History,
  files: FileSystem,
  folder: string,
  { only, ...options }: FileRestoreOptions,
): Promise<RestoredFiles> {
  const root = absolutePath(folder);
  const snapshot = await history.open(options);
  const chosen = new Set(only);
  const unmatched = new Set(only);
  const isChosen = ({ name }: ItemInfo): boolean => {
    const matches = [name, ...foldersOf(name)].filter((path) => chosen.has(path));
    for (const path of matches) unmatched.delete(path);
    return matches.length > 0;
  };
  const { failed } = await restoreFiles(files, snapshot, root, {
    ...options,
    ...(only && { only: isChosen }),
  });
  const absent = [...unmatched].map((name) => ({ name, why: 'the snapshot has nothing of this name' }));
  return { snapshot: snapshot.info, failed: [...failed, ...absent], rivals: snapshot.rivals };
}

/**
 * Opens a history that backs up and restores a phone's files.
 * @param root the folder of the SDK's state
 */
export function openFileHistory(
  platform: MobilePlatform,
  vault: Vault,
  root: string,
  { name, ...options }: FileHistoryOptions,
): FileHistory {
  if (name !== undefined && !/^[a-z0-9]+$/i.test(name))
    fail('malformed', '"name" must consist of letters and digits');
  const { primitives } = platform;
  const filesFor = ({ signal }: CallOptions): FileSystem =>
    fileSystemOf(platform.files, primitives.sha256, signal);
  const history = openHistory({
    key: options.key,
    device: options.device,
    ...(options.retryDelaysMs && { retryDelaysMs: options.retryDelaysMs }),
    vault,
    primitives,
    storage: serverStorageOn(platform, options),
    ...historyStateOn(platform, root, vault.account.id, name),
  });
  return {
    ...history,
    backup: (items, call) => backUp(history, filesFor(call), items, call).catch(explainFileError),
    restore: (folder, call = {}) => restore(history, filesFor(call), folder, call).catch(explainFileError),
    prune: (call) => history.prune(call).catch(explainFileError),
    delete: (call) => history.delete(call).catch(explainFileError),
    deleteHistory: (call) => history.deleteHistory(call).catch(explainFileError),
  };
}
