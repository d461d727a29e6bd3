/** The first steps of a restore, which change none of the app's data: consent, the pin, and the database's download. */

import { BackupAccount } from '../../account/backup-account.ts';
import type { Loss } from '../../account/results.ts';
import { union } from '../../history/device-state.ts';
import { restoreFiles } from '../../history/files/restore-files.ts';
import { NoRoom } from '../../history/files/room.ts';
import { bytesOf } from '../../history/lineage/gone.ts';
import { unlessFailed } from '../../history/session.ts';
import type { Snapshot } from '../../history/snapshot.ts';
import type { BackupsContext } from '../context.ts';
import { hasDataToReplace, stampOfFile, stampsOfFiles } from '../local/app-data.ts';
import { type DatabaseFile, MARKS_FILE } from '../local/layout.ts';
import { openSource, type SnapshotSource } from '../remote/sources.ts';
import { describeBackup } from '../state/messages.ts';
import { backupProblemOf, type Permission, refuse } from '../state/problems.ts';
import { plainFilesOf } from './deliver.ts';
import { writePins } from './maintenance.ts';
import type { DownloadedSnapshot } from './replace.ts';
import { itemsOfDatabase, requireOwnDatabase, requireReplacement } from './replace.ts';

/**
 * Tells whether the snapshot has the main file (the database, or the file of lineage markers). For an app without a
 * database, a snapshot from before lineage markers existed is usable too.
 */
function hasMainFile({ layout, database }: BackupsContext, snapshot: Snapshot): boolean {
  const { items, info } = snapshot;
  const has = (name: string): boolean => items.some((item) => item.name === name);
  if (has(layout.nameIn(snapshot, layout.main))) return true;
  if (database !== undefined && !has(MARKS_FILE) && items.length === info.items)
    refuse('no-database', `There is no ${layout.main.name} in ${describeBackup(info)}. Choose another.`);
  return items.length !== info.items;
}

/** Tells whether the snapshot would replace a file on the device with other content. */
async function differsInFiles(context: BackupsContext, snapshot: Snapshot): Promise<boolean> {
  const { files, layout, control } = context;
  for (const { name, bytes } of plainFilesOf(context, snapshot)) {
    if (stampOfFile(context, name) === undefined) continue;
    const path = layout.pathOf(name);
    if (files.stat(path).bytes !== bytes || (await snapshot.compare(name, files.read(path), control)) < bytes)
      return true;
  }
  return false;
}

/**
 * Notes the restore as begun, and downloads the databases to staging folders.
 * @returns undefined if the snapshot is damaged or gone
 */
export async function downloadSnapshot(
  context: BackupsContext,
  source: SnapshotSource,
  { accept, requirePerson }: Permission,
): Promise<Pick<DownloadedSnapshot, 'snapshot' | 'staged'> | undefined> {
  const hadData = await hasDataToReplace(context);
  if (hadData) requireReplacement(source.info, accept);
  await requireOwnDatabase(context, accept);
  const compared = await requireConsentForFiles(context, source, accept);
  const isResumed = source.entry.id === context.record.chosen;
  const { person } = BackupAccount.runnerOf(context.account);
  if (!isResumed && !person.hasTyped(source.remote.key)) requirePerson();
  await noteChosen(context, source);

  const snapshot = compared ?? (await openSource(context, source));
  if (snapshot === undefined) return undefined;
  expectProgress(context, snapshot, hadData);
  const staged = new Map<DatabaseFile, string>();
  if (!hasMainFile(context, snapshot)) return { snapshot, staged };
  for (const file of context.layout.databases) {
    // A snapshot may be older than one of the app's further databases. In a damaged one, any may be lost.
    const isOptional = file !== context.layout.main && snapshot.items.length === snapshot.info.items;
    if (isOptional && itemsOfDatabase(context, snapshot, file).length === 0) continue;
    const path = await downloadDatabase(context, snapshot, source, file);
    if (path === undefined) return undefined;
    staged.set(file, path);
  }
  context.progress.finish('database');
  return { snapshot, staged };
}

/**
 * Asks before any of the device's files is replaced. An app without a database may still have files, and only the
 * snapshot tells whether they differ.
 * @returns the snapshot, if it had to be opened for that
 */
async function requireConsentForFiles(
  context: BackupsContext,
  source: SnapshotSource,
  accept: readonly Loss[] | undefined,
): Promise<Snapshot | undefined> {
  if (accept?.includes('device-data') || (await stampsOfFiles(context)).size === 0) return undefined;
  const snapshot = await openSource(context, source);
  if (snapshot && (await differsInFiles(context, snapshot))) requireReplacement(source.info, accept);
  return snapshot;
}

/** Saves which snapshot is being restored, and pins it, which protects it from pruning. */
async function noteChosen(context: BackupsContext, { remote, entry, info }: SnapshotSource): Promise<void> {
  await context.update(({ unpinned }) => ({
    chosen: entry.id,
    source: info,
    unpinned: union(unpinned, [entry.id]),
  }));
  // Ignore a failure, so that a read-only storage can still restore. The pin is then written before this device prunes.
  await writePins(context, remote).catch(unlessFailed);
}

function expectProgress(context: BackupsContext, snapshot: Snapshot, hadData: boolean): void {
  const { files, layout, progress } = context;
  progress.expect(
    'database',
    bytesOf(layout.databases.flatMap((file) => itemsOfDatabase(context, snapshot, file))),
  );
  if (hadData) progress.expect('replaced-data', files.find(layout.main.path)?.bytes ?? 0);
  progress.expect('files', bytesOf(plainFilesOf(context, snapshot)));
}

/** @returns the path of the downloaded file; undefined if it is damaged */
async function downloadDatabase(
  context: BackupsContext,
  snapshot: Snapshot,
  source: SnapshotSource,
  file: DatabaseFile,
): Promise<string | undefined> {
  const { files, layout } = context;
  const folder = `${file.temporary}/${source.entry.id}`;
  const staged = `${folder}/${layout.nameIn(snapshot, file)}`;
  const wanted = itemsOfDatabase(context, snapshot, file);
  try {
    const { failed } = await restoreFiles(files, snapshot, folder, {
      ...context.during('database'),
      // Allow overwriting: after a power cut, Expo may have left a damaged file there.
      placement: { isWanted: () => true, mayOverwrite: () => true, onPlaced: () => undefined },
      only: (item) => wanted.includes(item),
      spareBytes: 0,
    });
    return failed.length === 0 && files.find(staged) ? staged : undefined;
  } catch (error) {
    if (!(error instanceof NoRoom)) throw error;
    const { message } = backupProblemOf(error);
    return refuse('no-room', `There is no room for ${describeBackup(source.info)}. ${message}`);
  }
}
