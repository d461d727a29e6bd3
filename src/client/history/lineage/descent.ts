/** Defines the types that a backup and the lineage rules (rules.ts) pass to each other. */
import type { Catalogue } from '../catalogue.ts';
import type { Manifest } from '../format/manifest.ts';
import type { Lineage } from '../format/record.ts';
import type { GoneItem, SkippedItem } from '../types.ts';
import type { Base } from './base.ts';
import type { FoundVanished, VanishedSources } from './vanished.ts';

/**
 * Reads a snapshot's manifest. Returns undefined unless the snapshot is trusted, and its manifest opens at
 * least in part.
 */
export type ReadBase = (id: string) => Promise<Base | undefined>;

/** The contents of a new snapshot whose chunks are uploaded. */
export interface Contents {
  readonly manifest: Manifest;
  readonly skipped: readonly SkippedItem[];
  readonly vanished: FoundVanished;
  /** As in `Lineage`. */
  readonly sweptDays: number | undefined;
}

export interface Judgement {
  readonly lineage: Lineage;
  readonly gone: readonly GoneItem[];
  /** Reports or saves the loss before the record is written. */
  beforeRecord(): Promise<void>;
}

export interface Published {
  readonly id: string;
  readonly lineage: Lineage;
  readonly gone: readonly GoneItem[];
  /** The catalogue as it was just before the snapshot was published. */
  readonly catalogue: Catalogue;
}

/** The earlier snapshots that a backup's data comes from, as found for one try of the backup. */
export interface Descent {
  /** The snapshots whose data the device has had. */
  readonly sources: readonly string[];
  /** The protected and pinned snapshots. Their data may come back, as when a memory card is put in again. */
  readonly kept: readonly string[];
  /** The items that a restore has not downloaded yet. */
  readonly pending: readonly string[];
  /** The manifests in which to look for the last copy of an unreadable item, in order. */
  readonly lastCopies: readonly Manifest[];
  /** Set for a backup of `Backups`. */
  readonly vanished: VanishedSources | undefined;
  /** The days whose slots are due for the sweep. */
  readonly sweepDays: { readonly firstDay: number; readonly today: number };
  judge(catalogue: Catalogue, contents: Contents): Promise<Judgement>;
}
