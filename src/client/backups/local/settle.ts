/** Finishes or undoes the work that an interrupted call has left on the device. Every call runs this first. */
import { STAGING } from '../../history/files/restore-files.ts';
import type { BackupsContext } from '../context.ts';
import { hasAnything } from './app-data.ts';
import { removeEmptyAside } from './aside.ts';
import { settleDelivered } from './delivered.ts';
import { MARKS_FILE } from './layout.ts';
import { type DatabaseUse, resumeSwap } from './swap.ts';
import { removeTree } from './text-files.ts';

/** Lets the file system see what others have changed. A call that only reads the state skips the app's files, which may be many. */
export async function refreshFiles({ files, layout }: BackupsContext, use: DatabaseUse): Promise<void> {
  const own = [layout.own, ...layout.databases.map(({ ownFolder }) => ownFolder), layout.pathOf(MARKS_FILE)];
  const paths = new Set(use === 'unknown' ? own : [layout.folder, ...own]);
  for (const path of paths) await files.refresh?.(path);
}

/** Removes copies and downloads that no restore will use. */
export function removeLeftovers({ files, layout, record }: BackupsContext): void {
  // Release 0.9 made its copy here with Expo.
  files.remove(`${layout.own}/copy`);
  for (const { temporary } of layout.databases) {
    const entries = files.find(temporary) ? files.list(temporary) : [];
    for (const entry of entries) if (entry !== record.chosen) removeTree(files, `${temporary}/${entry}`);
  }
}

export function removePartialFiles({ files, layout, record }: BackupsContext): void {
  if (record.awaited.length > 0) return;
  for (const volume of layout.volumes) removeTree(files, layout.inVolume(volume, STAGING));
}

export async function settle(context: BackupsContext, use: DatabaseUse): Promise<void> {
  // Settle the database replacement before removing leftovers: the staged file shows whether the replacement
  // happened.
  await resumeSwap(context, use);
  removeLeftovers(context);
  await settleDelivered(context);
  await removeEmptyAside(context);
  if (
    context.record.sinceMs === undefined &&
    (context.account.state.canBackUp || (await hasAnything(context)))
  )
    await context.update(() => ({ sinceMs: context.clock() }), true);
}
