/**
 * Defines `LineageRules`, which relate a new backup to earlier snapshots. There is one implementation for
 * backups with marks, and one for those without.
 */
import type { Catalogue } from '../catalogue.ts';
import type { Manifest } from '../format/manifest.ts';
import type { Lineage } from '../format/record.ts';
import type { GoneItem, SkippedItem } from '../types.ts';

/** A snapshot whose manifest a backup has read. */
export interface Base {
  readonly id: string;
  readonly manifest: Manifest;
  /** False if a part of the manifest is damaged. The positions of its items are then unknown. */
  readonly isIntact: boolean;
  /** Whether this is the device's last snapshot. */
  readonly isOwn: boolean;
  /** False if a thief may have made the snapshot. */
  readonly isBelieved: boolean;
}

/**
 * Reads a snapshot's manifest. Returns undefined unless the snapshot is trusted, and its manifest opens at
 * least in part.
 */
export type ReadBase = (id: string) => Promise<Base | undefined>;

/** A snapshot whose chunks are stored. */
export interface Contents {
  readonly manifest: Manifest;
  readonly skipped: readonly SkippedItem[];
  /** The intact manifests that were read, by their ids. */
  readonly bases: ReadonlyMap<string, Manifest>;
}

export interface Judgement {
  readonly lineage: Lineage;
  readonly gone?: readonly GoneItem[];
  /** Updates the device's state before the record is written, as `afterRecord` does afterwards. */
  beforeRecord(id: string): Promise<void>;
  afterRecord(id: string): Promise<void>;
}

/** The earlier snapshots that a backup's data comes from, as found for one try of the backup. */
export interface Descent {
  /** The snapshots whose data the device has had. */
  readonly sources: readonly string[];
  /** The protected and pinned snapshots. Their data may come back, as when a memory card is put in again. */
  readonly kept?: readonly string[];
  /** Whether the device has finished a restore of one of the sources since its last backup. */
  readonly hasRestored?: boolean;
  /** The items that a restore has not downloaded yet. */
  readonly pending: readonly string[];
  /** Returns the manifests in which to look for the last copy of an unreadable item, in order. */
  lastCopiesIn(bases: readonly Base[]): Manifest[];
  judge(catalogue: Catalogue, contents: Contents): Promise<Judgement>;
}

export interface LineageRules {
  descentIn(catalogue: Catalogue, read: ReadBase): Promise<Descent>;
}
