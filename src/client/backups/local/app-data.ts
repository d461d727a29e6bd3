/** Inspects the app's data on this device, and copies its database after adding a mark (a lineage marker). */
import { fail, systemRandom, toHex } from '#protocol/base';
import { inBackground } from '../../history/concurrency.ts';
import type { FileSystem } from '../../history/files/file-system.ts';
import { FileList, hasLog } from '../../history/files/list-files.ts';
import type { SizedItem } from '../../history/format/record.ts';
import type { BackupsContext } from '../context.ts';
import { withMark } from '../state/record.ts';
import { type ChangedChunks, ChunkIsGone } from './changed-chunks.ts';
import type { CopiedData, LocalDatabase, MarkedData } from './database.ts';
import { readKey, requireWayToKey } from './database-key.ts';
import type { Integrity } from './integrity.ts';
import type { DatabaseFile } from './layout.ts';
import { withoutGaps } from './page-gaps.ts';
import { readJsonLines, writeJsonLines } from './text-files.ts';

/** The content of a database, or of the file of marks. */
export interface ReadableCopy {
  readonly database: DatabaseFile;
  /** The path of a file with that content, or with only its changed chunks if `changes` is set. */
  readonly path: string;
  readonly changes?: ChangedChunks | undefined;
  /** The size of the pages in use. */
  readonly usedBytes: number;
}

/** One state of the app's data, ready to be backed up. The marks and `usedBytes` are those of the main file. */
export interface PreparedData extends Omit<CopiedData, 'changes' | 'hasCipher'> {
  /** The main file's copy comes first. */
  readonly copies: readonly ReadableCopy[];
  /** The key of encrypted databases. */
  readonly key?: string | undefined;
}

export const otherDatabasesIn = ({ copies }: PreparedData): SizedItem[] =>
  copies.slice(1).map(({ database, usedBytes }) => ({ name: database.name, bytes: usedBytes }));

/** Reads a copy as a backup uploads it. */
export const contentOf = (
  { files }: BackupsContext,
  { path, changes }: ReadableCopy,
): AsyncIterable<Uint8Array> => changes?.content() ?? withoutGaps(files.read(path), files.stat(path).bytes);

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

async function hasContent(files: FileSystem, { path }: DatabaseFile): Promise<boolean> {
  return files.find(path) !== undefined && (files.stat(path).bytes > 0 || (await hasLog(files, path)));
}

/**
 * Tells whether the device has any data. If the app has databases, only the first counts. It is never opened,
 * because opening would create it.
 */
export async function hasData(context: BackupsContext): Promise<boolean> {
  if (await hasContent(context.files, context.layout.main)) return true;
  return context.database === undefined && hasFiles(context);
}

/** Lists the app's databases that exist, and are not empty files. */
export async function presentDatabases({ files, databases }: BackupsContext): Promise<LocalDatabase[]> {
  const present: LocalDatabase[] = [];
  for (const database of databases) if (await hasContent(files, database.file)) present.push(database);
  return present;
}

/** Tells whether a restore would replace a database, or the files of an app that has none. */
export async function hasDataToReplace(context: BackupsContext): Promise<boolean> {
  return (await hasData(context)) || (await presentDatabases(context)).length > 0;
}

const joinStamps = (stamps: readonly string[]): string => stamps.join('|');

/** Returns a string that changes with each write to any of the app's databases. */
export async function stampOfDatabases(context: BackupsContext): Promise<string> {
  const present = await presentDatabases(context);
  return joinStamps(await Promise.all(present.map((database) => database.stamp())));
}

async function hasFiles(context: BackupsContext): Promise<boolean> {
  const { folder } = context.layout;
  await context.files.refresh?.(folder);
  if (context.files.find(folder) === undefined) return false;
  const list = listFiles(context);
  return !(await list.itemsIn(folder, {}).next()).done || list.irregular.length > 0;
}

/** Tells whether the device has anything to lose, including files without their database, and replaced data. */
export async function hasAnything(context: BackupsContext): Promise<boolean> {
  return context.record.aside.length > 0 || (await hasDataToReplace(context)) || hasFiles(context);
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
  await files.refresh?.(layout.folder);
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
  return {
    ...checked,
    marks,
    usedBytes: 0,
    hasRows: false,
    copies: [{ database: layout.main, path, usedBytes: 0 }],
    stampBeforeMark: '',
    stamp: '',
  };
}

async function joinIntegrity(copied: readonly CopiedData[]): Promise<Integrity> {
  const all = await Promise.all(copied.map(({ integrity }) => integrity));
  return {
    damage: all.reduce((sum, { damage }) => sum + damage, 0),
    findings: all.flatMap(({ findings }) => findings),
  };
}

async function copyDatabases(context: BackupsContext): Promise<PreparedData> {
  const key = await readKey(context);
  const copied: (CopiedData & ReadableCopy)[] = [];
  for (const database of await presentDatabases(context)) {
    const { file } = database;
    context.files.makeFolders(file.temporary);
    copied.push({ ...(await database.markAndCopy()), database: file, path: file.copy });
  }
  if (key !== (await readKey(context)))
    fail('store-unavailable', 'the key of the database changed during its copy');
  for (const data of copied) await requireWayToKey(context, data.path, data, key);
  const [main] = copied;
  if (main?.database !== context.layout.main) fail('missing', `there is no ${context.layout.main.path}`);
  return {
    marks: main.marks,
    usedBytes: main.usedBytes,
    hasRows: copied.some(({ hasRows }) => hasRows),
    integrity: inBackground(joinIntegrity(copied)),
    stampBeforeMark: joinStamps(copied.map(({ stampBeforeMark }) => stampBeforeMark)),
    stamp: joinStamps(copied.map(({ stamp }) => stamp)),
    copies: copied,
    key,
  };
}

/**
 * Adds a mark (a lineage marker) to the data, and keeps a copy of each database while `work` runs.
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
    const data = await (database ? copyDatabases(context) : markFolder(context));
    await context.update((record) => withMark(record, data));
    return await work(data);
  } catch (error) {
    if (!(error instanceof ChunkIsGone)) throw error;
    for (const { chunkList } of layout.databases) files.remove(chunkList);
    return await withPreparedData(context, work);
  } finally {
    for (const copied of context.databases) {
      await copied.whenChecked();
      await files.removeLarge(copied.file.copy);
    }
  }
}
