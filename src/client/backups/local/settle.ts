/** Finishes or undoes the work that an interrupted call has left on the device. Every call runs this first. */
import { STAGING } from '../../history/files/restore-files.ts';
import type { BackupsContext } from '../context.ts';
import { afterCommit } from '../state/record.ts';
import { whileDatabaseClosed } from './app-callback.ts';
import { hasAnything } from './app-data.ts';
import { asideMainOf, removeEmptyAside, swapMainFile } from './aside.ts';
import { handOverKey, readKey, unsealKey } from './database-key.ts';
import { settleDelivered } from './delivered.ts';
import { removeTree } from './text-files.ts';

/** Gives the app its old database key back, if an interrupted restore has already set another one. */
async function handKeyBack(context: BackupsContext, asideId: string): Promise<void> {
  const aside = context.record.aside.find(({ id }) => id === asideId);
  const key = aside && (await unsealKey(context, aside));
  if (context.database === undefined || key === undefined) return;
  if (key === (await readKey(context)) || (await context.database.opens())) return;
  await whileDatabaseClosed(context, () => handOverKey(context, key));
}

/** Finishes a restore's replacement of the database if it has begun, and forgets it otherwise. */
async function settleCommit(context: BackupsContext): Promise<void> {
  const { files, layout } = context;
  const { commit } = context.record;
  if (commit === undefined) return;
  const { staged, asideId } = commit;
  const isStaged = (): boolean => staged !== undefined && files.find(staged) !== undefined;
  const isAside = asideId !== undefined && files.find(asideMainOf(context, asideId)) !== undefined;
  // If the app has made a new database since, the old one stays aside, and the restore must ask again.
  if (staged && isStaged() && isAside && !files.find(layout.main.path))
    await swapMainFile(context, staged, commit);
  // Check the destination too, because another account's folder may share the temporary folder, and empty it.
  const hasArrived = files.find(layout.main.path) !== undefined && (isAside || asideId === undefined);
  const isReplaced = staged === undefined || (!isStaged() && hasArrived);
  if (!isReplaced && asideId && !isAside) await handKeyBack(context, asideId);
  await context.update((record) =>
    isReplaced ? afterCommit(record, commit, undefined, context.clock()) : { commit: undefined },
  );
}

/** Removes copies and downloads that no restore will use. */
export function removeLeftovers({ files, layout, record }: BackupsContext): void {
  files.remove(layout.copy);
  const entries = files.find(layout.temporary) ? files.list(layout.temporary) : [];
  for (const entry of entries) if (entry !== record.chosen) removeTree(files, `${layout.temporary}/${entry}`);
}

export function removePartialFiles({ files, layout, record }: BackupsContext): void {
  if (record.awaited.length > 0) return;
  for (const volume of layout.volumes) removeTree(files, layout.inVolume(volume, STAGING));
}

export async function settle(context: BackupsContext): Promise<void> {
  // Settle the database replacement before removing leftovers: the staged file shows whether the replacement
  // happened.
  await settleCommit(context);
  removeLeftovers(context);
  await settleDelivered(context);
  await removeEmptyAside(context);
  if (
    context.record.sinceMs === undefined &&
    (context.account.state.canBackUp || (await hasAnything(context)))
  )
    await context.update(() => ({ sinceMs: context.clock() }), true);
}
