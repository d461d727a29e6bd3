/**
 * Encodes and decodes a snapshot's record: the small object whose presence says that a backup has finished
 * (docs/spec/history.md).
 */

import { decodeText, id } from '#protocol/api';
import { concatBytes, DAY_MS, fromUtf8, type Id, idFromBytes, idToBytes, NO_ID, utf8 } from '#protocol/base';
import * as v from '#protocol/schema';
import { parseRecord, serialiseRecord } from '../../vault/device-state/versioned-json.ts';
import { TAG_BYTES } from '../primitives.ts';
import { paddedSize, roundUp } from './cipher.ts';
import { ID_LENGTH } from './epoch.ts';

export const RECORD_BYTES_MAX = 1 << 20;
/** The most digests in `accepted` that fit into a record. */
export const ACCEPTED_MAX = 10_000;
const PADDING_STEP = 1024;
/** The latest time that a `Date` can represent. */
const LAST_DATE_MS = 8.64e15;

const WORD_BYTES = 32;
export const DEVICE_LENGTH_MAX = 100;
export const DATABASE_KEY_LENGTH_MAX = 1024;
/**
 * The allowed lengths of a mark (a lineage marker). A shorter one is hardly random, so two unrelated
 * databases could share it.
 */
export const MARK_LENGTH = { min: 16, max: 64 };

/** Returns the day number of a time, in UTC so that all devices agree. */
export const dayOf = (timeMs: number): number => Math.floor(timeMs / DAY_MS);

/** Clamps a time to the range that a record allows, so that a wrong clock never stops a backup. */
export const clampTime = (timeMs: number): number =>
  Math.min(Math.max(Math.floor(timeMs) || 0, 0), LAST_DATE_MS);

/** The time and mark (lineage marker) of the first backup that had the data's current content. */
export interface DataChange {
  readonly timeMs: number;
  readonly mark: string;
}

export interface SizedItem {
  readonly name: string;
  readonly bytes: number;
}

/** How a snapshot relates to the snapshots that existed when it was made. */
export interface Lineage {
  readonly device: string;
  /** The device's random name, set if the app supplied its own `device`, which two devices may share. */
  readonly installation?: string;
  /** The snapshot's parent, and further snapshots that it descends from, directly or not. */
  readonly continues: readonly string[];
  /** The other snapshots that had no descendant. A device expects to find them in the storage. */
  readonly rivals: readonly string[];
  /** The last few marks (lineage markers) in the snapshot's data. The last one identifies this snapshot. */
  readonly marks?: readonly string[];
  /**
   * Ancestors that are protected from pruning, and left out of `continues`, until the app confirms a loss.
   */
  readonly held?: readonly string[];
  /** Ancestors that release 0.9 has protected because files had vanished since. The next backup carries those files. */
  readonly heldForFiles?: readonly string[];
  /** The `held` snapshots that stay listed as a device's backup, as after a cancelled restore, with no alert. */
  readonly onOffer?: readonly string[];
  readonly change?: DataChange;
  /** The marks of the last changes in other heads (snapshots without descendants), if this data includes them. */
  readonly includes?: readonly string[];
  readonly appVersion?: string;
  /** For how many days the device keeps its earlier snapshots. */
  readonly keepDays?: number;
  /** How many days with a backup came before this snapshot's day in its line of descent. */
  readonly dayCount?: number;
  /**
   * Set if a restore has replaced this data with the snapshot that has `mark`. `ids` are the device's own backups
   * from before that restore.
   */
  readonly replaced?: { readonly ids: readonly string[]; readonly mark?: string };
  /** The item that is a SQLite database, with the size of its pages in use. */
  readonly database?: SizedItem;
  /** The app's further databases, each with the size of its pages in use. */
  readonly otherDatabases?: readonly SizedItem[];
  /** The app's key of these databases, if they are encrypted. */
  readonly databaseKey?: string;
  /** How many vanished files the snapshot carries. */
  readonly vanishedFiles?: number;
  /** The first day, counted as in `dayCount`, whose slot of packs has not been swept. */
  readonly sweptDays?: number;
  /** Set if the data has had no row and no file since its first backup. */
  readonly isEmpty?: boolean;
  /** Set if that database has damaged pages. */
  readonly isCorrupt?: boolean;
  /** The number of SQLite's findings about damaged pages. */
  readonly damage?: number;
  /** How many files and folders of the device a partial backup has skipped. */
  readonly skippedFiles?: number;
  /** When a release before 0.10 last made a backup in this storage, or 0. The records of those releases lack it. */
  readonly oldReleaseMs?: number;
  /**
   * A digest of the manifests under unknown keys, and the last pack that they can name (empty if there is
   * none).
   */
  readonly shared?: { readonly manifests: string; readonly lastPack: string };
}

export interface SnapshotRecord {
  readonly timeMs: number;
  readonly items: number;
  readonly bytes: number;
  /** The digest of the manifest. */
  readonly manifest: Id;
  /** The secrets of earlier epochs, the newest first. */
  readonly earlier: readonly Id[];
  /** The digests of the records under earlier keys that existed before the first record under this key. */
  readonly accepted: readonly Id[];
  /** Absent in records of release 0.5. */
  readonly lineage?: Lineage;
}

