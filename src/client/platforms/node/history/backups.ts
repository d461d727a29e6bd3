/** Provides `openBackups` for Node's file system. */
import { hash } from 'node:crypto';
import { readlinkSync, realpathSync } from 'node:fs';
import { dirname, join, resolve, sep } from 'node:path';
import { fail } from '#protocol/base';
import { BackupAccount } from '../../../account/backup-account.ts';
import { Backups } from '../../../backups/backups.ts';
import { checkOptions } from '../../../backups/check-options.ts';
import type { BackupsPlatform } from '../../../backups/context.ts';
import type { BackupsOptions } from '../../../backups/options.ts';
import { unlessFailing } from '../../../history/files/restore-files.ts';
import { defaultFolder, fileStorage } from '../files.ts';
import { withFileLock } from '../lock.ts';
import { nodeFileSystem } from './file-system.ts';
import { folderStorage } from './folder-storage.ts';
import { nodePrimitives } from './primitives.ts';

/** Options of `openBackups` in Node. */
export interface NodeBackupsOptions extends BackupsOptions {
  /**
   * The folder for this device's name and an encrypted cache, for one person and one folder. It must never be
   * copied to another device. By default it is below the account's `stateFolder`, or else below `holdfast-client` in
   * the user's application state folder.
   */
  readonly stateFolder?: string;
}

const locate = (path: string, base = '.'): string => resolve(base, path).split(sep).join('/');

function resolveLink(path: string): string {
  const target = unlessFailing(() => readlinkSync(path));
  if (target === undefined) return path;
  return locate(unlessFailing(() => realpathSync(path)) ?? target, dirname(path));
}

function accountFolderOf(account: BackupAccount): string | undefined {
  return account instanceof BackupAccount ? BackupAccount.runnerOf(account).stateFolder : undefined;
}

/** Refuses to back up the account's state: a restore would give the new device the keys and the name of the old one. */
function refuseStateInData({ account, folder, exclude = [] }: NodeBackupsOptions): void {
  const stateFolder = accountFolderOf(account);
  if (stateFolder === undefined) return;
  const isWithin = (outer: string): boolean => `${locate(stateFolder)}/`.startsWith(`${outer}/`);
  if (isWithin(locate(folder)) && !exclude.some((path) => isWithin(locate(path, folder))))
    fail(
      'configuration',
      'the account’s "stateFolder" is inside "folder": move it, or name its path in "exclude"',
    );
}

export function nodePlatform({ account, folder, stateFolder }: NodeBackupsOptions): BackupsPlatform {
  const root = (): string =>
    stateFolder ??
    join(accountFolderOf(account) ?? defaultFolder(), 'backups', hash('sha256', locate(folder)).slice(0, 16));
  return {
    locate,
    resolveLink,
    files: () => nodeFileSystem,
    primitives: nodePrimitives,
    stateOf(accountId) {
      const own = stateFolder ?? join(root(), accountId);
      return { state: fileStorage(own), stateName: 'main', cache: folderStorage(own) };
    },
    withLock: (work, signal) => withFileLock(join(root(), 'backups.lock'), work, signal),
  };
}

/**
 * Opens the backups of an app's folder and database. It changes no file and sends no request before the first call,
 * except to tell the storage of a new key.
 * @param options the account, the storage, the folder, and the database if there is one
 * @returns the backups; keep them for as long as the account
 * @throws `configuration` if an option is missing or unknown
 * @group Start here
 * @example
 * const ofPhotos = openBackups({ account, remote: folderStorage('/mnt/backup'), folder: 'photos' });
 */
export function openBackups(options: NodeBackupsOptions): Backups {
  const { stateFolder: _, ...common } = options;
  checkOptions(common);
  refuseStateInData(options);
  return new Backups(common, nodePlatform(options));
}
