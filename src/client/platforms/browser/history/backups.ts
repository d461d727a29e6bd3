/** Provides `openBackups` for the origin private file system. */
import { fail, requireGlobal } from '#protocol/base';
import { Backups } from '../../../backups/backups.ts';
import type { BackupsPlatform, OtherTabs } from '../../../backups/context.ts';
import { OWN_FOLDER } from '../../../backups/local/layout.ts';
import { withoutDots } from '../../../backups/local/listed-databases.ts';
import type { AppDatabases, BackupsOptions } from '../../../backups/options.ts';
import { digestOfIds } from '../../../history/format/epoch.ts';
import { Database } from '../stores.ts';
import { cacheOf } from './cache.ts';
import { FilesWithDatabases } from './files-with-databases.ts';
import type { BrowserDatabase, HostedDatabase } from './hosted-database.ts';
import { forgetFolders } from './opfs.ts';
import { browserPrimitives } from './primitives.ts';

/** Options of `openBackups` in a browser. */
export interface BrowserBackupsOptions extends Omit<BackupsOptions, 'database' | 'followLinks'> {
  /** The app's database, or a list of them. */
  readonly database?: BrowserDatabase | readonly BrowserDatabase[] | undefined;
}

const locate = (path: string, base = ''): string =>
  withoutDots(path.startsWith('/') ? path : `${base}/${path}`).replace(/\/$/, '');

function otherTabsOf(folder: string): OtherTabs {
  const name = `holdfast backups of ${folder}`;
  return {
    notify() {
      const channel = new BroadcastChannel(name);
      channel.postMessage('busy');
      channel.close();
    },
    watch(listener) {
      const channel = new BroadcastChannel(name);
      channel.onmessage = listener;
      return () => channel.close();
    },
  };
}

function browserPlatform(files: FilesWithDatabases, folder: string): BackupsPlatform {
  const state = new Database('holdfast');
  let hasAskedToPersist = false;
  return {
    locate,
    files: () => files,
    primitives: browserPrimitives(files.yieldToEventLoop),
    otherTabs: otherTabsOf(folder),
    keepsDatabasesApart: true,
    localDatabase: (file, environment) => files.databases.get(file.path)?.localDatabase(file, environment),
    stateOf(accountId) {
      // The browser may prompt the person, or refuse, so its answer is not awaited. A worker cannot ask.
      if (!hasAskedToPersist) void navigator.storage.persist?.().catch(() => undefined);
      hasAskedToPersist = true;
      const stateName = digestOfIds([accountId, folder]);
      return { state, stateName, cache: cacheOf(stateName) };
    },
    async withLock(work) {
      // The call holds a Web Lock already. Read what other tabs have done before, and leave nothing undone after.
      forgetFolders();
      await files.measureSpace();
      for (const database of files.databases.values()) await database.refresh();
      return work().finally(() => files.syncFolder());
    },
  };
}

/**
 * Opens the backups of a folder of the origin private file system, in a page or a worker. It changes no file and sends no
 * request before the first call, except to tell the storage of a new key.
 * @param options the account, the storage, the folder, and the database if there is one
 * @returns the backups; keep them for as long as the account
 * @throws `configuration` if an option is missing or unknown, or the page is not served over HTTPS or from localhost
 * @group Start here
 * @example
 * const ofNotes = openBackups({ account, remote, folder: 'notes' });
 */
export function openBackups(options: BrowserBackupsOptions): Backups {
  requireGlobal('isSecureContext', 'use the `openBackups` of your platform');
  if (!isSecureContext) fail('configuration', 'serve the page over HTTPS, or from localhost');
  const { database = [], ...common } = options ?? {};
  const folder = locate(String(common.folder ?? ''));
  if (folder === '') fail('configuration', 'pass "folder": the name of a folder for the app’s data');

  const files = new FilesWithDatabases();
  const setup = { files, folder: `${folder}/${OWN_FOLDER}/databases`, start: () => backups.start() };
  const hosted = [database].flat().map((given): HostedDatabase => {
    if (typeof given?.host !== 'function')
      fail('configuration', 'make "database" with sqliteDatabase or exportedDatabase');
    const path = locate(given.path, folder);
    return given.host({
      ...setup,
      path,
      keepAsReplaced: (id, content) => Backups.keepAsReplaced(backups, path, id, content),
    });
  });
  for (const one of hosted) files.databases.set(one.path, one);
  const [first, ...others] = hosted;
  const listed: AppDatabases | undefined = first && [first, ...others];
  const backups: Backups = new Backups({ ...common, database: listed }, browserPlatform(files, folder));
  return backups;
}
