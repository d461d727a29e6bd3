/** Renames a file over another. Windows refuses that with `EPERM`, both if the other is read-only and if it is open. */
import { chmodSync, closeSync, constants, lstatSync, openSync, renameSync } from 'node:fs';
import { isBusy, whenUnlockedSync } from '../short-locks.ts';

/** libuv's `UV_FS_O_EXLOCK`. With it, Windows opens a file only if nobody else has it open. */
const EXCLUSIVE = 0x1000_0000;

/** @throws `EBUSY` if the file is open. A restore then leaves out that one file, and goes on. */
function requireClosed(path: string): void {
  try {
    closeSync(openSync(path, constants.O_RDONLY | EXCLUSIVE));
  } catch (error) {
    if (isBusy(error as NodeJS.ErrnoException)) throw error;
  }
}

/** Implements `FileSystem.isOpen`. */
export function isOpenOnWindows(path: string): boolean {
  try {
    requireClosed(path);
    return false;
  } catch {
    return true;
  }
}

function renameOnWindows(from: string, to: string): void {
  const there = lstatSync(to, { throwIfNoEntry: false });
  if (there?.isFile()) {
    requireClosed(to);
    if ((there.mode & constants.S_IWUSR) === 0) chmodSync(to, 0o600);
  }
  renameSync(from, to);
}

export function rename(from: string, to: string): void {
  whenUnlockedSync(() => (process.platform === 'win32' ? renameOnWindows(from, to) : renameSync(from, to)));
}
