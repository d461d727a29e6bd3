/** Moves the data that a restore replaces into the SDK's folder, until it is uploaded or discarded. */
import type { FileSystem } from '../../history/files/file-system.ts';
import { parentOf, unlessFailing } from '../../history/files/restore-files.ts';
import type { BackupsContext } from '../context.ts';
import { filesToReplace } from '../state/record.ts';
import { newMark } from './app-data.ts';
import { removeTree } from './text-files.ts';

/** Returns the path to which a restore moves the replaced main file. */
export const asideMainOf = ({ layout }: BackupsContext, id: string): string =>
  layout.asidePathOf(layout.main, id);

/** Tells whether a link in `followLinks` is dangling, for example while its disk is unplugged. */
export function hasBrokenLink({ files, layout }: BackupsContext): boolean {
  return layout.volumes.slice(1).some((volume) => {
    const path = layout.pathOf(volume);
    return unlessFailing(() => files.find(path)) && !unlessFailing(() => files.stat(path));
  });
}

/** Lists the folders in which a restore has put files aside. */
export function asideFoldersOf({ files, layout }: BackupsContext, id: string): string[] {
  return layout.asideFoldersFor(id).filter((path) => files.find(path));
}

function hasFileBelow(files: FileSystem, path: string): boolean {
  if (files.find(path)?.kind !== 'folder') return true;
  return files.list(path).some((entry) => hasFileBelow(files, `${path}/${entry}`));
}

/** Moves a file aside before it is overwritten, unless the replaced data was already uploaded or discarded. */
export function moveFileAside(
  { files, layout, record }: BackupsContext,
  name: string,
  id: string | undefined,
): void | Promise<void> {
  if (id === undefined || !record.aside.some((aside) => aside.id === id)) return;
  const path = `${layout.filesAsideFor(id, layout.volumeOf(name))}/${name}`;
  files.makeFolders(parentOf(path));
  return files.rename(layout.pathOf(name), path);
}

/** Saves a content of the database at this path as replaced data. Repeating it with the same id changes nothing. */
export async function writeAside(
  context: BackupsContext,
  path: string,
  id: string,
  content: AsyncIterable<Uint8Array>,
): Promise<void> {
  const { files, layout, clock } = context;
  const target = layout.asidePathOf(layout.databaseWith(path) ?? layout.main, id);
  files.makeFolders(parentOf(target));
  // Write the file first, because another call removes an entry that has none.
  await files.write(target, 0, content);
  const data = { id, timeMs: clock(), marks: [newMark()], deleted: [] };
  await context.update(({ aside }) => ({ aside: [...aside.filter((other) => other.id !== id), data] }));
}

export async function removeAside(context: BackupsContext, id: string): Promise<void> {
  for (const folder of [parentOf(asideMainOf(context, id)), ...asideFoldersOf(context, id)])
    removeTree(context.files, folder);
  await context.update(({ aside }) => ({ aside: aside.filter((other) => other.id !== id) }));
}

/** Removes the `aside` entries of restores that have replaced nothing, and have nothing left to replace. */
export async function removeEmptyAside(context: BackupsContext): Promise<void> {
  const { files, layout, record } = context;
  // Until a restore has taken effect, the record does not list the files that it will replace.
  if (record.commit !== undefined) return;
  for (const { id } of record.aside) {
    // Another tab may have just saved what its app wrote during the restore.
    for (const path of [asideMainOf(context, id), ...layout.asideFoldersFor(id)]) await files.refresh?.(path);
    const hasMoved =
      files.find(asideMainOf(context, id)) ||
      asideFoldersOf(context, id).some((folder) => hasFileBelow(files, folder)) ||
      hasBrokenLink(context);
    if (!hasMoved && filesToReplace(record, id).size === 0) await removeAside(context, id);
  }
}
