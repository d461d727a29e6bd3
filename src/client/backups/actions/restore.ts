/**
 * Restores a snapshot: downloads the database to a staging folder, puts it in place in one step, and then
 * fetches the files.
 */
import { type ActionResult, type Loss, Outcome } from '../../backup-account/results.ts';
import { union } from '../../history/device-state.ts';
import { explainFileError } from '../../history/files/file-system.ts';
import { restoreFiles } from '../../history/files/restore-files.ts';
import { markOf } from '../../history/lineage/marks.ts';
import { unlessFailed } from '../../history/session.ts';
import type { Snapshot } from '../../history/snapshot.ts';
import type { Call } from '../call.ts';
import { hasData } from '../local/app-data.ts';
import { MARKS_FILE } from '../local/layout.ts';
import { removeLeftovers } from '../local/settle.ts';
import type { BackupsRestoreOptions } from '../options.ts';
import { chooseDefault, findSource, openSource, type Source } from '../remote/sources.ts';
import { backupOf, filesOf } from '../state/messages.ts';
import { backupProblemOf, refuse } from '../state/problems.ts';
import { namesIn } from '../state/record.ts';
import { deliverAwaited } from './deliver.ts';
import { writePins } from './maintenance.ts';
import { adoptOldNote } from './old-restore-note.ts';
import { replaceData, requireReplacement } from './replace.ts';

/** How often a restore chooses a snapshot. One may be pruned while its database is downloaded. */
const CHOICES_MAX = 3;

async function choose(call: Call, id: string | undefined): Promise<Source> {
  const begun = id ?? call.record.chosen;
  const source = begun === undefined ? undefined : await findSource(call, begun);
  if (source === undefined && id !== undefined)
    refuse('no-backup', 'That backup is gone, or your key does not open it.');
  return source ?? chooseDefault(call);
}

/**
 * Tells whether the snapshot has the main file. Without a database, a snapshot from before there were marks
 * is usable too.
 */
function hasMainFile({ layout, database }: Call, { items, info }: Snapshot): boolean {
  const has = (name: string): boolean => items.some((item) => item.name === name);
  if (has(layout.main.name)) return true;
  if (database !== undefined && !has(MARKS_FILE) && items.length === info.items)
    refuse('no-database', `That backup has no ${layout.main.name}. Choose another.`);
  return items.length !== info.items;
}

/**
 * Downloads the main file to a staging folder.
 * @returns undefined if the snapshot is damaged or gone
 */
async function stage(call: Call, source: Source) {
  const { files, layout, control } = call;
  const snapshot = await openSource(call, source);
  if (snapshot === undefined) return undefined;
  if (!hasMainFile(call, snapshot)) return { snapshot, staged: undefined };
  const folder = layout.stagingFor(source.entry.id);
  const staged = `${folder}/${layout.main.name}`;
  // Allow overwriting: after a power cut, Expo may have left a damaged file there.
  const placement = { isWanted: () => true, mayOverwrite: () => true, onPlaced: () => undefined };
  const { failed } = await restoreFiles(files, snapshot, folder, {
    ...control,
    placement,
    only: ({ name }) => name === layout.main.name,
  });
  return failed.length === 0 && files.find(staged) ? { snapshot, staged } : undefined;
}

async function abandon(call: Call): Promise<void> {
  await call.update(() => ({ chosen: undefined }));
  removeLeftovers(call);
}

/** Puts a snapshot's database in place, and makes its files awaited. A refusal leaves the app's data as it was. */
export async function beginRestore(
  call: Call,
  id: string | undefined,
  accept: readonly Loss[] | undefined,
): Promise<void> {
  for (let choices = 1; ; choices += 1) {
    const source = await choose(call, id);
    const { remote, entry } = source;
    if (await hasData(call)) requireReplacement(entry.record?.content.timeMs, accept);
    await call.update(({ unpinned }) => ({
      chosen: entry.id,
      unpinned: union(unpinned, [entry.id]),
    }));
    // A storage that can only be read must still restore. The pin is then written before this device prunes.
    await writePins(call, remote).catch(unlessFailed);
    const fetched = await stage(call, source);
    if (fetched !== undefined) {
      await replaceData(call, { ...fetched, mark: markOf(entry) }, accept);
      return removeLeftovers(call);
    }
    await abandon(call);
    if (choices === CHOICES_MAX || (await findSource(call, entry.id)))
      refuse(
        'damaged',
        `The storage has damaged ${backupOf(entry.record?.content.timeMs)}. Choose an earlier one.`,
      );
  }
}

/** Fetches the awaited files, and says how the restore has ended. */
export async function finishRestore(call: Call): Promise<ActionResult> {
  try {
    await deliverAwaited(call).catch(explainFileError);
  } catch (error) {
    if (!(error instanceof Outcome)) await call.update(() => ({ problem: backupProblemOf(error) }), true);
    throw error;
  }
  const failed = namesIn(call.record.awaited);
  return {
    kind: 'done',
    message:
      failed.length > 0 ? `Your data is restored, except for ${filesOf(failed)}.` : 'Your data is restored.',
  };
}

/**
 * Begins a restore, or continues an unfinished one.
 * @param wasUnfinished whether the app saw an unfinished restore. A backup that ran first may have finished
 *   that restore since.
 */
export async function restore(
  call: Call,
  { id, accept }: BackupsRestoreOptions,
  wasUnfinished: boolean,
): Promise<ActionResult> {
  await adoptOldNote(call);
  const { awaited, chosen } = call.record;
  const isUnfinished = wasUnfinished || awaited.some(({ hasEnded }) => !hasEnded);
  if (id !== undefined || !isUnfinished || chosen !== undefined || !(await hasData(call)))
    await beginRestore(call, id, accept).catch(async (error) => {
      if (error instanceof Outcome && error.result.kind === 'refused') await abandon(call);
      throw error;
    });
  return finishRestore(call);
}
