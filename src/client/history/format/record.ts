/** The small record whose presence says that a backup has finished (docs/spec/history.md). */

import { id } from '#protocol/api';
import { fromUtf8, type Id, utf8 } from '#protocol/base';
import * as v from '#protocol/schema';
import { parseRecord, serialiseRecord } from '../../versioned-json.ts';
import { TAG_BYTES } from '../primitives.ts';
import { paddedSize } from './cipher.ts';

export const RECORD_BYTES_MAX = 1 << 20;
/** So many fit into a record. */
export const ACCEPTED_MAX = 10_000;
const PADDING_STEP = 1024;
/** The last time that a `Date` can show. */
const LAST_DATE_MS = 8.64e15;

export interface SnapshotRecord {
  readonly timeMs: number;
  readonly items: number;
  readonly bytes: number;
  /** The digest of the manifest. */
  readonly manifest: Id;
  /** The secrets of earlier epochs, the newest first. */
  readonly earlier: readonly Id[];
  /** The digests of the records under earlier keys that were there before the first one under this key. */
  readonly accepted: readonly Id[];
}

const schema: v.Schema<SnapshotRecord> = v.strictObject({
  timeMs: v.int(0, LAST_DATE_MS),
  items: v.int(0),
  bytes: v.int(0),
  manifest: id,
  earlier: v.array(id),
  accepted: v.array(id),
});

export function encodeRecord(record: SnapshotRecord): Uint8Array {
  // No clock is so wrong that it stops a backup.
  const timeMs = Math.min(Math.max(Math.floor(record.timeMs) || 0, 0), LAST_DATE_MS);
  const text = serialiseRecord(schema, { ...record, timeMs });
  return utf8(text.padEnd(paddedSize(text.length + TAG_BYTES, PADDING_STEP) - TAG_BYTES));
}

/** @throws `malformed`; `unrecognised` if a later release wrote it */
export const decodeRecord = (encoded: Uint8Array): SnapshotRecord =>
  parseRecord(schema, fromUtf8(encoded), 'the record of a snapshot');
