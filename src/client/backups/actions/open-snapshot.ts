/** Opens a snapshot for the app to read. Whoever only holds the device gets nothing that the app does not show. */
import { fail } from '#protocol/base';
import { BackupAccount } from '../../account/backup-account.ts';
import type { Snapshot } from '../../history/snapshot.ts';
import type { BackupsContext } from '../context.ts';
import { hasData, sizeOfFile } from '../local/app-data.ts';
import { findSource } from '../remote/sources.ts';
import { isForeign } from '../state/record.ts';
import { plainFilesOf } from './deliver.ts';

export async function openSnapshot(context: BackupsContext, id: string): Promise<Snapshot> {
  const source = await findSource(context, id);
  if (source === undefined) fail('missing', `there is no snapshot ${id} that this device’s keys open`);
  const snapshot = await source.remote.history.open({ id, ...context.control });
  if (await showsNothingNew(context, snapshot)) return snapshot;

  const { person } = BackupAccount.runnerOf(context.account);
  const refusal = await person.refusalFor('openBackup', context.control.signal);
  if (refusal !== undefined) fail('not-allowed', refusal.message, { reason: refusal.reason });
  return snapshot;
}

/** Tells whether the device is restoring this snapshot, or still has all of its data. */
async function showsNothingNew(context: BackupsContext, snapshot: Snapshot): Promise<boolean> {
  const { record, database, owner } = context;
  const { id } = snapshot.info;
  if (isForeign(record, owner)) return false;
  if (id === record.chosen || record.awaited.some((group) => group.snapshot === id && !group.hasEnded))
    return true;

  // Even the last backup has the messages and files that were deleted since.
  if (id !== (record.last?.id ?? record.restoredFrom) || !(await hasData(context))) return false;
  if (database !== undefined && database.stamp() !== record.databaseStamp) return false;
  return plainFilesOf(context, snapshot).every(({ name, bytes }) => sizeOfFile(context, name) === bytes);
}
