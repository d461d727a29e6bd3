/** What an app passes to `Backups`. */
import type { BackupAccount } from '../backup-account/backup-account.ts';
import type { ConfirmOptions } from '../backup-account/options.ts';
import type { HistoryStorage } from '../history/storage/storage.ts';
import type { HistoryCallOptions, HistoryOptions } from '../history/types.ts';

/** Runs one SQL statement, and returns its rows: each as an array, or as an object with the columns in their order. */
export type Query = (sql: string) => readonly object[] | Promise<readonly object[]>;

/** The app's SQLite database. Only one process may have it open. */
export interface AppDatabase {
  /** Its file: a name in the folder, or an absolute path. */
  readonly path: string;
  /**
   * Lends the app's connection: call `use`, and run nothing else on that connection until it has ended. In Node, a
   * synchronous `query` needs no lock, because `use` then does all its work before it returns. `use` never throws.
   */
  withConnection(use: (query: Query) => Promise<void>): unknown;
  /** For a restore: close every connection, await `replace`, and only then open the database again. `replace` never throws. */
  whileClosed(replace: () => Promise<void>): unknown;
}

/** Options of `openBackups`. */
export interface BackupsOptions extends Pick<HistoryOptions, 'device' | 'retryDelaysMs'> {
  /** Keeps the key. */
  readonly account: BackupAccount;
  /** Where the backups are, such as `serverStorage({ url, headers })`. */
  readonly remote: HistoryStorage;
  /** The app's data. All files below it are backed up. */
  readonly folder: string;
  /** Without it, the folder may have no database that is open. */
  readonly database?: AppDatabase | undefined;
  /** How much a backup downloads once a week to verify contents. By default 10 MB. */
  readonly checkBytesPerWeek?: number | undefined;
  /** After so many days without a backup there is an alert. By default 3. */
  readonly overdueDays?: number | undefined;
  /** `false` stores files uncompressed. The database is always compressed. */
  readonly compressFiles?: boolean | undefined;
}

/** Options of the calls of `Backups` that can lose something. */
export interface BackupsActionOptions extends ConfirmOptions, HistoryCallOptions {}

/** Options of `Backups.restore`. */
export interface BackupsRestoreOptions extends BackupsActionOptions {
  /** A snapshot from `list`. By default the unfinished restore goes on, or else the latest backup is taken. */
  readonly id?: string | undefined;
}
