/** Groups the files that a backup has skipped by the reason that is shown to the person. */

import { unlessFailing } from '../../history/files/restore-files.ts';
import { foldersOf } from '../../history/format/manifest.ts';
import type { Item, SkippedItem } from '../../history/types.ts';
import { KEEPS_CHANGING, NO_ROOM } from '../../history/writer/items.ts';
import { BEYOND_LIMITS } from '../../history/writer/limits.ts';
import type { BackupsContext } from '../context.ts';
import { sizeOfFile } from './app-data.ts';
import { databaseOf, isSystemFile } from './layout.ts';
import { OPEN_DATABASE } from './open-databases.ts';

export interface SkippedFiles {
  /** The files for which there was no room. */
  readonly leftOut: readonly string[];
  /** The files that cannot be read, and the links. A name that ends with `/` stands for a whole folder. */
  readonly unreadable: readonly string[];
  /** The files that were written while they were read. */
  readonly changing: readonly string[];
  /** True if some files in `unreadable` were skipped only because they exceed a snapshot's limits. */
  readonly isTooLarge: boolean;
  /** The files in `unreadable` that are open databases. */
  readonly openDatabases: readonly string[];
}

export const namesOfSkipped = ({ leftOut, unreadable, changing }: SkippedFiles): string[] => [
  ...leftOut,
  ...unreadable,
  ...changing,
];

/** Returns an item for a link that is not followed. The files that were behind it stay in the snapshot. */
export const itemOfLink = (name: string): Item => ({
  name,
  mayBeFolder: true,
  data: () => Promise.reject(new Error('it is a link, or no regular file')),
});

/** @param misnamed the files that were left out because their names are not valid in a snapshot */
export function sortSkipped(
  context: BackupsContext,
  items: readonly Item[],
  skipped: readonly SkippedItem[],
  misnamed: readonly string[],
): SkippedFiles {
  // Ignore files that do not exist: a restore has yet to deliver them, or they were deleted during the backup.
  // Ignore the system's files too.
  const exists = ({ name }: { readonly name: string }): boolean =>
    sizeOfFile(context, name) !== undefined && !isSystemFile(name);
  const unopened = new Set(items.filter((item) => item.mayBeFolder && exists(item)).map(({ name }) => name));
  const isFolder = (name: string): boolean =>
    unlessFailing(() => context.files.stat(context.layout.pathOf(name)).kind) === 'folder' ||
    skipped.some((item) => item.name.startsWith(`${name}/`));
  const files = skipped
    .filter(({ name }) => ![name, ...foldersOf(name)].some((path) => unopened.has(path)))
    .filter(({ name, why }) => why !== OPEN_DATABASE || databaseOf(name) === name)
    .filter(exists);
  const namesWhere = (test: (why: string) => boolean): string[] =>
    files.filter(({ why }) => test(why)).map(({ name }) => name);
  return {
    leftOut: namesWhere((why) => why === NO_ROOM),
    isTooLarge: files.some(({ why }) => why === BEYOND_LIMITS),
    openDatabases: namesWhere((why) => why === OPEN_DATABASE),
    changing: namesWhere((why) => why.endsWith(KEEPS_CHANGING)),
    unreadable: [
      ...[...unopened].map((name) => (isFolder(name) ? `${name}/` : name)),
      ...namesWhere((why) => why !== NO_ROOM && !why.endsWith(KEEPS_CHANGING)),
      ...misnamed,
    ],
  };
}
