/** Defines the options that an app passes to `Backups`. */
import type { BackupAccount } from '../account/backup-account.ts';
import type { ConfirmOptions } from '../account/options.ts';
import type { HistoryStorage } from '../history/storage/storage.ts';
import type { HistoryOptions } from '../history/types.ts';
import type { CallOptions } from '../vault/results.ts';
import type { BackupsProgress } from './state/types.ts';

/** Runs one SQL statement, and returns its rows: each as an array, or as an object with the columns in their order. */
export type Query = (sql: string) => readonly object[] | Promise<readonly object[]>;

/** Makes a connection overwrite what it deletes. Otherwise deleted rows stay in the file, and so in its backups. */
export const SECURE_DELETE = 'PRAGMA secure_delete = ON';

/** The app's SQLite database. Only one process may have it open. */
export interface AppDatabase {
  /** The database's file: a name in the folder, or an absolute path. */
  readonly path: string;
  /**
   * Gives the SDK the app's connection: call `use`, and run nothing else on that connection until it has ended. In
   * Node, a synchronous `query` needs no lock, because `use` then does all its work before it returns. `use` never
   * throws.
   */
  withConnection(use: (query: Query) => Promise<void>): unknown;
  /**
   * Opens a read-only connection with the app's own SQLite library, awaits `use`, and closes it. In Node and in WAL
   * mode, a large database is then backed up while the app keeps running. `query` must be synchronous if that of
   * `withConnection` is. The integrity check takes seconds, and runs on `slowQuery`, which should use a connection
   * on another thread.
   */
  withReader?(use: (query: Query, slowQuery?: Query) => Promise<void>): unknown;
  /**
   * For a restore: close every connection, await `replace`, and only then open the database again. `replace` never
   * throws. If your app cannot use the database, close the connection and throw: the restore is then undone.
   */
  whileClosed(replace: () => Promise<void>): unknown;
  /** Opens the app's connection, unless it is open. `Backups.start` calls it. */
  open?(): unknown;
}

/**
 * All databases that the app keeps open. The first one gets the SDK's marks. A path stands for a database that is
 * attached to the connection before it. Their file names must differ.
 */
export type AppDatabases = readonly [AppDatabase, ...(AppDatabase | string)[]];

/** Access to the key of an encrypted database, as any string of up to 1,024 characters. */
export interface DatabaseKey {
  /** Returns the key that opens the database now. Each snapshot keeps it. */
  get(): string | undefined | Promise<string | undefined>;
  /**
   * Saves the key with which the app opens the database from now on. A restore calls it while the database is
   * closed. The key is empty if a restore is undone, and the database that comes back is not encrypted.
   */
  set(key: string): unknown;
}

/** Options of `openBackups`. */
export interface BackupsOptions extends Pick<HistoryOptions, 'device' | 'retryDelaysMs'> {
  /** The account that keeps the backup key. */
  readonly account: BackupAccount;
  /** Where the backups are, such as `serverStorage({ url, headers })`. By default the account's `remote`. */
  readonly remote?: HistoryStorage | undefined;
  /** The app's data. All files below it are backed up. */
  readonly folder: string;
  /** The app's SQLite database, or a list of them. An open database that is not listed is neither backed up nor restored. */
  readonly database?: AppDatabase | AppDatabases | undefined;
  /** Required if the databases are encrypted: their common key, or `kept-elsewhere` if a new device gets that key by other means. */
  readonly databaseKey?: DatabaseKey | 'kept-elsewhere' | undefined;
  /**
   * The files and folders that are neither backed up nor restored, by their paths in `folder`. In a part of a path,
   * `*` stands for any text. A pattern that begins with `*` applies in all folders: `['cache', '*.tmp']`.
   * A pattern must not contain `!`, `?`, `[` or `{`.
   */
  readonly exclude?: readonly string[] | undefined;
  /** The files that your app empties or shortens on purpose, such as logs, as patterns like those of `exclude`. */
  readonly rewrites?: readonly string[] | undefined;
  /** The paths in `folder` that may be links to folders, such as `['media']`. No other link is followed. */
  readonly followLinks?: readonly string[] | undefined;
  /** For how many days this device's earlier backups are kept. Default: 30. */
  readonly keepDays?: number | undefined;
  /** Your app's version, in up to 100 characters. It is listed with each snapshot. */
  readonly appVersion?: string | undefined;
  /** How much a backup downloads once a week to verify contents. By default 10 MB. */
  readonly checkBytesPerWeek?: number | undefined;
  /** The number of days without a backup after which there is an alert. Default: 3. */
  readonly overdueDays?: number | undefined;
  /** `false` stores files uncompressed. The database is always compressed. */
  readonly compressFiles?: boolean | undefined;
  /** Set it if your app synchronises a person's devices by itself. Another device's backup then raises no alert. */
  readonly syncsDevices?: boolean | undefined;
}

/** Options of the calls of `Backups` that can take long. */
export interface BackupsCallOptions extends CallOptions {
  /** Called often. If it throws, the call ends. */
  readonly onProgress?: (progress: BackupsProgress) => void;
}

/** Options of the calls of `Backups` that can lose data, and so ask for confirmation. */
export interface BackupsActionOptions extends ConfirmOptions, BackupsCallOptions {}

/** Options of `Backups.restore`. */
export interface BackupsRestoreOptions extends BackupsActionOptions {
  /**
   * The id of a snapshot from `devices` or `list`. Without it, an unfinished restore continues, or the only backup
   * is restored, or the person is asked.
   */
  readonly id?: string | undefined;
}
