/**
 * Restores a snapshot: downloads the database to a staging folder, puts it in place, uploads the replaced data, and
 * then downloads the files.
 */
import { type ActionResult, type Loss, Outcome } from '../../account/results.ts';
import { union } from '../../history/device-state.ts';
import { explainFileError } from '../../history/files/file-system.ts';
import { restoreFiles } from '../../history/files/restore-files.ts';
import { NoRoom } from '../../history/files/room.ts';
import { bytesOf } from '../../history/lineage/gone.ts';
import { unlessFailed } from '../../history/session.ts';
import type { Snapshot } from '../../history/snapshot.ts';
import type { Call } from '../call.ts';
import { hasData, stampOfFile, stampsOfFiles } from '../local/app-data.ts';
import { removeEmptyAside } from '../local/aside.ts';
import { MARKS_FILE } from '../local/layout.ts';
import { removeLeftovers, removePartialFiles } from '../local/settle.ts';
import { findSource, openSource, type Source } from '../remote/sources.ts';
import { filesOf, nameOf, skippedIn } from '../state/messages.ts';
import { backupProblemOf, refuse, requireConsent } from '../state/problems.ts';
import { afterCancel, awaitedNames } from '../state/record.ts';
import { backUp } from './back-up.ts';
import { choose, type Wish } from './choose.ts';
import { deliverAwaited, expectAwaited, plainFilesOf } from './deliver.ts';
import { writePins } from './maintenance.ts';
import { adoptOldNote } from './old-restore-note.ts';
import { asideOf, replaceData, requireOwnDatabase, requireReplacement } from './replace.ts';
import { expectReplaced, saveReplaced } from './replaced-data.ts';

/** How many times a restore may choose a snapshot. It may be pruned while its database is downloaded. */
const CHOICES_MAX = 3;

/**
 * Tells whether the snapshot has the main file (the database, or the file of lineage markers). For an app without a
 * database, a snapshot from before lineage markers existed is usable too.
 */
function hasMainFile({ layout, database }: Call, { items, info }: Snapshot): boolean {
  const has = (name: string): boolean => items.some((item) => item.name === name);
  if (has(layout.main.name)) return true;
  if (database !== undefined && !has(MARKS_FILE) && items.length === info.items)
    refuse('no-database', `There is no ${layout.main.name} in ${nameOf(info)}. Choose another.`);
  return items.length !== info.items;
}

