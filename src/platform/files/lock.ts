/**
 * A file lock between processes. The kernel releases it however its holder ends, so it is never stale, and it
 * works between containers too. Node has no `flock`, so this uses SQLite, which takes the system's file locks
 * on every platform.
 */
import { closeSync, constants, fchownSync, fstatSync, openSync, rmSync, statSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import type { DatabaseSync } from 'node:sqlite';
import { fail } from '#protocol/base';

export interface Lock extends Disposable {
  release(): void;
}

const SQLITE_BUSY = 5;

/**
 * The locks that this process holds. It must not open their files again, because closing a file releases a
 * process's POSIX locks on it.
 */
const held = new Map<string, DatabaseSync>();

function ifPossible(work: () => void): void {
  try {
    work();
  } catch {
    // Ignore the error. Not every user and system can do this step, and the lock works without it.
  }
}

/** Takes the lock by beginning a write transaction. @returns undefined if another process holds it */
function beginWriting(file: string): DatabaseSync | undefined {
  // Load SQLite only now, because most commands take no lock.
  const sqlite = process.getBuiltinModule('node:sqlite');
  let database: DatabaseSync | undefined;
  try {
    database = new sqlite.DatabaseSync(resolve(file));
    database.exec('PRAGMA journal_mode = MEMORY; BEGIN IMMEDIATE');
    return database;
  } catch (error) {
    database?.close();
    if ((error as { errcode?: number }).errcode === SQLITE_BUSY) return undefined;
    return fail('path', `cannot lock ${file}: ${(error as Error).message}`, {}, error);
  }
}

/**
 * @param file an empty file, which exists while the lock is held, and after a crash
 * @returns undefined if the lock is already held, even by this process
 */
export function tryLock(file: string): Lock | undefined {
  const folder = statSync(dirname(file), { bigint: true });
  const name = `${folder.dev} ${folder.ino} ${basename(file)}`;
  if (held.has(name)) return undefined;
  // Keep this descriptor open, so that no other file can reuse the inode.
  const fd = openSync(file, constants.O_RDWR | constants.O_CREAT | constants.O_NOFOLLOW, 0o600);
  let database: DatabaseSync | undefined;
  try {
    // Give the file to the folder's owner, who must not be locked out by a file that a killed root command
    // left.
    if (fstatSync(fd).nlink === 1) ifPossible(() => fchownSync(fd, Number(folder.uid), Number(folder.gid)));
    database = beginWriting(file);
  } finally {
    if (database === undefined) closeSync(fd);
  }
  if (database === undefined) return undefined;

  const hasName = (): boolean =>
    statSync(file, { bigint: true, throwIfNoEntry: false })?.ino === fstatSync(fd, { bigint: true }).ino;
  const release = (): void => {
    if (held.get(name) !== database) return;
    held.delete(name);
    ifPossible(() => hasName() && rmSync(file));
    database.close();
    closeSync(fd);
  };
  held.set(name, database);
  if (hasName()) return { release, [Symbol.dispose]: release };
  // The previous holder removed the file after this process opened it, so try again.
  release();
  return tryLock(file);
}

/**
 * Runs the work while holding a lock.
 * @param name the path of the lock, to which `.held` is added.
 * @throws `overloaded` while another command holds the lock
 */
export async function withLockFile<T>(name: string, work: () => Promise<T>): Promise<T> {
  const file = `${name}.held`;
  using _lock =
    tryLock(file) ?? fail('overloaded', 'another command is changing this folder', { lock: file });
  return await work();
}

/**
 * Lets one command at a time change a fleet's folder. Two commands that make a fleet at the same time would
 * mix two fleets in one folder.
 * @throws `overloaded` while another command holds the lock
 */
export const withFolderLock = <T>(folder: string, work: () => Promise<T>): Promise<T> =>
  withLockFile(join(folder, 'lock'), work);
