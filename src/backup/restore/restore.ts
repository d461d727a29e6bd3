/**
 * Restores a backup. It unpacks into a staging folder, and moves the result to its place when the whole file
 * is decrypted. So a truncated or altered age file leaves nothing at the target:
 *
 *   Target.read -> verifyArchive -> decrypt -> (decompress) -> readTar -> unpack, and then rename
 *
 * An interrupted restore keeps its staging folder. Running it again resumes from its last checkpoint
 * (journal.ts). That needs a record that names the header of the archive: only the device that made
 * the header could make the rest, so what was read before the interruption need not be read again. Everything
 * that is read is still verified.
 */
import { access, chmod, constants, lstat, mkdir, readdir, rename, rm, stat, utimes } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { getSystemErrorMessage } from 'node:util';
import { fail, HoldfastError, systemClock } from '#protocol/base';
import { removeInheritedAcls } from '../files/attributes.ts';
import { addPathIfDiskFull, fsPath, isDiskFull } from '../files/disk.ts';
import { isAbandoned, isLeftover, leftoverName, removeTree, tempName } from '../files/temporary.ts';
import { SILENT, walk } from '../files/walk.ts';
import { type Entry, splitPath } from '../format/tar/entry.ts';
import { readTar } from '../format/tar/read.ts';
import { salvage as salvageArchive } from '../salvage/salvage.ts';
import { canResume, RestoreJournal } from './journal.ts';
import { createPathFilter, overlaps } from './path-filter.ts';
import type { NotRestored } from './placement.ts';
import { type ArchiveSource, openArchive } from './read-archive.ts';
import { type UnpackOptions, unpack } from './unpack.ts';

const STAGING_PREFIX = '.holdfast-restore-';
const TOUCH_MS = 60_000;
/** A folder that is untouched for this long is not in use, not even by another machine. */
const UNTOUCHED_MS = 5 * TOUCH_MS;

/** The journal is next to the staging folder, not inside, because that folder becomes the restored one. */
const journalOf = (staging: string): string => staging.replace(/restore-(?=[^/]*$)/, 'journal-');

export interface RestoreOptions {
  /** Paths to restore, with what they hold. By default everything. */
  readonly only?: readonly string[];
  /**
   * Restores the authentic files of a damaged archive, and lists the others, instead of refusing it
   * (salvage/salvage.ts).
   */
  readonly salvage?: boolean;
  /** Restores the original owners. Only root may do this. */
  readonly owners?: boolean;
  /** Called when the restore ends early, and the next one can resume from this folder. */
  onKept?(folder: string): void;
  /**
   * Called with a folder that another interrupted restore left beside the target. Its files may be in no
   * backup any more.
   */
  onLeftover?(folder: string): void;
  /** For tests. */
  readonly checkpointBytes?: number;
}

/**
 * @param target must not exist, or be an empty folder
 * @param progress called with the number of bytes of the age file read so far; if it throws, the restore ends
 * @returns the entries that could not be restored exactly
 * @throws errors of `openArchive`; `malformed` if a path leaves the target; `path`, also if `only` names
 *   nothing
 */
export async function restore(
  source: ArchiveSource,
  target: string,
  progress: (bytes: number) => void,
  {
    only = [],
    owners = false,
    salvage = false,
    onKept = () => undefined,
    onLeftover = () => undefined,
    checkpointBytes,
  }: RestoreOptions = {},
): Promise<readonly NotRestored[]> {
  await checkRestore(target);
  const path = resolve(target);
  const parent = dirname(path);
  const header = source.record?.archive.header;
  const restoreId = JSON.stringify([salvage ? undefined : header, path, only]);
  const staging = join(parent, `${STAGING_PREFIX}${tempName()}`);
  await reclaimStaging(parent, staging, restoreId, onLeftover);
  await mkdir(staging, { recursive: true, mode: 0o700 });
  removeInheritedAcls(staging);
  // Without the setgid bit of its parent. Some file systems have no permissions.
  await chmod(staging, 0o700).catch(() => undefined);
  // Shows other machines that the folder is in use.
  const touching = setInterval(
    () => void utimes(staging, new Date(), new Date()).catch(() => undefined),
    TOUCH_MS,
  ).unref();
  const journal =
    header === undefined || salvage
      ? undefined
      : new RestoreJournal(journalOf(staging), restoreId, checkpointBytes);
  try {
    if (journal !== undefined) await removeUnjournaled(staging, journal.done);
    const options = {
      filter: createPathFilter(only),
      vouched: source.record !== undefined,
      owners,
      ...(journal && { journal }),
    };
    const notRestored = await (salvage
      ? unpackDamaged(source, staging, progress, options, only)
      : unpackWhole(source, staging, progress, options));
    await journal?.close();
    await rm(journalOf(staging), { force: true });
    await rename(staging, path);
    return notRestored;
  } catch (error) {
    await journal?.close();
    if (journal?.checkpoint.from && isInterruption(error)) {
      const left = join(parent, `${STAGING_PREFIX}${leftoverName()}`);
      await renameStaging(staging, left);
      onKept(left);
    } else await removeStaging(staging);
    addPathIfDiskFull(error, parent);
    throw error;
  } finally {
    clearInterval(touching);
  }
}