const sizedItem = v.object({ name: v.string(), bytes: v.int(0) });

const lineageSchema: v.Schema<Lineage> = v.object({
  device: v.text(DEVICE_LENGTH_MAX),
  installation: v.exactOptional(v.string()),
  continues: v.array(v.text(ID_LENGTH)),
  rivals: v.array(v.text(ID_LENGTH)),
  marks: v.exactOptional(v.array(v.string())),
  held: v.exactOptional(v.array(v.text(ID_LENGTH))),
  heldForFiles: v.exactOptional(v.array(v.text(ID_LENGTH))),
  onOffer: v.exactOptional(v.array(v.text(ID_LENGTH))),
  change: v.exactOptional(v.object({ timeMs: v.int(0, LAST_DATE_MS), mark: v.string() })),
  includes: v.exactOptional(v.array(v.string())),
  appVersion: v.exactOptional(v.text(DEVICE_LENGTH_MAX)),
  keepDays: v.exactOptional(v.int(1)),
  dayCount: v.exactOptional(v.int(0)),
  replaced: v.exactOptional(v.object({ ids: v.array(v.text(ID_LENGTH)), mark: v.exactOptional(v.string()) })),
  database: v.exactOptional(sizedItem),
  otherDatabases: v.exactOptional(v.array(sizedItem)),
  databaseKey: v.exactOptional(v.string()),
  vanishedFiles: v.exactOptional(v.int(0)),
  sweptDays: v.exactOptional(v.int(0)),
  isEmpty: v.exactOptional(v.boolean()),
  isCorrupt: v.exactOptional(v.boolean()),
  damage: v.exactOptional(v.int(0)),
  skippedFiles: v.exactOptional(v.int(0)),
  oldReleaseMs: v.exactOptional(v.int(0, LAST_DATE_MS)),
  shared: v.exactOptional(v.object({ manifests: v.string(), lastPack: v.string() })),
});

const schema: v.Schema<SnapshotRecord> = v.strictObject({
  timeMs: v.int(0, LAST_DATE_MS),
  items: v.int(0),
  bytes: v.int(0),
  manifest: id,
  earlier: v.array(id),
  accepted: v.array(id),
});

/**
 * Encodes the lineage as extra digests for `accepted`. Release 0.5 refuses a record with a new member, but
 * ignores digests that match nothing.
 */
function asDigests(lineage: object): Id[] {
  const text = utf8(JSON.stringify(lineage));
  const filled = utf8(' '.repeat(roundUp(text.length, WORD_BYTES)));
  filled.set(text);
  const words = [NO_ID];
  for (let at = 0; at < filled.length; at += WORD_BYTES)
    words.push(idFromBytes(filled.subarray(at, at + WORD_BYTES)));
  return words;
}

/**
 * Encodes a record. Nothing reads its `isDefault` any more. But releases 0.6 to 0.8 take a record without it for
 * damaged, so a forgotten device with such a release would prune the other devices' backups.
 */
export function encodeRecord({ lineage, ...record }: Required<SnapshotRecord>): Uint8Array {
  const { device, continues, ...rest } = lineage;
  const text = serialiseRecord(schema, {
    ...record,
    timeMs: clampTime(record.timeMs),
    accepted: [...record.accepted, ...asDigests({ device, continues, isDefault: true, ...rest })],
  });
  return padded(text);
}

/**
 * Encodes a stop record, which belongs to no snapshot. Releases before 0.10 cannot read the block format. They find
 * the later version here, change nothing, and ask for an update.
 *
 * The snapshots' own records keep version 1. Once an old release has rotated the key, it takes a record with a later
 * version for damage, and its prune would delete that snapshot.
 */
export const encodeStopRecord = (): Uint8Array => padded(JSON.stringify({ version: 2 }));

const padded = (text: string): Uint8Array =>
  utf8(text.padEnd(paddedSize(text.length + TAG_BYTES, PADDING_STEP) - TAG_BYTES));

/**
 * Decodes a record, and extracts its lineage from `accepted`.
 * @throws `malformed`; `unrecognised` if a later release wrote it
 */
export function decodeRecord(encoded: Uint8Array): SnapshotRecord {
  const record = parseRecord(schema, fromUtf8(encoded), 'the record of a snapshot');
  const end = record.accepted.indexOf(NO_ID);
  if (end < 0) return record;
  const text = fromUtf8(concatBytes(...record.accepted.slice(end + 1).map(idToBytes)));
  const lineage = decodeText(lineageSchema, text, 'the lineage of a snapshot');
  // Release 0.9 lists these in both members.
  const held = lineage.held?.filter((id) => !lineage.heldForFiles?.includes(id));
  return {
    ...record,
    accepted: record.accepted.slice(0, end),
    lineage: { ...lineage, ...(held && { held }) },
  };
}
