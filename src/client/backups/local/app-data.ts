/** Inspects the app's data on this device, and prepares a marked copy of its database. */
import { fail, systemRandom, toHex } from '#protocol/base';
import { FileList, hasLog } from '../../history/files/list-files.ts';
import type { Call } from '../call.ts';
import type { MarkedData } from './database.ts';
import { readJsonLines, writeJsonLines } from './text-files.ts';

/** One state of the app's data, ready to be backed up. */
export interface PreparedData extends MarkedData {
  /** The path of a file with the main file's content. */
  readonly file: string;
}

export const listFiles = ({ files, layout, control }: Call): FileList =>
  new FileList(files, { ...control, skipUnreadable: true, isLeftOut: (path) => !layout.isPlainFile(path) });

/**
 * Tells whether the device has any data. If the app has a database, only that counts. It is never opened,
 * because that would create it.
 */
export async function hasData(call: Call): Promise<boolean> {
  const { files, layout, database } = call;
  const { path } = layout.main;
  if (files.find(path) !== undefined && (files.stat(path).bytes > 0 || (await hasLog(files, path))))
    return true;
  if (database !== undefined || files.find(layout.folder) === undefined) return false;
  return !(await listFiles(call).itemsIn(layout.folder, {}).next()).done;
}

async function markFolder({ files, layout }: Call): Promise<PreparedData> {
  const { path } = layout.main;
  const marks = [...(await readJsonLines(files, path)).map(String), toHex(systemRandom(12))];
  await writeJsonLines(files, path, marks);
  return { marks, usedBytes: 0, file: path };
}

/**
 * Adds a mark to the data, and copies the database for the time of the work.
 * @throws `missing` if there is no data; as `Database.markAndCopy`
 */
export async function withPreparedData<T>(call: Call, work: (data: PreparedData) => Promise<T>): Promise<T> {
  const { files, layout, database } = call;
  if (!(await hasData(call)))
    fail('missing', `there is no ${database ? layout.main.path : `file in ${layout.folder}`}`);
  try {
    files.makeFolders(layout.temporary);
    const data = database
      ? { ...(await database.markAndCopy(layout.copy)), file: layout.copy }
      : await markFolder(call);
    await call.update(() => ({ mark: data.marks[data.marks.length - 1] }));
    return await work(data);
  } finally {
    files.remove(layout.copy);
  }
}
