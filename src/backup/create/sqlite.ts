/**
 * Takes consistent snapshots of SQLite databases. A database is up to three files: itself, and a write-ahead
 * log or rollback journal. If they are read one after the other while a program commits, they restore
 * corrupt, although none of them changed while it was read.
 *
 * A database in use goes through SQLite's online backup interface, which gives one file. That cannot open a
 * database that is encrypted or locked exclusively, and is not needed for one that is at rest. Then its files
 * are copied, and the copy counts only if none of them changed meanwhile. SQLite reads such a copy as it does
 * after a power cut.
 *
 * Snapshots are plaintext, because SQLite writes them. So they stay in memory or on the database's own file
 * system, and reach no disk that is less protected than the original. They lie in a folder that only this user
 * can enter, and are unlinked as soon as they are open.
 */
import { type BigIntStats, closeSync, constants, lstatSync, openSync, readSync } from 'node:fs';
import { copyFile, mkdir, readdir, rm, stat, statfs } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { fsPath } from '../files/disk.ts';
import { isAbandoned, tempName } from '../files/temporary.ts';

const MAGIC = Buffer.from('SQLite format 3\0');
/** The smallest page. Every database is a multiple of it, so most files need no further look. */
const PAGE_BYTES_MIN = 512n;
/** What SQLite appends to the name of a database for files that hold part of its content. */
export const JOURNALS = ['-wal', '-journal'] as const;
/**
 * The index of the write-ahead log. SQLite makes it again, and has it while a program has the database open.
 */
export const WAL_INDEX = '-shm';
/**
 * A database that nobody touched for this long is read in place, which needs no space and leaves no
 * plaintext.
 */
const DORMANT_MS = 3_600_000;
/** A snapshot must not fill the disk under the program that uses the database. */
const SPARE_BYTES = 64 << 20;
const BUSY_MS = 10_000;
const SNAPSHOT_PREFIX = 'holdfast-snapshot-';
const IN_SNAPSHOT = new RegExp(`(^|/)${SNAPSHOT_PREFIX}[0-9a-f]{8}-\\d+-\\d+-[0-9a-f]+(/|$)`);
const MEMORY_FOLDER = '/dev/shm';

/** One file of a database. */
export interface DatabaseFile {
  readonly suffix: string;
  /** The status of the original file. */
  readonly stat: BigIntStats;
}

/** Returns the files of a database as they are now: itself first. */
export function databaseFiles(
  path: string,
  suffixes: readonly string[] = ['', ...JOURNALS],
): readonly DatabaseFile[] {
  return suffixes.flatMap((suffix) => {
    try {
      const found = lstatSync(fsPath(path + suffix), { bigint: true, throwIfNoEntry: false });
      return found?.isFile() ? [{ suffix, stat: found }] : [];
    } catch {
      // The file cannot be examined, for example because the suffix makes its name too long.
      return [];
    }
  });
}

/** Whether no file of the database was written, made or removed since `databaseFiles` returned these. */
export function isUnchanged(path: string, before: readonly DatabaseFile[]): boolean {
  const fingerprint = (parts: readonly DatabaseFile[]) =>
    parts.map(({ suffix, stat: one }) => [suffix, one.ino, one.size, one.mtimeNs, one.ctimeNs]).join();
  return fingerprint(databaseFiles(path)) === fingerprint(before);
}

/** An encrypted database has no recognisable header, but it has a journal while it is written. */
export function isDatabase(path: string, fd: number, { size }: BigIntStats): boolean {
  if (size === 0n || size % PAGE_BYTES_MIN !== 0n) return false;
  const start = Buffer.alloc(MAGIC.length);
  try {
    readSync(fd, start, { position: 0 });
  } catch {
    // The code that stores the file will report that it cannot be read.
    return false;
  }
  return start.equals(MAGIC) || databaseFiles(path, JOURNALS).length > 0;
}

/** Copies a database that other programs may be writing into one new file. @throws errors of SQLite */
async function onlineBackup(path: string | Buffer, copy: string): Promise<void> {
  // Load SQLite on demand, because most backups have no database.
  const { backup, DatabaseSync } = await import('node:sqlite');
  // Read-only, so that SQLite neither rolls back a journal nor checkpoints the log of somebody else's
  // database.
  using source = new DatabaseSync(path, { readOnly: true, timeout: BUSY_MS });
  // Without a read transaction, the backup would begin again after every commit.
  source.exec('BEGIN; PRAGMA schema_version');
  await backup(source, copy, { rate: 1 << 16 });
}

export type DatabaseSnapshot = readonly (DatabaseFile & { readonly fd: number })[];

/**
 * Lists the folders that may hold a snapshot of the database, the best one first. The scratch folder comes last,
 * because a file system may encrypt only some of its folders, as with fscrypt.
 * @param device identifies the database's file system
 */
async function foldersFor(path: string, device: bigint, scratch: string): Promise<string[]> {
  const chosen = process.env['SQLITE_TMPDIR'];
  if (chosen) return [chosen];
  const isOnSameFileSystem = async (folder: string) =>
    (await stat(folder, { bigint: true }).catch(() => undefined))?.dev === device;
  const folders = [MEMORY_FOLDER];
  const beside = dirname(path);
  if ((await isOnSameFileSystem(beside)) && (await isOwnFolder(beside))) folders.push(beside);
  if (await isOnSameFileSystem(scratch)) folders.push(scratch);
  return folders;
}