function unpackWhole(
  source: ArchiveSource,
  root: string,
  progress: (bytes: number) => void,
  options: UnpackOptions,
) {
  const { tar, storedAt } = openArchive(source, progress, options.journal?.checkpoint.from);
  return unpack(tar, root, {
    ...options,
    storedAt,
    reread: () => readTar(openArchive(source, progress).tar),
  });
}

async function unpackDamaged(
  source: ArchiveSource,
  root: string,
  progress: (bytes: number) => void,
  options: UnpackOptions,
  only: readonly string[],
) {
  const { tar, lost, close } = await salvageArchive(source, progress);
  try {
    const concerning = lost.filter(({ path }) => overlaps(only, path));
    const choice = createPathFilter(only);
    // A path that is not found may be among the lost ones.
    const filter = concerning.length === 0 ? choice : { ...choice, end: () => [] };
    // The header of the archive ties it to its record. Without its digest, only the whole archive would.
    const vouched = source.record?.archive.header !== undefined;
    return [
      ...concerning,
      ...(await unpack(tar(), root, { ...options, filter, vouched, reread: () => readTar(tar()) })),
    ];
  } finally {
    await close();
  }
}

/** Whether to keep the partial restore: a retry may succeed, and the disk is not full. */
function isInterruption(error: unknown): boolean {
  if (error instanceof HoldfastError) return error.code === 'unreachable';
  return !isDiskFull(error);
}

async function removeStaging(staging: string): Promise<void> {
  await rm(journalOf(staging), { force: true });
  await removeTree(staging);
}

async function renameStaging(from: string, to: string): Promise<void> {
  await rename(journalOf(from), journalOf(to));
  await rename(from, to);
}

/**
 * Removes what killed restores left, except for one of the same backup to the same place: that becomes
 * `staging`.
 */
async function reclaimStaging(
  parent: string,
  staging: string,
  restoreId: string,
  onLeftover: (folder: string) => void,
): Promise<void> {
  let taken = false;
  for (const found of await readdir(parent).catch(() => [])) {
    if (!found.startsWith(STAGING_PREFIX)) continue;
    const path = join(parent, found);
    const seen = await lstat(path).catch(() => undefined);
    // Attack: in a shared folder, somebody else places a link of this name, so that this changes and deletes
    // what it points to.
    if (seen === undefined || !seen.isDirectory() || seen.uid !== process.getuid?.()) continue;
    // Uses the change time, because the modification time comes from the backup.
    const name = found.slice(STAGING_PREFIX.length);
    const isOver = isAbandoned(name, seen.ctimeMs, systemClock());
    const isUntouched = systemClock() - seen.ctimeMs > UNTOUCHED_MS;
    if (!taken && (isOver || isUntouched) && canResume(journalOf(path), restoreId)) {
      await renameStaging(path, staging);
      taken = true;
    } else if (isLeftover(name)) onLeftover(path);
    else if (isOver) await removeStaging(path);
  }
}

/** Removes what was unpacked after the last checkpoint, because it may be incomplete. */
async function removeUnjournaled(root: string, done: readonly Entry[]): Promise<void> {
  const known = new Set(['']);
  for (const { kind, path } of done) {
    const name = splitPath(path).join('/');
    // Links are made at the end.
    if (kind !== 'symlink') known.add(name);
    // The restored permissions may forbid further work in the folder.
    if (kind === 'directory') await chmod(fsPath(join(root, name)), 0o700);
  }
  for await (const { names, absolute } of walk(root, SILENT, { withCaches: true }))
    if (!known.has(names.join('/'))) await rm(fsPath(absolute), { recursive: true, force: true });
}

/** Checks the target before anybody is asked for a passcode, which costs a guess. @throws `path` */
export async function checkRestore(target: string): Promise<void> {
  const path = resolve(target);
  const parent = dirname(path);
  const there = await lstat(path).catch(() => undefined);
  if (there !== undefined) {
    const isEmpty = there.isDirectory() && (await readdir(path)).length === 0;
    // The restored folder replaces the target, which is impossible for a mount point.
    if (!isEmpty || there.dev !== (await stat(parent)).dev)
      fail('path', `${target} exists: choose a folder that does not, such as ${join(target, 'restored')}`);
    const current = await stat('.').catch(() => undefined);
    if (there.dev === current?.dev && there.ino === current.ino)
      fail(
        'path',
        `a restore would replace the folder that you are in: choose another, such as ${join(target, 'restored')}`,
      );
  }
  await access(parent, constants.W_OK | constants.X_OK).catch(({ errno }: NodeJS.ErrnoException) =>
    fail(
      'path',
      `${parent} is not a folder in which ${target} can be made: ${getSystemErrorMessage(errno ?? 0)}`,
    ),
  );
}
