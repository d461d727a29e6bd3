/**
 * Brings restored files to the disk. It runs the program `sync`, because Node does not offer `syncfs`, and syncing
 * each small file by itself takes several times as long. Where that program does not work, it takes the slow way.
 */
import { execFile } from 'node:child_process';
import { chmod, constants, lstat, open, readdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { fail } from '#protocol/base';
import { fsPath } from '../files/disk.ts';
import { decodeName } from '../format/tar/names.ts';

/**
 * The messages by which `sync` says that data did not reach the disk. It also fails where it is missing, or
 * lacks `-f`.
 */
const WRITE_FAILURES = [
  /Input\/output error|I\/O error|needs cleaning|Read-only/i,
  /No space left|quota exceeded/i,
  /Stale .*handle|timed out|not connected|Host is down/i,
];

function writeFailureIn(stderr: string): string | undefined {
  // Match only the cause, because the text before it holds the path, which may contain anything.
  const causes = stderr.split('\n').map((line) => line.split(': ').at(-1) ?? '');
  return causes.find((cause) => WRITE_FAILURES.some((failure) => failure.test(cause)));
}

interface SyncResult {
  readonly isSynced: boolean;
  readonly writeFailure: string | undefined;
}

/** Syncs the whole file system that has this path. */
export function syncFileSystem(path: string): Promise<SyncResult> {
  return new Promise((resolve) => {
    execFile('sync', ['-f', path], { env: { ...process.env, LC_ALL: 'C' } }, (error, _, stderr) =>
      resolve({ isSynced: error === null, writeFailure: writeFailureIn(stderr) }),
    );
  });
}

/** @throws `path` if there is a failure */
export function requireNoWriteFailure(writeFailure: string | undefined): void {
  if (writeFailure !== undefined) fail('path', `the disk did not take all restored files: ${writeFailure}`);
}

/**
 * Waits until a folder, all that it holds, and its name are on the disk. Otherwise the person could unplug that disk or
 * delete the backup, and have neither copy.
 * @param onSameDisk a folder on the same file system that this user can open
 * @throws `path` if the disk reports a failed write
 */
export async function requireOnDisk(folder: string, onSameDisk: string): Promise<void> {
  const { isSynced, writeFailure } = await syncFileSystem(onSameDisk);
  requireNoWriteFailure(writeFailure);
  if (isSynced) return;
  try {
    await syncTree(folder);
    await syncEntry(dirname(folder)).catch(unlessForbidden);
  } catch (error) {
    requireNoWriteFailure((error as Error).message);
  }
}

/** The person may have the right to write to a folder, but not to open it. */
function unlessForbidden(error: NodeJS.ErrnoException): void {
  if (error.code !== 'EACCES') throw error;
}

/** Syncs a file, or a folder with its contents. A link is synced with its folder. */
async function syncTree(path: string): Promise<void> {
  const stats = await lstat(fsPath(path));
  if (!stats.isFile() && !stats.isDirectory()) return;
  // The restored permissions may forbid even the owner to read.
  const needed = stats.isDirectory() ? constants.S_IRUSR | constants.S_IXUSR : constants.S_IRUSR;
  const isForbidden = (stats.mode & needed) !== needed && process.geteuid?.() !== 0;
  if (isForbidden) await chmod(fsPath(path), stats.mode | needed);
  if (stats.isDirectory())
    for (const name of await readdir(fsPath(path), 'buffer')) await syncTree(join(path, decodeName(name)));
  await syncEntry(path, isForbidden ? stats.mode : undefined);
}

/** @param mode the permissions to put back before the sync */
async function syncEntry(path: string, mode?: number): Promise<void> {
  const handle = await open(fsPath(path), 'r');
  try {
    if (mode !== undefined) await handle.chmod(mode);
    await handle.sync();
  } catch (error) {
    // Some file systems cannot sync a folder.
    if ((error as NodeJS.ErrnoException).code !== 'EINVAL') throw error;
  } finally {
    await handle.close();
  }
}
