/**
 * A lock between processes, which the kernel releases however its holder ends. Node has no `flock`, but SQLite takes
 * the system's file locks.
 */
import { writeFileSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { DatabaseSync } from 'node:sqlite';
import { fail } from '#protocol/base';
import { sleep } from '../../vault/transport/abort.ts';

const SQLITE_BUSY = 5;
const RETRY_MS = 50;

/**
 * Runs the work while no other process holds this file's lock. The file stays, and is empty.
 * @param withoutLock runs in place of the work if the lock cannot be taken, as in a read-only folder
 * @throws `device-storage` if the lock cannot be taken, unless `withoutLock` is given
 */
export async function withFileLock<T>(
  file: string,
  work: () => Promise<T>,
  signal?: AbortSignal,
  withoutLock: (refuse: () => never) => Promise<T> = (refuse) => refuse(),
): Promise<T> {
  for (;;) {
    let lock: DatabaseSync | undefined;
    try {
      lock = await tryLock(file);
    } catch (error) {
      const message = `${file} cannot be locked, so nothing was written: ${(error as Error).message}`;
      return withoutLock(() => fail('device-storage', message, {}, error));
    }
    try {
      if (lock !== undefined) return await work();
    } finally {
      lock?.close();
    }
    await sleep(RETRY_MS, signal);
  }
}

/**
 * Creates the file for its owner alone, because whoever can read it can block the lock. It never opens an existing file:
 * closing that would release this process's lock on it.
 */
function createPrivately(file: string): void {
  try {
    writeFileSync(file, '', { flag: 'wx', mode: 0o600 });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
  }
}

/** Takes the lock by beginning a write transaction. @returns undefined if another call or process holds it */
async function tryLock(file: string): Promise<DatabaseSync | undefined> {
  const sqlite = process.getBuiltinModule?.('node:sqlite');
  if (sqlite === undefined) throw new Error('this needs node:sqlite, which Node has from version 22.13 on');
  await mkdir(dirname(file), { recursive: true, mode: 0o700 });
  createPrivately(file);
  const database = new sqlite.DatabaseSync(file);
  try {
    // Write to the database, because SQLite opens a read-only file silently, and then takes only a shared lock.
    database.exec('PRAGMA journal_mode = MEMORY; BEGIN IMMEDIATE; PRAGMA user_version = 0');
    return database;
  } catch (error) {
    database.close();
    if ((error as { errcode?: number }).errcode === SQLITE_BUSY) return undefined;
    throw error;
  }
}
