/**
 * Lets one command at a time change a fleet's folder. Two commands that make a fleet at the same time would
 * mix two fleets in one folder.
 */
import { linkSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fail } from '#protocol/base';

/** @throws `overloaded` while another command holds the lock */
export async function withFolderLock<T>(folder: string, run: () => Promise<T>): Promise<T> {
  const file = join(folder, 'lock');
  acquire(file);
  try {
    return await run();
  } finally {
    rmSync(file, { force: true });
  }
}

function acquire(file: string): void {
  const own = `${file}.${process.pid}`;
  writeFileSync(own, `${process.pid}`, { mode: 0o600 });
  try {
    // A link appears with its whole content. A new file would be visible before its pid is written.
    linkSync(own, file);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
    const holder = Number(readFileSync(file, 'utf8'));
    if (isAlive(holder)) fail('overloaded', 'another command is changing this fleet', { pid: holder });
    // The process that held the lock was killed.
    rmSync(file, { force: true });
    acquire(file);
  } finally {
    rmSync(own, { force: true });
  }
}

function isAlive(pid: number): boolean {
  try {
    return pid > 0 && process.kill(pid, 0);
  } catch {
    return false;
  }
}
