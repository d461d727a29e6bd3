/** The first steps of a restore, which change none of the app's data: consent, the pin, and the database's download. */

import { BackupAccount } from '../../account/backup-account.ts';
import type { Loss } from '../../account/results.ts';
import { union } from '../../history/device-state.ts';
import { LOG_SUFFIXES, restoreFiles } from '../../history/files/restore-files.ts';
import { NoRoom } from '../../history/files/room.ts';
import type { SizedItem } from '../../history/format/record.ts';
import { bytesOf } from '../../history/lineage/gone.ts';
import { unlessFailed } from '../../history/session.ts';
import type { Snapshot } from '../../history/snapshot.ts';
import type { BackupsContext } from '../context.ts';
import { hasData, stampOfFile, stampsOfFiles } from '../local/app-data.ts';
import { MARKS_FILE } from '../local/layout.ts';
import { openSource, type SnapshotSource } from '../remote/sources.ts';
import { describeBackup } from '../state/messages.ts';
import { backupProblemOf, type Permission, refuse } from '../state/problems.ts';
import { plainFilesOf } from './deliver.ts';
import { writePins } from './maintenance.ts';
import type { DownloadedSnapshot } from './replace.ts';
import { requireOwnDatabase, requireReplacement } from './replace.ts';

/**
 * Tells whether the snapshot has the main file (the database, or the file of lineage markers). For an app without a
 * database, a snapshot from before lineage markers existed is usable too.
 */
function hasMainFile({ layout, database }: BackupsContext, { items, info }: Snapshot): boolean {
  const has = (name: string): boolean => items.some((item) => item.name === name);
  if (has(layout.mainNameIn(info))) return true;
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
 * Notes the restore as begun, and downloads the main file to a staging folder.
 * @returns undefined if the snapshot is damaged or gone
 */
export async function downloadSnapshot(
  context: BackupsContext,
  source: SnapshotSource,
  { accept, requirePerson }: Permission,
): Promise<Pick<DownloadedSnapshot, 'snapshot' | 'staged'> | undefined> {
  const hadData = await hasData(context);
  if (hadData) requireReplacement(source.info, accept);
  await requireOwnDatabase(context, accept);
  const compared = await requireConsentForFiles(context, source, accept);
  const isResumed = source.entry.id === context.record.chosen;
  const { person } = BackupAccount.runnerOf(context.account);
  if (!isResumed && !person.hasTyped(source.remote.key)) requirePerson();
  await noteChosen(context, source);

  const snapshot = compared ?? (await openSource(context, source));
  if (snapshot === undefined) return undefined;
  expectProgress(context, snapshot, source, hadData);
  if (!hasMainFile(context, snapshot)) return { snapshot, staged: undefined };
  const staged = await downloadMainFile(context, snapshot, source);
  return staged === undefined ? undefined : { snapshot, staged };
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

/**
 * Tells whether an item is the main file, or a log that belongs to it. Replaced data was not copied through a
 * database connection, so its latest writes may be only in the log.
 */
function isPartOfMainFile(
  { layout }: BackupsContext,
  { info }: SnapshotSource,
  { name }: SizedItem,
): boolean {
  const mainName = layout.mainNameIn(info);
  if (name === mainName) return true;
  return info.isReplaced === true && LOG_SUFFIXES.some((suffix) => name === mainName + suffix);
}

function expectProgress(
  context: BackupsContext,
  snapshot: Snapshot,
  source: SnapshotSource,
  hadData: boolean,
): void {
  const { files, layout, progress } = context;
  progress.expect(
    'database',
    bytesOf(snapshot.items.filter((item) => isPartOfMainFile(context, source, item))),
  );
  if (hadData) progress.expect('replaced-data', files.find(layout.main.path)?.bytes ?? 0);
  progress.expect('files', bytesOf(plainFilesOf(context, snapshot)));
}

/** @returns the path of the downloaded file; undefined if it is damaged */
async function downloadMainFile(
  context: BackupsContext,
  snapshot: Snapshot,
  source: SnapshotSource,
): Promise<string | undefined> {
  const { files, layout, progress } = context;
  const folder = layout.stagingFor(source.entry.id);
  const staged = `${folder}/${layout.mainNameIn(source.info)}`;
  try {
    const { failed } = await restoreFiles(files, snapshot, folder, {
      ...context.during('database'),
      // Allow overwriting: after a power cut, Expo may have left a damaged file there.
      placement: { isWanted: () => true, mayOverwrite: () => true, onPlaced: () => undefined },
      only: (item) => isPartOfMainFile(context, source, item),
      spareBytes: 0,
    });
    progress.finish('database');
    return failed.length === 0 && files.find(staged) ? staged : undefined;
  } catch (error) {
    if (!(error instanceof NoRoom)) throw error;
    const { message } = backupProblemOf(error);
    return refuse('no-room', `There is no room for ${describeBackup(source.info)}. ${message}`);
  }
}
