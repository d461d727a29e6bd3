/** Updates the record when a restore takes effect, is undone, or is cancelled. Pure. */
import { describeUnopenable } from './messages.ts';
import {
  type BackupRecord,
  type DatabaseSwap,
  matcherOf,
  namesIn,
  type RecordChange,
  type SwapUndo,
  withAwaited,
  withoutAwaited,
  withVanished,
} from './record.ts';

/**
 * Updates the record after a restore has replaced the database. It keeps the vanished files,
 * adds those that the restored snapshot carries, and forgets the other losses. The snapshots of those stay, and the next
 * backup raises their alerts again if needed.
 * @param databaseStamp undefined if the app may have written to the restored database
 */
export function afterCommit(
  record: BackupRecord,
  swap: DatabaseSwap,
  databaseStamp: string | undefined,
  nowMs: number,
): RecordChange {
  const { mark, change, staysOnOffer, databaseItems = [], earlierDeletions = record.deleted.length } = swap;
  const deleted = record.deleted.slice(earlierDeletions);
  const isDeleted = matcherOf(deleted);
  const awaited = { ...swap.awaited, files: swap.awaited.files.filter(({ name }) => !isDeleted(name)) };
  const restored = new Set([...namesIn([awaited]), ...databaseItems]);
  const sizes = new Map(awaited.files.map(({ name, bytes }) => [name, bytes]));
  const vanished = record.vanished.map((file) => ({
    ...file,
    mayBeBack: sizes.get(file.name) === file.bytes,
  }));
  return {
    commit: undefined,
    chosen: undefined,
    problem: undefined,
    last: undefined,
    lastBeforeRestore: record.last?.id ?? record.lastBeforeRestore,
    sinceMs: nowMs,
    deleted,
    replaced: [],
    isNew: false,
    otherBackup: undefined,
    onOffer: staysOnOffer ? [awaited.snapshot] : [],
    unreadable: [],
    changing: [],
    corruptSince: undefined,
    vacuumed: undefined,
    mark,
    change,
    databaseStamp,
    restoredFrom: awaited.snapshot,
    proposed: undefined,
    ...withAwaited({ ...record, ...withoutAwaited(record, (name) => restored.has(name)) }, [awaited]),
    losses: [],
    ...withVanished({ ...record, vanished, deleted }, swap.vanished ?? []),
  };
}

/**
 * Updates the record after the person has cancelled a restore. The data now descends from a snapshot whose files it
 * will never have, so that snapshot must stay listed as a device's backup. So must the device's own earlier backup,
 * which the person may have wanted to keep. Vanished files go back to their alert instead.
 */
export function afterCancel(record: BackupRecord): RecordChange {
  const { awaited, deleted, onOffer, lastBeforeRestore } = record;
  const open = awaited.filter(
    ({ hasEnded, files }) => !hasEnded && files.some(({ item }) => item === undefined),
  );
  const offered = open.map(({ snapshot }) => snapshot);
  if (offered.length > 0 && lastBeforeRestore !== undefined) offered.push(lastBeforeRestore);
  return {
    chosen: undefined,
    problem: undefined,
    awaited: awaited.filter(({ hasEnded }) => hasEnded),
    deleted: [...deleted, ...namesIn(open)],
    onOffer: [...onOffer, ...offered],
  };
}

/** Updates the record after the old databases have come back, because the app could not open the restored ones. */
export function afterUndo(
  { source, deleted }: BackupRecord,
  swap: DatabaseSwap,
  undo: SwapUndo,
  isGone: (name: string) => boolean,
): RecordChange {
  const message = describeUnopenable(source, undo.stamp !== swap.stamp);
  return {
    commit: undefined,
    chosen: undefined,
    source: undefined,
    // Later deletions concern the refused data, unless a file of the device has really gone.
    deleted: deleted.filter((name, at) => at < (swap.earlierDeletions ?? deleted.length) || isGone(name)),
    problem: { code: 'store-unavailable', message, detail: undo.detail },
  };
}
