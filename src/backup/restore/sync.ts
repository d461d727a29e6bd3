/**
 * Brings restored files to the disk. It runs the program `sync`, because Node does not offer `syncfs`, and syncing
 * each small file by itself takes several times as long.
 */
import { execFile } from 'node:child_process';
import { fail } from '#protocol/base';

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

function runSync(...args: string[]): Promise<SyncResult> {
  return new Promise((resolve) => {
    execFile('sync', args, { env: { ...process.env, LC_ALL: 'C' } }, (error, _, stderr) =>
      resolve({ isSynced: error === null, writeFailure: writeFailureIn(stderr) }),
    );
  });
}

/** Syncs the whole file system that has this path. */
export const syncFileSystem = (path: string): Promise<SyncResult> => runSync('-f', path);

/** @throws `path` if there is a failure */
export function requireNoWriteFailure(writeFailure: string | undefined): void {
  if (writeFailure !== undefined) fail('path', `the disk did not take all restored files: ${writeFailure}`);
}

/**
 * Waits until all that was written to a folder is on its disk. Otherwise the person could unplug that disk or delete
 * the backup, and have neither copy.
 * @throws `path` if the disk reports a failed write
 */
export async function requireOnDisk(folder: string): Promise<void> {
  const { isSynced, writeFailure } = await syncFileSystem(folder);
  requireNoWriteFailure(writeFailure);
  // Sync all disks where `sync` lacks `-f`, or cannot open the folder.
  if (!isSynced) await runSync();
}
