/** What `Backups` knows of the app's data, and a low-level caller does not. */
import type { SizedItem } from '../format/record.ts';

export interface Loss {
  /** The items that are absent or empty now, with the sizes that they had. */
  readonly files: readonly SizedItem[];
  /** Much is gone from inside items that are still there, so only a restore of the whole snapshot undoes it. */
  readonly needsRollback: boolean;
}

export interface ReportedLoss extends Loss {
  /** The last snapshot from before it. */
  readonly snapshot: string;
  readonly timeMs: number | undefined;
  /** The snapshots that are held because of it. */
  readonly held: readonly string[];
}

export interface BackupPolicy {
  /** The items that a restore has yet to bring. They keep their copies. */
  readonly awaited: readonly string[];
  /** The snapshots of open questions. The backup that raised one may have been interrupted before its record. */
  readonly held: readonly string[];
  readonly database: SizedItem | undefined;
  /** Tells whether the app has deleted this item on purpose. */
  isDeleted(name: string): boolean;
  /** Measures the database in a snapshot whose record lacks its size. */
  databaseIn(snapshot: string): Promise<SizedItem | undefined>;
  /** Called before the snapshot is published, so that no interruption hides the loss. */
  onLoss(loss: ReportedLoss): Promise<void>;
  /** Called if the listing lacks a pack of the snapshot before. */
  onMissingPacks(): void;
}