/** In a folder of another user or of everybody, somebody could replace the snapshot's folder by a link. */
async function isOwnFolder(folder: string): Promise<boolean> {
  const found = await stat(folder).catch(() => undefined);
  return found !== undefined && found.uid === process.getuid?.() && (found.mode & constants.S_IWOTH) === 0;
}

/** The size of the folder in memory is only a limit. Beyond the free memory, the system would swap or kill. */
async function roomIn(folder: string): Promise<number> {
  const free = await statfs(folder).catch(() => undefined);
  const bytes = free === undefined ? 0 : free.bavail * free.bsize;
  return folder === MEMORY_FOLDER ? Math.min(bytes, process.availableMemory() / 2) : bytes;
}

/**
 * Takes a consistent snapshot of the database at `path`.
 * @param scratch a folder for temporary files, which may be used if it is on the database's file system
 * @returns open files, which the caller closes; undefined if the database is dormant, or no snapshot could be
 *   made
 */
export async function snapshotOf(path: string, scratch: string): Promise<DatabaseSnapshot | undefined> {
  const parts = databaseFiles(path);
  const isOpen = databaseFiles(path, [WAL_INDEX]).length > 0;
  const isDormant = !isOpen && parts.every(({ stat: one }) => Date.now() - Number(one.ctimeMs) > DORMANT_MS);
  if (isDormant || parts[0] === undefined) return undefined;
  const bytes = parts.reduce((sum, { stat: one }) => sum + Number(one.size), 0);
  for (const folder of await foldersFor(path, parts[0].stat.dev, scratch)) {
    // The database's folder is still being backed up, so `removeSnapshotsBeside` clears it later.
    if (folder !== dirname(path)) await removeSnapshots(folder);
    if ((await roomIn(folder)) < bytes + SPARE_BYTES) continue;
    const snapshot = await snapshotIn(folder, path, isOpen);
    if (snapshot !== undefined) return snapshot;
  }
  return undefined;
}

async function snapshotIn(
  scratch: string,
  path: string,
  isOpen: boolean,
): Promise<DatabaseSnapshot | undefined> {
  for (const take of isOpen ? [copyOnline, copyAtRest, copyAtRest] : [copyAtRest, copyOnline, copyAtRest]) {
    const folder = join(scratch, SNAPSHOT_PREFIX + tempName());
    const copy = join(folder, 'database');
    const opened: DatabaseSnapshot[number][] = [];
    try {
      await mkdir(folder, { mode: 0o700 });
      for (const part of await take(path, copy))
        opened.push({ ...part, fd: openSync(copy + part.suffix, 'r') });
      if (opened[0]?.suffix === '') return opened.splice(0);
    } catch {
      // The database is locked, encrypted, damaged or on a read-only disk: the next way may work.
    } finally {
      for (const { fd } of opened) closeSync(fd);
      await rm(folder, { recursive: true, force: true });
    }
  }
  return undefined;
}

async function copyOnline(path: string, copy: string): Promise<readonly DatabaseFile[]> {
  const [before] = databaseFiles(path, ['']);
  await onlineBackup(fsPath(path), copy);
  // SQLite follows links, so the name must still be that of the same file.
  return databaseFiles(path, ['']).filter(({ stat: now }) => now.ino === before?.stat.ino);
}

/**
 * Copies the files of a database without opening it in SQLite.
 * @returns nothing if a file changed meanwhile
 */
async function copyAtRest(path: string, copy: string): Promise<readonly DatabaseFile[]> {
  const parts = databaseFiles(path);
  // A write in the same tick of the file system's clock would not show. FAT counts two seconds, Linux
  // milliseconds.
  const ticks = parts.map(
    ({ stat: one }) => Number(one.ctimeMs) + (one.ctimeNs % 1_000_000_000n === 0n ? 2000 : 20) - Date.now(),
  );
  await pause(Math.min(2000, Math.max(0, ...ticks)));
  for (const { suffix } of parts)
    await copyFile(fsPath(path + suffix), copy + suffix, constants.COPYFILE_FICLONE);
  return isUnchanged(path, parts) ? parts : [];
}

/** Removes the snapshots of backups that were killed. */
export async function removeSnapshots(scratch: string): Promise<void> {
  for (const name of await readdir(scratch).catch(() => [])) {
    const found = name.startsWith(SNAPSHOT_PREFIX)
      ? await stat(join(scratch, name)).catch(() => undefined)
      : undefined;
    if (found === undefined || found.uid !== process.getuid?.()) continue;
    if (isAbandoned(name.slice(SNAPSHOT_PREFIX.length), found.mtimeMs, Date.now()))
      await rm(join(scratch, name), { recursive: true, force: true });
  }
}

/** Whether a path is, or is inside, the folder of a snapshot that another backup is taking or has left. */
export const isInSnapshot = (path: string): boolean => IN_SNAPSHOT.test(path);

/** Removes the snapshots that killed backups have left in a folder of the user's data. */
export async function removeSnapshotsBeside(folder: string): Promise<void> {
  // Ignore errors, because the disk may be read-only by now.
  if (await isOwnFolder(folder)) await removeSnapshots(folder).catch(() => undefined);
}
