/** Moves the data that a restore replaces into the SDK's folder, until it is uploaded or discarded. */
import { LOG_SUFFIXES, parentOf, unlessFailing } from '../../history/files/restore-files.ts';
import type { BackupsContext } from '../context.ts';
import { type DatabaseSwap, filesToReplace } from '../state/record.ts';
import { SIDECAR_SUFFIXES } from './layout.ts';
import { removeTree } from './text-files.ts';

/** Returns the path to which a restore moves the replaced main file. */
export const asideMainOf = ({ layout }: BackupsContext, id: string): string =>
  `${layout.mainAsideFor(id)}/main`;

/** Tells whether a link in `followLinks` is dangling, for example while its disk is unplugged. */
export function hasBrokenLink({ files, layout }: BackupsContext): boolean {
  return layout.volumes.slice(1).some((volume) => {
    const path = layout.pathOf(volume);
    return unlessFailing(() => files.find(path)) && !unlessFailing(() => files.stat(path));
  });
}

/** Lists the folders in which a restore has put files aside. */
export function asideFoldersOf({ files, layout }: BackupsContext, id: string): string[] {
  return layout.volumes.map((volume) => layout.filesAsideFor(id, volume)).filter((path) => files.find(path));
}

/** Puts the downloaded main file in place, with its logs. It can be repeated after an interruption. */
export async function swapMainFile(
  context: BackupsContext,
  staged: string,
  { asideId, logs = [] }: DatabaseSwap,
): Promise<void> {
  const { files, layout } = context;
  const { path } = layout.main;
  const aside = asideId && asideMainOf(context, asideId);
  const folders = [parentOf(path), ...(aside ? [parentOf(aside)] : [])];
  for (const changed of folders.flatMap((folder) => files.makeFolders(folder)))
    await files.syncFolder(changed);
  const stagedLogs = logs.filter((suffix) => files.find(staged + suffix));
  // Skip this step if a downloaded log is already in place: the old database has then been moved away completely.
  if (stagedLogs.length === logs.length) clearMainFile(context, aside);
  for (const suffix of [...stagedLogs, '']) files.rename(staged + suffix, path + suffix);
  for (const folder of folders) await files.syncFolder(folder);
}

/** @param aside where the present main file goes, if it has data */
function clearMainFile({ files, layout }: BackupsContext, aside: string | undefined): void {
  const { path } = layout.main;
  if (aside !== undefined) {
    // Move the database before its logs, because it is not complete without them.
    for (const suffix of ['', ...LOG_SUFFIXES])
      if (files.find(path + suffix)?.bytes) files.rename(path + suffix, aside + suffix);
  }
  // Remove the other logs, which SQLite would apply to the restored file.
  for (const suffix of SIDECAR_SUFFIXES) files.remove(path + suffix);
}

/** Moves a file aside before it is overwritten, unless the replaced data was already uploaded or discarded. */
export function moveFileAside(
  { files, layout, record }: BackupsContext,
  name: string,
  id: string | undefined,
): void {
  if (id === undefined || !record.aside.some((aside) => aside.id === id)) return;
  const path = `${layout.filesAsideFor(id, layout.volumeOf(name))}/${name}`;
  files.makeFolders(parentOf(path));
  files.rename(layout.pathOf(name), path);
}

export async function removeAside(context: BackupsContext, id: string): Promise<void> {
  for (const folder of [context.layout.mainAsideFor(id), ...asideFoldersOf(context, id)])
    removeTree(context.files, folder);
  await context.update(({ aside }) => ({ aside: aside.filter((other) => other.id !== id) }));
}

/** Removes the `aside` entries of restores that have replaced nothing, and have nothing left to replace. */
export async function removeEmptyAside(context: BackupsContext): Promise<void> {
  const { files, record } = context;
  for (const { id } of record.aside) {
    const hasMoved =
      files.find(asideMainOf(context, id)) || asideFoldersOf(context, id)[0] || hasBrokenLink(context);
    if (!hasMoved && filesToReplace(record, id).size === 0) await removeAside(context, id);
  }
}
