/** Finishes or undoes the work that an interrupted call has left on the device. Every call runs this first. */
import { STAGING } from '../../history/files/restore-files.ts';
import type { Call } from '../call.ts';
import { afterCommit } from '../state/record.ts';
import { hasAnything } from './app-data.ts';
import { asideMainOf, removeEmptyAside, swapMainFile } from './aside.ts';
import { handOverKey, readKey, unsealKey } from './database-key.ts';
import { settleDelivered } from './delivered.ts';
import { lend } from './lend.ts';
import { removeTree } from './text-files.ts';

/** Gives the app its old database key back, if an interrupted restore has already set another one. */
async function handKeyBack(call: Call, asideId: string): Promise<void> {
  const aside = call.record.aside.find(({ id }) => id === asideId);
  const key = aside && (await unsealKey(call, aside));
  const { database } = call.options;
  if (!database || key === undefined || key === (await readKey(call)) || (await call.database?.opens()))
    return;
  await lend<void, unknown>(
    'whileClosed',
    (use) => database.whileClosed(use),
    () => handOverKey(call, key),
  );
}

/** Finishes a restore's replacement of the database if it has begun, and forgets it otherwise. */
async function settleCommit(call: Call): Promise<void> {
  const { files, layout } = call;
  const { commit } = call.record;
  if (commit === undefined) return;
  const { staged, asideId } = commit;
  const isStaged = (): boolean => staged !== undefined && files.find(staged) !== undefined;
  const isAside = asideId !== undefined && files.find(asideMainOf(call, asideId)) !== undefined;
  // If the app has made a new database since, the old one stays aside, and the restore must ask again.
  if (staged && isStaged() && isAside && !files.find(layout.main.path))
    await swapMainFile(call, staged, commit);
  // Check the destination too, because another account's folder may share the temporary folder, and empty it.
  const hasArrived = files.find(layout.main.path) !== undefined && (isAside || asideId === undefined);
  const isReplaced = staged === undefined || (!isStaged() && hasArrived);
  if (!isReplaced && asideId && !isAside) await handKeyBack(call, asideId);
  await call.update((record) =>
    isReplaced ? afterCommit(record, commit, undefined, call.clock()) : { commit: undefined },
  );
}

/** Removes copies and downloads that no restore will use. */
export function removeLeftovers({ files, layout, record }: Call): void {
  files.remove(layout.copy);
  const entries = files.find(layout.temporary) ? files.list(layout.temporary) : [];
  for (const entry of entries) if (entry !== record.chosen) removeTree(files, `${layout.temporary}/${entry}`);
}

export function removePartialFiles({ files, layout, record }: Call): void {
  if (record.awaited.length > 0) return;
  for (const volume of layout.volumes) removeTree(files, layout.inVolume(volume, STAGING));
}

export async function settle(call: Call): Promise<void> {
  // Settle the database replacement before removing leftovers: the staged file shows whether the replacement
  // happened.
  await settleCommit(call);
  removeLeftovers(call);
  await settleDelivered(call);
  await removeEmptyAside(call);
  if (call.record.sinceMs === undefined && (call.account.state.canBackUp || (await hasAnything(call))))
    await call.update(() => ({ sinceMs: call.clock() }), true);
}
