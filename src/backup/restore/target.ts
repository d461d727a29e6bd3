/** Decides whether a folder can take a restore, and how. */
import type { Stats } from 'node:fs';
import { access, constants, lstat, readdir, realpath, stat } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { getSystemErrorMessage } from 'node:util';
import { fail } from '#protocol/base';
import { mountPoints } from '../files/mounts.ts';
import { contentsOf, halfMovedIn } from './in-place.ts';

const STICKY_BIT = 0o1000;

/**
 * Checks the target before anybody is asked for a passcode, which costs a guess.
 * @returns `replace` if the restored folder can take the target's place in one rename
 * @throws `path`
 */
export async function checkRestore(target: string): Promise<'replace' | 'in place'> {
  const path = resolve(target);
  const parent = dirname(path);
  const there = await lstat(path).catch(() => undefined);
  if (there === undefined) {
    const why = await whyNotWritable(parent);
    return why === undefined
      ? 'replace'
      : fail('path', `${parent} is not a folder in which ${target} can be made: ${why}`);
  }
  if (!there.isDirectory() || !isEmptyButForRestores(path))
    fail('path', `${target} exists: choose a folder that does not, such as ${join(target, 'restored')}`);
  if (await canReplace(path, there)) return 'replace';
  const why = await whyNotWritable(path);
  return why === undefined ? 'in place' : fail('path', `nothing can be written into ${target}: ${why}`);
}

function isEmptyButForRestores(folder: string): boolean {
  const halfMoved = new Set(halfMovedIn(folder));
  return contentsOf(folder).every((name) => halfMoved.has(name));
}

async function canReplace(path: string, there: Stats): Promise<boolean> {
  const parent = await stat(dirname(path));
  const current = await stat('.').catch(() => undefined);
  // The rename would succeed, but leave the person's shell in a deleted folder.
  const isCurrent = there.dev === current?.dev && there.ino === current.ino;
  // A bind mount can have the device of its parent.
  const isMountPoint = there.dev !== parent.dev || mountPoints().has(await realpath(path));
  const isProtected =
    (parent.mode & STICKY_BIT) !== 0 && ![0, there.uid, parent.uid].includes(process.geteuid?.() ?? 0);
  const hasStaging = (await readdir(path)).length > 0;
  if (isCurrent || isMountPoint || isProtected || hasStaging) return false;
  return (await whyNotWritable(dirname(path))) === undefined;
}

function whyNotWritable(folder: string): Promise<string | undefined> {
  return access(folder, constants.W_OK | constants.X_OK).then(
    () => undefined,
    ({ errno }: NodeJS.ErrnoException) => getSystemErrorMessage(errno ?? 0),
  );
}
