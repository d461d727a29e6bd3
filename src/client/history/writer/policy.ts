/**
 * Defines `BackupPolicy`: information about the app's data that `Backups` passes to a backup. Callers of the
 * low-level history do not pass it.
 */
import type { Manifest } from '../format/manifest.ts';
import type { DataChange, SizedItem } from '../format/record.ts';
import type { Published } from '../lineage/descent.ts';
import type { SkippedItem } from '../types.ts';

export interface Loss {
  /** The items that are absent or empty now, with the sizes that they had. */
  readonly files: readonly SizedItem[];
  /**
   * True if much is gone from inside items that still exist. Only a restore of the whole snapshot undoes
   * that.
   */
  readonly needsRollback: boolean;
  /** True if the rollback is needed because the database has become corrupt. */
  readonly isCorruption?: boolean;
}

export interface ReportedLoss extends Loss {
  /** The last snapshot from before the loss. */
  readonly snapshot: string;
  readonly timeMs: number | undefined;
  /** The snapshots that are protected from pruning because of the loss. */
  readonly held: readonly string[];
}

/** A `VACUUM` of the SDK, which shrinks the database without any loss. */
export interface Vacuumed {
  /** The last snapshot from before it. */
  readonly snapshot: string;
  /** The pages in use afterwards, as a fraction of those before, in the database that has shrunk most. */
  readonly fraction: number;
}

export interface BackupPolicy {
  /** The items that a restore has not downloaded yet. The new snapshot keeps their earlier copies. */
  readonly awaited: readonly string[];
  /**
   * The snapshots to protect because the person has not answered an alert about them. The backup that raised
   * the alert may have been interrupted before it wrote its record.
   */
  readonly held: readonly string[];
  /** The snapshots in `held` whose alert is about the database. */
  readonly heldForRollback: readonly string[];
  /** The snapshots that stay listed as a device's backup, because they were only partly restored. */
  readonly onOffer: readonly string[];
  /** The name of the item that has the marks (lineage markers). */
  readonly mainName: string;
  readonly database: SizedItem | undefined;
  readonly otherDatabases: readonly SizedItem[];
  readonly emptyFolders: readonly string[];
  /** False if the database is known to have none of the app's data. */
  readonly hasRows: boolean;
  readonly vacuumed?: Vacuumed | undefined;
  readonly databaseKey: string | undefined;
  /** The number of findings about damaged pages. The database check may still be running during the upload. */
  readonly damage: Promise<number>;
  /** The data's last known change, unless the app has written to the database since. */
  readonly change: DataChange | undefined;
  readonly appVersion: string | undefined;
  readonly keepDays: number;
  /** Set if a restore has replaced this data with the snapshot that has this mark. */
  readonly replacedBy: { readonly mark: string | undefined } | undefined;
  /** The snapshot whose data a restore has put in place since the last backup. */
  readonly restoredFrom: string | undefined;
  /** Tells whether the app has deleted this item on purpose. */
  isDeleted(name: string): boolean;
  /** Counts the files and folders that make the snapshot partial. */
  countSkipped?(skipped: readonly SkippedItem[]): number;
  /** Measures the database in a snapshot whose record lacks its size. */
  databaseIn(snapshot: string): Promise<SizedItem | undefined>;
  /** Called before the snapshot is published, so that no interruption hides the loss. */
  onLoss(loss: ReportedLoss): Promise<void>;
  /** Called if the storage's listing lacks a pack of the previous snapshot. */
  onMissingPacks(): void;
  /** Lets the app run during long work. */
  yieldToEventLoop(): Promise<void>;
  onPublished(published: Published, manifest: Manifest): void;
}
