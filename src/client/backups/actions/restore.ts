/**
 * Restores a snapshot: downloads the database to a staging folder, puts it in place, uploads the replaced data, and
 * then downloads the files.
 */
import { type ActionResult, EarlyResult, type Loss } from '../../account/results.ts';
import { explainFileError } from '../../history/files/file-system.ts';
import { unlessFailed } from '../../history/session.ts';
import type { BackupsContext } from '../context.ts';
import { hasData, stampOfFile, stampsOfFiles } from '../local/app-data.ts';
import { removeEmptyAside } from '../local/aside.ts';
import { databaseOf } from '../local/layout.ts';
import { removeLeftovers, removePartialFiles } from '../local/settle.ts';
import { findSource } from '../remote/sources.ts';
import { afterCancel } from '../state/after-restore.ts';
import { describeBackup, describeFiles, describeSkipped } from '../state/messages.ts';
import { backupProblemOf, refuse, requireConsent, unlistedProblemOf } from '../state/problems.ts';
import { type AwaitedFiles, awaitedNames } from '../state/record.ts';
import { backUp } from './back-up.ts';
import { chooseSnapshot, type RestoreRequest } from './choose.ts';
import { deliverAwaited, expectAwaited } from './deliver.ts';
import { downloadSnapshot } from './download.ts';
import { adoptOldNote } from './old-restore-note.ts';
import { asideOf, replaceData } from './replace.ts';
import { expectReplaced, saveReplaced } from './replaced-data.ts';

/** How many times a restore may choose a snapshot. It may be pruned while its database is downloaded. */
const CHOICES_MAX = 3;

async function abandon(context: BackupsContext): Promise<void> {
  await context.update(() => ({ chosen: undefined }));
  removeLeftovers(context);
}

/**
 * Puts a snapshot's database in place, and marks its files as awaited. A refusal changes none of the app's data.
 */
export async function beginRestore(context: BackupsContext, request: RestoreRequest): Promise<void> {
  const { accept } = request;
  // Record the files' stamps (size, times and inode) before any request, so that no file that the app writes from
  // now on is replaced.
  const stamps = accept?.includes('device-data') ? await stampsOfFiles(context) : new Map<string, string>();
  for (let choices = 1; ; choices += 1) {
    const source = await chooseSnapshot(context, request);
    const downloaded = await downloadSnapshot(context, source, request).catch(async (error) => {
      const isRefused = error instanceof EarlyResult && error.result.kind === 'refused';
      // A refusal of another snapshot must not end an unfinished restore.
      if (isRefused && context.record.chosen === source.entry.id) await abandon(context);
      throw error;
    });
    if (downloaded !== undefined) {
      await context.noteInUse();
      return replaceData(context, { ...downloaded, source, stamps }, accept);
    }
    await abandon(context);
    if (choices === CHOICES_MAX || (await findSource(context, source.entry.id)))
      refuse('damaged', `The storage has damaged ${describeBackup(source.info)}. Choose an earlier one.`);
  }
}

/** Allows a restore to overwrite the local files that occupy the paths of its undelivered files. */
export async function replaceBlockingFiles(
  context: BackupsContext,
  accept: readonly Loss[] | undefined,
): Promise<void> {
  const blocked = context.record.awaited.flatMap(({ files }) =>
    files.filter(({ isBlocked, isInUse }) => isBlocked && !isInUse),
  );
  const message = `${describeFiles(blocked.map(({ name }) => name))} on this device will be replaced from ${describeBackup(context.record.source)}. What is replaced stays in your backups for 30 days, and is then lost.`;
  requireConsent('device-data', message, accept);
  const aside = asideOf(context);
  const reopen = ({ snapshot, files }: AwaitedFiles): AwaitedFiles => ({
    snapshot,
    asideId: aside.id,
    hasEnded: false,
    files: files.map(({ name, bytes, item }) => ({
      name,
      bytes,
      item,
      overwrites: stampOfFile(context, name),
    })),
  });
  await context.update((record) => ({
    aside: [...record.aside, aside],
    awaited: record.awaited.map((group) => (group.hasEnded ? reopen(group) : group)),
  }));
}

/** Uploads the replaced data if it can, fetches the awaited files, and says how the restore has ended. */
export async function finishRestore(context: BackupsContext): Promise<ActionResult> {
  expectReplaced(context);
  expectAwaited(context);
  // If the upload fails, the replaced data stays on the device, and an alert reports it.
  const endsBackup = await saveReplaced(context).catch(explainFileError).catch(unlessFailed);
  context.progress.finish('replaced-data');
  try {
    await deliverAwaited(context).catch(explainFileError);
  } catch (error) {
    if (!(error instanceof EarlyResult))
      await context.update(() => ({ problem: backupProblemOf(error) }), true);
    throw error;
  }
  await removeEmptyAside(context);
  // Back up at once, so that other devices are no longer offered the data that this one had before.
  if (endsBackup) await backUp(context);
  const failed = awaitedNames(context.record);
  const except = failed.length > 0 ? `, except for ${describeFiles(failed)}` : '';
  const { source, awaited } = context.record;
  const unlisted = awaited
    .flatMap(({ files }) => files.filter(({ isInUse }) => isInUse))
    .map(({ name }) => databaseOf(name));
  if (unlisted.length > 0)
    await context.update(() => ({ problem: unlistedProblemOf([...new Set(unlisted)]) }), true);
  return { kind: 'done', message: `Restored ${describeBackup(source)}${except}.${describeSkipped(source)}` };
}

/**
 * Begins a restore, or continues an unfinished one.
 * @param wasUnfinished whether the app saw an unfinished restore. A backup that ran first may have finished
 *   that restore since, or undone it.
 */
export async function restore(
  context: BackupsContext,
  request: RestoreRequest,
  wasUnfinished: boolean,
): Promise<ActionResult> {
  await adoptOldNote(context);
  const { awaited, chosen, source } = context.record;
  const isUnfinished = (wasUnfinished && source !== undefined) || awaited.some(({ hasEnded }) => !hasEnded);
  const lacksOnlyFiles =
    request.id === undefined && isUnfinished && chosen === undefined && (await hasData(context));
  if (!lacksOnlyFiles) await beginRestore(context, request);
  return finishRestore(context);
}

/** Ends an unfinished restore for good. What has arrived stays on the device. */
export async function cancelRestore(context: BackupsContext): Promise<ActionResult> {
  await adoptOldNote(context);
  const { chosen, awaited, source } = context.record;
  if (chosen === undefined && awaited.every(({ hasEnded }) => hasEnded))
    return { kind: 'done', message: 'No restore is unfinished.' };
  await context.update(afterCancel);
  removeLeftovers(context);
  removePartialFiles(context);
  await removeEmptyAside(context);
  const backup = describeBackup(source);
  const outcome =
    chosen === undefined
      ? `This device now has the data of ${backup}, but not all of its files. That backup, and any of this device, can still be restored.`
      : `The data on this device is unchanged. You can still restore ${backup}.`;
  return { kind: 'done', message: `The restore is cancelled. ${outcome}` };
}
