/** The state and the results of `Backups`. A later release may add kinds of alerts, answers and members. */
import type { AccountAlert, AccountProblem } from '../../account/state/types.ts';
import type { HistoryProgress } from '../../history/types.ts';

/** The answers that the person can give to an alert about their data. */
export type AnswerId =
  /** Backs up now, and continues an unfinished restore. */
  | 'retry'
  /** Hides the alert. */
  | 'dismiss'
  /** Restores the snapshot or the files that the alert names. */
  | 'restore'
  /** Lets the data that the alert names expire from the backups. */
  | 'give-up'
  /** Deletes the backups of earlier days now. */
  | 'delete-backups'
  /** Deletes the backups that were made with another key. */
  | 'delete-other-key-backups'
  /** Deletes the backup of the device that the alert or its question names. */
  | 'delete-device-backup'
  /** Cancels an unfinished restore permanently. */
  | 'cancel-restore'
  /** Assigns the folder's data to this account. */
  | 'adopt'
  /** Downloads and checks all backups. */
  | 'verify';

/** One button of an alert. */
export interface Answer {
  readonly id: AnswerId;
  /** The button's label, in English. */
  readonly label: string;
}

/** Something that takes space in the storage. */
export interface SpaceHolder {
  /**
   * A device's backup with its older snapshots; snapshots kept for an open alert; data that restores have replaced;
   * or all backups of another key.
   */
  readonly kind: 'device' | 'vanished-data' | 'vanished-files' | 'replaced-data' | 'other-key';
  /** A label for display, in English. */
  readonly label: string;
  /** For a device: its backup, which `deleteBackup` takes. */
  readonly snapshotId?: string | undefined;
  /** All bytes that it uses. Most of them are shared with other holders. */
  readonly bytes: number;
  /** The bytes that no other device's backup uses. */
  readonly ownBytes: number;
}

/** The result of `Backups.usage`. */
export interface BackupsUsage {
  /** The size of all objects in the storage. */
  readonly bytes: number;
  readonly holders: readonly SpaceHolder[];
}

/** The progress of a `Backups` call. Show `bytes` of `totalBytes`: that ratio never decreases during the call. */
export interface BackupsProgress extends HistoryProgress {
  /**
   * The current phase. A restore fetches the `database`, uploads the `replaced-data`, and fetches the `files`.
   * `erase` makes a `backup`, a `repack` and a `check`.
   */
  readonly phase: 'backup' | 'database' | 'replaced-data' | 'files' | 'repack' | 'check';
}

/** The backup that an alert is about. */
interface NamedBackup {
  readonly snapshotId: string;
  readonly timeMs?: number | undefined;
  readonly changedAtMs?: number | undefined;
  readonly device?: string | undefined;
}

/**
 * The kind and details of an alert about the data. Times are milliseconds since 1970, and names are paths in the
 * folder.
 */
export type DataAlertDetails =
  /** This device has not restored, and there is a backup with other data. It is urgent only on its first day. */
  | ({ readonly kind: 'other-backup' } & NamedBackup)
  /** Another device's data has not changed for 90 days. Unless it `isRestored`, that backup may be its only copy. */
  | ({ readonly kind: 'idle-backup'; readonly isRestored: boolean } & NamedBackup)
  /** A restore was interrupted before it had replaced the database. */
  | ({ readonly kind: 'unfinished-restore' } & NamedBackup)
  /** The data that a restore replaced at `timeMs` exists only on this device. Urgent once a backup is overdue. */
  | { readonly kind: 'replaced-data'; readonly timeMs: number }
  /** The folder has another account's data, so it is neither backed up nor replaced. */
  | { readonly kind: 'other-account' }
  /** Most of the database's content has vanished since this snapshot, or most of the files' content. */
  | { readonly kind: 'vanished-data'; readonly snapshotId: string; readonly timeMs?: number | undefined }
  /** These files are missing or have lost their end, and the app has not announced it. Urgent if ten went at once. */
  | { readonly kind: 'vanished-files'; readonly names: readonly string[] }
  /** A restore has not delivered these files. With `hasEnded`, they are damaged, or other files block them. */
  | { readonly kind: 'unrestored-files'; readonly names: readonly string[]; readonly hasEnded: boolean }
  /** The quota is full. Backups leave out the files in `names`. If it is empty, not even the database fits. */
  | {
      readonly kind: 'storage-full';
      readonly names: readonly string[];
      readonly neededBytes: number;
      readonly holders: readonly SpaceHolder[];
    }
  /** These files cannot be read, or are links. A name that ends with `/` stands for a whole folder. */
  | { readonly kind: 'unreadable-files'; readonly names: readonly string[] }
  /** These files were written while the last backup read them. It has their earlier content, if any. */
  | { readonly kind: 'changing-files'; readonly names: readonly string[] }
  /** The storage has lost these snapshots, or parts of them. */
  | { readonly kind: 'damaged-backups'; readonly snapshotIds: readonly string[] }
  /** This device's database is corrupt. If backups still work, `snapshotId` is the last one before the damage. */
  | { readonly kind: 'corrupt-database'; readonly snapshotId?: string; readonly timeMs?: number | undefined }
  /** There has been no backup for some days. The message says why. */
  | { readonly kind: 'no-recent-backup' }
  /** The key was replaced, and whoever has the old one may have damaged data that backups still use. */
  | { readonly kind: 'check-due' };

/** An alert about the data that needs the person's attention. */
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
  /** The part that an unfinished restore downloads next. At `files`, the database is already restored. */
  readonly restoring?: 'database' | 'files';
  /** The progress of the running call, updated in steps of one percent. */
  readonly progress?: BackupsProgress;
  /** True while a backup, a restore, an answer or an erasure runs. */
  readonly isBusy: boolean;
}

/** The result of `Backups.backUp`. */
export interface BackupResult {
  /**
   * `done`: all data is backed up. `partial`: all but the files that an alert names. `skipped`: backups are off, this
   * device lacks the key or any data, or the folder is another account's. `failed`: there is no new backup.
   */
  readonly kind: 'done' | 'partial' | 'skipped' | 'failed';
  /** The message for the person, in English. */
  readonly message: string;
  /** The urgent alerts. Show each as a system notification, whatever the `kind`. */
  readonly urgentAlerts: readonly BackupAlert[];
  /** Why there is no backup, or why a step after it failed. */
  readonly problem?: AccountProblem;
  /** For the developer: the first findings of SQLite's check, such as a search index that lacks rows. */
  readonly databaseFindings?: readonly string[];
  /** Whether a retry before the next scheduled backup may succeed. */
  readonly isRetryable: boolean;
}
