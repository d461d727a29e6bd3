/**
 * Finds the databases that the app has open without listing them. A plain copy of one may be torn, and after its
 * replacement the app would go on writing to the old file.
 */
import type { FileInfo } from '../../history/files/file-system.ts';
import { LOG_SUFFIXES, unlessFailing } from '../../history/files/restore-files.ts';
import { baseNameOf } from '../../history/format/manifest.ts';
import type { Item } from '../../history/types.ts';
import type { BackupsContext } from '../context.ts';
import { presentDatabases, sizeOfFile } from './app-data.ts';
import { databaseOf, isSameFile } from './layout.ts';
import { hasSqliteLog, hasWholePages, mayBeDatabase, readStart, SQLITE_HEADER } from './sqlite-files.ts';

/** Why a backup skips the files of such a database. */
export const OPEN_DATABASE = 'it belongs to an open database';

async function attachedPaths(context: BackupsContext): Promise<string[]> {
  const paths: string[] = [];
  for (const database of await presentDatabases(context)) paths.push(...(await database.openedPaths()));
  return paths;
}

/** An encrypted database has no header, so in an app that has one, any file of whole pages counts. */
async function looksLikeDatabase({ files, options }: BackupsContext, path: string): Promise<boolean> {
  return (
    options.databaseKey !== undefined || (await readStart(files, path).catch(() => '')) === SQLITE_HEADER
  );
}

const isOpen = ({ files }: BackupsContext, { inode }: FileInfo): boolean =>
  inode !== undefined && files.openInodes()?.has(inode) === true;

export async function isOpenDatabase(context: BackupsContext, name: string): Promise<boolean> {
  const { files, layout } = context;
  const path = layout.pathOf(name);
  const info = unlessFailing(() => files.find(path));
  if (!mayBeDatabase(info)) return false;
  if (await hasSqliteLog(files, path).catch(() => false)) return true;
  if ((await attachedPaths(context)).some((attached) => isSameFile(files, attached, path))) return true;
  if (files.isOpen) return (await looksLikeDatabase(context, path)) && files.isOpen(path);
  return isOpen(context, info) && looksLikeDatabase(context, path);
}

/**
 * Tells whether a restore must put no file under this name.
 * @param there the file that is there now
 */
export async function isInUse(
  context: BackupsContext,
  name: string,
  there: FileInfo | undefined,
): Promise<boolean> {
  const { files, layout } = context;
  if (databaseOf(name) !== name && (await isOpenDatabase(context, databaseOf(name)))) return true;
  if (there === undefined) return false;
  if (layout.isDatabase(name) || (await isOpenDatabase(context, name))) return true;
  // A new database is an empty file until its first write.
  if (there.bytes === 0) return isOpen(context, there);
  // Without descriptors, an idle database that is not in WAL mode cannot be told from a closed one.
  return (
    mayBeDatabase(there) &&
    files.openInodes() === undefined &&
    looksLikeDatabase(context, layout.pathOf(name))
  );
}

/** Tells whether this is the name of a log or of the shared memory of a file that may be a database. Those come and go. */
export const isSidecar = (context: BackupsContext, name: string): boolean =>
  databaseOf(name) !== name && hasWholePages(sizeOfFile(context, databaseOf(name)));

/** Lists the items that show some sign of being open, without a system call for each. */
async function candidatesIn(context: BackupsContext, items: readonly Item[]): Promise<Set<string>> {
  const openInodes = context.files.openInodes();
  const attachedNames = new Set((await attachedPaths(context)).map(baseNameOf));
  const candidates = new Set<string>();
  for (const { name, inode, size } of items) {
    const hasDescriptor = inode !== undefined && openInodes?.has(inode);
    const mustAsk = context.files.isOpen !== undefined && typeof size === 'number' && hasWholePages(size);
    if (hasDescriptor || mustAsk || attachedNames.has(baseNameOf(name))) candidates.add(name);
    if (databaseOf(name) !== name) candidates.add(databaseOf(name));
  }
  return candidates;
}

/** Replaces the files of open databases with items that cannot be read, so that they keep their stored copies. */
export async function withoutOpenDatabases(context: BackupsContext, items: readonly Item[]): Promise<Item[]> {
  const open = new Set<string>();
  for (const name of await candidatesIn(context, items))
    if (context.layout.isPlainFile(context.layout.pathOf(name)) && (await isOpenDatabase(context, name)))
      open.add(name);
  const data = (): Promise<never> => Promise.reject(new Error(OPEN_DATABASE));
  const unreadable = [...open].flatMap((name) =>
    ['', ...LOG_SUFFIXES].map((suffix) => ({ name: name + suffix, data, compress: false })),
  );
  return [...items.filter(({ name }) => !open.has(name) && !open.has(databaseOf(name))), ...unreadable];
}