/** Tells whether the snapshot would replace a file on the device with other content. */
async function differsInFiles(call: Call, snapshot: Snapshot): Promise<boolean> {
  const { files, layout, control } = call;
  for (const { name, bytes } of plainFilesOf(call, snapshot)) {
    if (stampOfFile(call, name) === undefined) continue;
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
async function stage(call: Call, source: Source, accept: readonly Loss[] | undefined) {
  const { files, layout, progress } = call;
  const { remote, entry, info } = source;
  const isOverData = await hasData(call);
  if (isOverData) requireReplacement(info, accept);
  await requireOwnDatabase(call, accept);
  // Without a database, the app may still have files. Only the snapshot tells whether any would be replaced.
  const mayAsk = !accept?.includes('device-data') && (await stampsOfFiles(call)).size > 0;
  const early = mayAsk ? await openSource(call, source) : undefined;
  if (early && (await differsInFiles(call, early))) requireReplacement(info, accept);
  await call.update(({ unpinned }) => ({
    ...{ chosen: entry.id, source: info },
    unpinned: union(unpinned, [entry.id]),
  }));
  // Ignore a failure to write the pin (which protects the snapshot from pruning), so that a read-only storage can
  // still restore. The pin is then written before this device prunes.
  await writePins(call, remote).catch(unlessFailed);
  const snapshot = early ?? (await openSource(call, source));
  if (snapshot === undefined) return undefined;
  // A snapshot of replaced data was not copied through a database connection, so its latest writes may be only in
  // the database's log.
  const isMain = ({ name }: { readonly name: string }): boolean =>
    name === layout.main.name || (info.isReplaced === true && layout.isLog(name));
  progress.expect('database', bytesOf(snapshot.items.filter(isMain)));
  progress.expect('replaced-data', isOverData ? (files.find(layout.main.path)?.bytes ?? 0) : 0);
  progress.expect('files', bytesOf(plainFilesOf(call, snapshot)));
  if (!hasMainFile(call, snapshot)) return { snapshot, staged: undefined };
  const folder = layout.stagingFor(entry.id);
  const staged = `${folder}/${layout.main.name}`;
  // Allow overwriting: after a power cut, Expo may have left a damaged file there.
  const placement = { isWanted: () => true, mayOverwrite: () => true, onPlaced: () => undefined };
  const { failed } = await restoreFiles(files, snapshot, folder, {
    ...call.during('database'),
    placement,
    only: isMain,
    spareBytes: 0,
  }).catch(async (error) => {
    if (!(error instanceof NoRoom)) throw error;
    await abandon(call);
    return refuse('no-room', `There is no room for ${nameOf(info)}. ${backupProblemOf(error).message}`);
  });
  progress.finish('database');
  return failed.length === 0 && files.find(staged) ? { snapshot, staged } : undefined;
}

async function abandon(call: Call): Promise<void> {
  await call.update(() => ({ chosen: undefined }));
  removeLeftovers(call);
}

/**
 * Puts a snapshot's database in place, and marks its files as awaited. A refusal changes none of the app's data.
 */
export async function beginRestore(call: Call, wish: Wish): Promise<void> {
  const { accept } = wish;
  // Record the files' stamps (size, times and inode) before any request, so that no file that the app writes from
  // now on is replaced.
  const stamps = accept?.includes('device-data') ? await stampsOfFiles(call) : new Map<string, string>();
  for (let choices = 1; ; choices += 1) {
    const source = await choose(call, wish);
    const fetched = await stage(call, source, accept).catch(async (error) => {
      if (error instanceof Outcome && error.result.kind === 'refused') await abandon(call);
      throw error;
    });
    if (fetched !== undefined) {
      await replaceData(call, { ...fetched, source, stamps }, accept);
      return removeLeftovers(call);
    }
    await abandon(call);
    if (choices === CHOICES_MAX || (await findSource(call, source.entry.id)))
      refuse('damaged', `The storage has damaged ${nameOf(source.info)}. Choose an earlier one.`);
  }
}

/** Allows a restore to overwrite the local files that occupy the paths of its undelivered files. */
export async function replaceBlockingFiles(call: Call, accept: readonly Loss[] | undefined): Promise<void> {
  const blocked = call.record.awaited.flatMap(({ files }) => files.filter(({ isBlocked }) => isBlocked));
  const message = `${filesOf(blocked.map(({ name }) => name))} on this device will be replaced from ${nameOf(call.record.source)}. What is replaced stays in your backups for 30 days, and is then lost.`;
  requireConsent('device-data', message, accept);
  const aside = asideOf(call);
  await call.update((record) => ({
    aside: [...record.aside, aside],
    awaited: record.awaited.map((group) =>
      group.hasEnded
        ? {
            ...{ snapshot: group.snapshot, asideId: aside.id, hasEnded: false },
            files: group.files.map(({ name, bytes }) => ({
              name,
              bytes,
              overwrites: stampOfFile(call, name),
            })),
          }
        : group,
    ),
  }));
}

/** Uploads the replaced data if it can, fetches the awaited files, and says how the restore has ended. */
export async function finishRestore(call: Call): Promise<ActionResult> {
  expectReplaced(call);
  expectAwaited(call);
  // If the upload fails, the replaced data stays on the device, and an alert reports it.
  const endsBackup = await saveReplaced(call).catch(explainFileError).catch(unlessFailed);
  call.progress.finish('replaced-data');
  try {
    await deliverAwaited(call).catch(explainFileError);
  } catch (error) {
    if (!(error instanceof Outcome)) await call.update(() => ({ problem: backupProblemOf(error) }), true);
    throw error;
  }
  await removeEmptyAside(call);
  // Back up at once, so that other devices are no longer offered the data that this one had before.
  if (endsBackup) await backUp(call);
  const failed = awaitedNames(call.record);
  const except = failed.length > 0 ? `, except for ${filesOf(failed)}` : '';
  const { source } = call.record;
  return { kind: 'done', message: `Restored ${nameOf(source)}${except}.${skippedIn(source)}` };
}

/**
 * Begins a restore, or continues an unfinished one.
 * @param wasUnfinished whether the app saw an unfinished restore. A backup that ran first may have finished
 *   that restore since.
 */
export async function restore(call: Call, wish: Wish, wasUnfinished: boolean): Promise<ActionResult> {
  await adoptOldNote(call);
  const { awaited, chosen } = call.record;
  const isUnfinished = wasUnfinished || awaited.some(({ hasEnded }) => !hasEnded);
  if (wish.id !== undefined || !isUnfinished || chosen !== undefined || !(await hasData(call)))
    await beginRestore(call, wish);
  return finishRestore(call);
}

/** Ends an unfinished restore for good. What has arrived stays on the device. */
export async function cancelRestore(call: Call): Promise<ActionResult> {
  await adoptOldNote(call);
  const { chosen, awaited, source } = call.record;
  if (chosen === undefined && awaited.every(({ hasEnded }) => hasEnded))
    return { kind: 'done', message: 'No restore is unfinished.' };
  await call.update(afterCancel);
  removeLeftovers(call);
  removePartialFiles(call);
  await removeEmptyAside(call);
  return { kind: 'done', message: `The restore is cancelled. You can still restore ${nameOf(source)}.` };
}
