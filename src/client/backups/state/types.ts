/** The state and the results of `Backups`. A later release may add kinds of alerts, answers and members. */
import type { AccountAlert, AccountProblem } from '../../backup-account/state/types.ts';

/** What the person can answer to an alert about their data. */
export type AnswerId =
  /** Backs up now, and continues an unfinished restore. */
  | 'retry'
  /** Hides the alert. */
  | 'dismiss'
  /** Restores the snapshot or the files that the alert names. */
  | 'restore'
  /** Lets the data that the alert names expire from the backups. */
  | 'give-up'
  /** Deletes the snapshots that the alert names now. */
  | 'delete-backups'
  /** Deletes the backups that were made with another key. */
  | 'delete-other-key-backups'
  /** Downloads and checks all backups. */
  | 'verify';

/** One button of an alert. */
export interface Answer {
  readonly id: AnswerId;
  /** The button's label, in English. */
  readonly label: string;
}

/** What an alert about the data is about. Times are milliseconds since 1970, and names are paths in the folder. */
export type DataAlertDetails =
  /** A snapshot has data that this device may lack. If it `isDefault`, a new device would restore that one. */
  | {
      readonly kind: 'other-backup';
      readonly snapshotId: string;
      readonly timeMs?: number | undefined;
      readonly device?: string | undefined;
      readonly isDefault: boolean;
    }
  /** Most of the database's content has vanished since this snapshot, or most of the files' content. */
  | { readonly kind: 'vanished-data'; readonly snapshotId: string; readonly timeMs?: number | undefined }
  /** These files are missing or empty, and the app has not said that it deleted them. */
  | { readonly kind: 'vanished-files'; readonly names: readonly string[] }
  /** A restore has not brought these files. If it `hasEnded`, they are damaged, or other files are in their place. */
  | { readonly kind: 'unrestored-files'; readonly names: readonly string[]; readonly hasEnded: boolean }
  /** The quota is full. Backups leave out these files; if there is none, not even the database fits. */
  | { readonly kind: 'storage-full'; readonly names: readonly string[]; readonly neededBytes: number }
  /** These files cannot be read, or are links. */
  | { readonly kind: 'unreadable-files'; readonly names: readonly string[] }
  /** The storage has lost these snapshots, or parts of them. */
  | { readonly kind: 'damaged-backups'; readonly snapshotIds: readonly string[] }
  /** The database on this device is corrupt, so backups have stopped. */
  | { readonly kind: 'corrupt-database' }
  /** There has been no backup for some days. The message says why. */
  | { readonly kind: 'no-recent-backup' }
  /** The key was replaced, and whoever has the old one may have damaged data that backups still use. */
  | { readonly kind: 'check-due' };

/** Something about the data that needs the person. */
export type DataAlert = DataAlertDetails &
  Omit<AccountAlert, 'kind'> & { readonly answers: readonly Answer[] };

/** An alert about the key, which its `actions` resolve, or about the data, which `Backups.answer` resolves. */
export type BackupAlert = DataAlert | (AccountAlert & { readonly answers: readonly Answer[] });

/** The state of `Backups`. Times are milliseconds since 1970. */
export interface BackupsState {
  /** The alerts about the key and the data, urgent ones first. Show them on every screen. */
  readonly alerts: readonly BackupAlert[];
  /** When the last backup of this device's data finished. */
  readonly lastBackupAtMs?: number;
  /** Why the last backup or restore did not finish. */
  readonly problem?: AccountProblem;
  /** Set while a restore is unfinished: what it fetches next. From `files` on, the app has its database. */
  readonly restoring?: 'database' | 'files';
  /** True while a backup, a restore, an answer or an erasure runs. */
  readonly isBusy: boolean;
}

/** The result of `Backups.backUp`. */
export interface BackupResult {
  /**
   * `done`: all data is backed up. `partial`: all but the files that an alert names. `skipped`: backups are off, or this
   * device lacks the key or any data. `failed`: there is no new backup.
   */
  readonly kind: 'done' | 'partial' | 'skipped' | 'failed';
  /** The message for the person, in English. */
  readonly message: string;
  /** The urgent alerts. Show each as a system notification, whatever the `kind`. */
  readonly urgentAlerts: readonly BackupAlert[];
  /** Why there is no backup, or why a step after it failed. */
  readonly problem?: AccountProblem;
  /** Whether a try before the next scheduled one may get further. */
  readonly isRetryable: boolean;
}
