/**
 * Lets one command at a time change a fleet's folder. Two commands that make a fleet at the same time would
 * mix two fleets in one folder.
 *
 * Beside the kernel's lock, a pid file names the holder. Releases up to 0.5 use only the pid file, so it
 * keeps them out too.
 */
import { existsSync, linkSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fail } from '#protocol/base';
import { tryLock } from './lock.ts';

const BOOT_ID = '/proc/sys/kernel/random/boot_id';
/**
 * Prefix of the pid in the pid file, if that process also holds the kernel's lock. Earlier releases parse it
 * as a plus sign, and so still read the pid.
 */
const HOLDS_LOCK = '+';

/**
 * Returns the boot id as decimal digits. After a power cut another program may have the pid in a pid file, so
 * the file contains `pid.boot`. Release 0.4 parses the whole file as a number, and the leading zeros make the
 * fraction too small to change it.
 */
function thisBoot(): string {
  const digits = existsSync(BOOT_ID) ? readFileSync(BOOT_ID, 'utf8').trim().replaceAll('-', '') : '0';
  return `${'0'.repeat(20)}${BigInt(`0x${digits}`)}`;
}

/** @throws `overloaded` while another command holds the lock */
export const withFolderLock = <T>(folder: string, run: () => Promise<T>): Promise<T> =>
  withLockFile(join(folder, 'lock'), run);

/**
 * Like `withFolderLock`, with a chosen file name: in a user's folder, the name `lock` may be taken.
 * @throws as `withFolderLock`
 */
export async function withLockFile<T>(file: string, run: () => Promise<T>): Promise<T> {
  const lock = tryLock(`${file}.held`) ?? refuse(file);
  try {
    nameHolder(file);
    try {
      return await run();
    } finally {
      rmSync(file, { force: true });
    }
  } finally {
    lock.release();
  }
}

function holderIn(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return '';
    throw error;
  }
}

function refuse(file: string): never {
  const pid = Number.parseInt(holderIn(file), 10);
  return fail('overloaded', 'another command is changing this folder', {
    ...(pid > 0 && { pid }),
    lock: file,
  });
}

function nameHolder(file: string): void {
  const own = `${file}.${process.pid}`;
  writeFileSync(own, `${HOLDS_LOCK}${process.pid}.${thisBoot()}`, { mode: 0o644 });
  try {
    // Create the pid file as a hard link, which appears with its whole content. A new file would be visible
    // before its pid is written.
    linkSync(own, file);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
    const [pid = '', boot = thisBoot()] = holderIn(file).split('.');
    if (!pid.startsWith(HOLDS_LOCK) && boot === thisBoot() && isAlive(Number(pid))) refuse(file);
    // The pid file is stale, because its process was killed.
    rmSync(file, { force: true });
    nameHolder(file);
  } finally {
    rmSync(own, { force: true });
  }
}

function isAlive(pid: number): boolean {
  try {
    return pid > 0 && process.kill(pid, 0);
  } catch (error) {
    // EPERM means that the process exists, but belongs to another user.
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}
