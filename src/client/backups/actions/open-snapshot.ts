/** Opens a snapshot for the app to read. Whoever only holds the device gets nothing that the app does not show. */
import { fail } from '#protocol/base';
import { BackupAccount } from '../../account/backup-account.ts';
import type { Snapshot } from '../../history/snapshot.ts';
import type { BackupsContext } from '../context.ts';
import { hasData, presentDatabases, sizeOfFile, stampOfDatabases } from '../local/app-data.ts';
import { findSource } from '../remote/sources.ts';
import { isForeign } from '../state/record.ts';

export async function openSnapshot(context: BackupsContext, id: string): Promise<Snapshot> {
  const source = await findSource(context, id);
  if (source === undefined) fail('missing', `there is no snapshot ${id} that this device’s keys open`);
  const snapshot = await source.remote.history.open({ id, ...context.control });
  const { person } = BackupAccount.runnerOf(context.account);
  if (person.hasTyped(source.remote.key) || (await showsNothingNew(context, snapshot))) return snapshot;

  const refusal = await person.refusalFor('openBackup', context.control.signal);
  if (refusal !== undefined) fail('not-allowed', refusal.message, { reason: refusal.reason });
  return snapshot;
}

/** Tells whether a restore is about to bring this snapshot, or the device still has all of its data. */
async function showsNothingNew(context: BackupsContext, snapshot: Snapshot): Promise<boolean> {
  const { record, database, layout, owner } = context;
  const { id } = snapshot.info;
  if (isForeign(record, owner)) return false;
  if (id === record.chosen) return true;
  await context.files.refresh?.(layout.folder);

  // Even the last backup has the messages and files that were deleted since.
  if (id !== (record.last?.id ?? record.restoredFrom) || !(await hasData(context))) return false;
  // A backup that has failed leaves a new stamp, but clears `change` if the app had written before it.
  const isUnwritten =
    record.change !== undefined && (await stampOfDatabases(context)) === record.databaseStamp;
  if (database !== undefined && !isUnwritten) return false;
  const databases = (await presentDatabases(context)).map(({ file }) => file);
  const names = [layout.main, ...databases].map((file) => layout.nameIn(snapshot, file));
  return snapshot.items.every(
    ({ name, bytes }) => names.includes(name) || sizeOfFile(context, name) === bytes,
  );
}
