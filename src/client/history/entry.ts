/** Defines `Entry`, which is one snapshot in a catalogue, and reads the lineage in its record. Pure. */
import type { Opened } from './documents.ts';
import type { Lineage, SnapshotRecord } from './format/record.ts';
import type { SnapshotInfo } from './types.ts';

export interface Entry {
  readonly id: string;
  readonly status: SnapshotInfo['status'];
  readonly record?: Opened<SnapshotRecord>;
}

export interface Entries {
  /** The snapshots, newest first. */
  readonly entries: readonly Entry[];
}

export const lineageOf = (entry: Entry | undefined): Lineage | undefined =>
  entry?.status === 'ok' ? entry.record?.content.lineage : undefined;

export const lineagesOf = ({ entries }: Entries, ids: readonly string[]): Lineage[] =>
  entries.flatMap((entry) => (ids.includes(entry.id) && lineageOf(entry)) || []);

export const heldBy = (snapshots: Entries, ids: readonly string[]): string[] =>
  lineagesOf(snapshots, ids).flatMap(({ held = [], heldForFiles = [] }) => [...held, ...heldForFiles]);

export const markOf = (entry: Entry | undefined): string | undefined => lineageOf(entry)?.marks?.slice(-1)[0];

/** Tells whether the same device made both snapshots. A cloned device counts as the same. */
export const isSameDevice = (first: Lineage | undefined, second: Lineage | undefined): boolean =>
  first?.device === second?.device &&
  (!first?.installation || !second?.installation || first.installation === second.installation);
