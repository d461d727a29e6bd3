/** Defines `Base`, an earlier snapshot that a backup builds on. */
import type { Manifest } from '../format/manifest.ts';

/** A snapshot whose manifest a backup has read. */
export interface Base {
  readonly id: string;
  readonly manifest: Manifest;
  /** False if a part of the manifest is damaged. */
  readonly isIntact: boolean;
  /** False if a thief may have made the snapshot. */
  readonly isBelieved: boolean;
}
