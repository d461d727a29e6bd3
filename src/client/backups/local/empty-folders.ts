/** Creates the empty folders of a restored snapshot. */
import { unlessFailing } from '../../history/files/restore-files.ts';
import { foldersOf } from '../../history/format/manifest.ts';
import type { BackupsContext } from '../context.ts';

/** @returns false if anything but a folder is there. Only the links in `followLinks` count as folders. */
function ensureFolder({ files, layout }: BackupsContext, name: string): boolean {
  const path = layout.pathOf(name);
  if (!layout.isPlainFile(path)) return false;
  const there = files.find(path);
  if (there === undefined) files.makeFolder(path);
  return there === undefined || there.kind === 'folder' || layout.volumes.includes(name);
}

/** Skips a folder that cannot be created, because no data is in it. */
export async function makeEmptyFolders(context: BackupsContext, names: readonly string[]): Promise<void> {
  for (const name of names) {
    await context.files.yieldToEventLoop();
    unlessFailing(() => [...foldersOf(name), name].every((folder) => ensureFolder(context, folder)));
  }
}
