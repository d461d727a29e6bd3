/** Restores items as files, in Node. */
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { restoreFiles, STAGING } from '../../../history/files/restore-files.ts';
import type { RestoreOptions, Snapshot } from '../../../history/snapshot.ts';
import type { Restored } from '../../../history/types.ts';
import { nodeFileSystem } from './file-system.ts';

/**
 * Tells whether `restoreToFolder` was interrupted in a folder.
 * @param folder the target of the restore
 * @returns true if it should be called again
 */
export function hasUnfinishedRestore(folder: string): boolean {
  return existsSync(join(folder, STAGING));
}

/**
 * Restores items as files that only the user can read. Called again, it keeps what is already correct,
 * including partial files. When it returns, the files are on the disk.
 * @param snapshot from `History.open`
 * @param folder created if it is missing
 * @param options which items, a signal, and progress
 * @returns the items that could not be restored: they are damaged, another file or a database's log is in the way,
 *   or their path leads through a link
 * @throws `unreachable`, `aborted`; errors of the file system
 * @example
 * const { failed } = await restoreToFolder(await history.open(), 'data');
 */
export function restoreToFolder(
  snapshot: Snapshot,
  folder: string,
  options: Omit<RestoreOptions, 'offset' | 'plan'> = {},
): Promise<Restored> {
  return restoreFiles(nodeFileSystem, snapshot, resolve(folder), options);
}
