/** Inspects the app's data on this device, and copies its database after adding a mark (a lineage marker). */
import { fail, systemRandom, toHex } from '#protocol/base';
import { FileList, hasLog } from '../../history/files/list-files.ts';
import { parentOf } from '../../history/files/restore-files.ts';
import type { SizedItem } from '../../history/format/record.ts';
import type { BackupsContext } from '../context.ts';
import { withMark } from '../state/record.ts';
import { ChunkIsGone } from './changed-chunks.ts';
import type { CopiedData, Database, MarkedData } from './database.ts';
import { readKey, requireWayToKey } from './database-key.ts';
import { readJsonLines, writeJsonLines } from './text-files.ts';

/** One state of the app's data, ready to be backed up. */
export interface PreparedData extends CopiedData {
  /** The path of a file with the main file's content, or with only its changed chunks if `changes` is set. */
  readonly file: string;
  /** The key of an encrypted database. */
  readonly key?: string | undefined;
}

export const listFiles = (
  { files, layout, control }: BackupsContext,
  mayUpload?: (name: string) => boolean,
): FileList =>
  new FileList(files, {
    ...control,
    skipUnreadable: true,
    mayUpload,
    isLeftOut: (path) => !layout.isPlainFile(path),
    followed: layout.volumes,
  });

/**
 * Tells whether the device has any data. If the app has a database, only the database counts. It is never opened,
 * because opening would create it.
 */
export async function hasData(context: BackupsContext): Promise<boolean> {
  const { files, layout, database } = context;
  const { path } = layout.main;
  if (files.find(path) !== undefined && (files.stat(path).bytes > 0 || (await hasLog(files, path))))
    return true;
  return database === undefined && hasFiles(context);
}

async function hasFiles(context: BackupsContext): Promise<boolean> {
  const { folder } = context.layout;
  if (context.files.find(folder) === undefined) return false;
  const list = listFiles(context);
  return !(await list.itemsIn(folder, {}).next()).done || list.irregular.length > 0;
}

/** Tells whether the device has anything to lose, including files without their database, and replaced data. */
export async function hasAnything(context: BackupsContext): Promise<boolean> {
  return context.record.aside.length > 0 || (await hasData(context)) || hasFiles(context);
}

/**
 * Returns the size of a file in the app's folder.
 * @returns undefined if it is gone, and 0 if it cannot be read
 */
export function sizeOfFile({ files, layout }: BackupsContext, name: string): number | undefined {
  try {
    return files.find(layout.pathOf(name))?.bytes;
  } catch {
    return 0;
  }
}

export const sizesOfFiles = (context: BackupsContext, names: readonly string[]): SizedItem[] =>
  names.map((name) => ({ name, bytes: sizeOfFile(context, name) ?? 0 }));

/** Returns a file's stamp (a string that changes with its content), unless it is absent, empty or inaccessible. */
export function stampOfFile({ files, layout }: BackupsContext, name: string): string | undefined {
  try {
    const found = files.find(layout.pathOf(name));
    return found?.kind === 'file' && found.bytes > 0 ? found.stamp : undefined;
  } catch {
    return undefined;
  }
}

/** Returns the stamps of the files that are in the folder now, by their names. */
export async function stampsOfFiles(context: BackupsContext): Promise<ReadonlyMap<string, string>> {
  const { files, layout } = context;
  const stamps = new Map<string, string>();
  if (files.find(layout.folder) === undefined) return stamps;
  for await (const { name } of listFiles(context).itemsIn(layout.folder, {})) {
    const stamp = stampOfFile(context, name);
    if (stamp !== undefined) stamps.set(name, stamp);
  }
  return stamps;
}

export const newMark = (): string => toHex(systemRandom(12));

export async function markFolder({ files, layout }: BackupsContext): Promise<PreparedData & MarkedData> {
  const { path } = layout.main;
  const marks = [...(await readJsonLines(files, path)).map(String), newMark()];
  await writeJsonLines(files, path, marks);
  const intact = { damage: 0, findings: [] };
  const checked = { ...intact, integrity: Promise.resolve(intact), hasCipher: false };
  return { ...checked, marks, usedBytes: 0, hasRows: false, file: path, stampBeforeMark: '', stamp: '' };
}

async function copyDatabase(context: BackupsContext, database: Database): Promise<PreparedData> {
  const { files, layout } = context;
  files.makeFolders(parentOf(layout.copy));
  const key = await readKey(context);
  const copied = await database.markAndCopy();
  if (key !== (await readKey(context)))
    fail('store-unavailable', 'the key of the database changed during its copy');
  await requireWayToKey(context, layout.copy, copied.hasCipher, key);
  return { ...copied, file: layout.copy, key };
}

/**
 * Adds a mark (a lineage marker) to the data, and keeps a copy of the database while `work` runs.
 * @throws `missing` if there is no data; as `Database.markAndCopy`
 */
export async function withPreparedData<T>(
  context: BackupsContext,
  work: (data: PreparedData) => Promise<T>,
): Promise<T> {
  const { files, layout, database } = context;
  if (!(await hasData(context)))
    fail('missing', `there is no ${database ? layout.main.path : `file in ${layout.folder}`}`);
  try {
    const data = await (database ? copyDatabase(context, database) : markFolder(context));
    await context.update((record) => withMark(record, data));
    return await work(data);
  } catch (error) {
    if (!(error instanceof ChunkIsGone)) throw error;
    files.remove(layout.chunkList);
    return await withPreparedData(context, work);
  } finally {
    await database?.whenChecked();
    await files.removeLarge(layout.copy);
  }
}
