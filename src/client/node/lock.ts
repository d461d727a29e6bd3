/**
 * A lock between processes, which the kernel releases however its holder ends. Node has no `flock`, but SQLite takes
 * the system's file locks.
 */
import { mkdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { DatabaseSync } from 'node:sqlite';
import { sleep } from '../transport/abort.ts';

const SQLITE_BUSY = 5;
const RETRY_MS = 50;

/** Runs the work while no other process holds this file's lock. The file stays, and is empty. */
export async function withFileLock<T>(
  file: string,
  work: () => Promise<T>,
  signal?: AbortSignal,
): Promise<T> {
  await mkdir(dirname(file), { recursive: true, mode: 0o700 }).catch(() => undefined);
  let lock = tryLock(file);
  while (lock === 'busy') {
    await sleep(RETRY_MS, signal);
    lock = tryLock(file);
  }
  try {
    return await work();
  } finally {
    lock?.close();
  }
}

/**
 * Tries to take the lock, which is a SQLite database.
 * @returns undefined before Node 22.13, and in a folder that cannot be written. Reading the keys must still work then.
 */
function tryLock(file: string): DatabaseSync | 'busy' | undefined {
  let database: DatabaseSync | undefined;
  try {
    database = new (process.getBuiltinModule('node:sqlite').DatabaseSync)(file);
    database.exec('PRAGMA journal_mode = MEMORY; BEGIN IMMEDIATE');
    return database;
  } catch (error) {
    database?.close();
    return (error as { errcode?: number }).errcode === SQLITE_BUSY ? 'busy' : undefined;
  }
}
