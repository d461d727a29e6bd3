/**
 * Defines `BackupPolicy`: information about the app's data that `Backups` passes to a backup. Callers of the
 * low-level history do not pass it.
 */
import type { DataChange, SizedItem } from '../format/record.ts';
import type { Contents, Published } from '../lineage/descent.ts';
import type { VanishedFile } from '../lineage/vanished.ts';
import type { SkippedItem } from '../types.ts';

/** A loss inside databases or files that still exist. Only a restore of the whole snapshot before it undoes that. */
export interface ReportedLoss {
  /** The last snapshot from before the loss. */
  readonly snapshot: string;
  readonly timeMs: number | undefined;
  /** The snapshots that are protected from pruning because of the loss. */
  readonly held: readonly string[];
  /** True if a database has become corrupt. */
  readonly isCorruption?: boolean | undefined;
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
  /** The files that the device knows to have vanished. Those that the parent lacks come from their own snapshots. */
  readonly vanished: readonly VanishedFile[];
  /** About how many bytes the sweep may upload again. */
  readonly sweepBytes: number;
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
  /** Tells whether the app shortens this file on purpose. */
  isRewritten(name: string): boolean;
  /** Counts the files and folders that make the snapshot partial. */
  countSkipped?(skipped: readonly SkippedItem[]): number;
  /** Measures the database in a snapshot whose record lacks its size. */
  databaseIn(snapshot: string): Promise<SizedItem | undefined>;
  /** Called before the snapshot is published, so that no interruption hides the loss. */
  onLoss(loss: ReportedLoss): Promise<void>;
  /** Likewise, with the vanished files that the new snapshot carries or cannot carry. */
  onVanished(files: readonly VanishedFile[]): Promise<void>;
  /** Called if the storage's listing lacks a pack of the previous snapshot. */
  onMissingPacks(): void;
  /** Lets the app run during long work. */
  yieldToEventLoop(): Promise<void>;
  onPublished(published: Published, contents: Pick<Contents, 'manifest' | 'vanished'>): void;
}
