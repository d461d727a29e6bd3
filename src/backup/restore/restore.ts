/**
 * Restores a backup. It unpacks into a staging folder, and moves the result to its place when the whole file
 * is decrypted. So a truncated or altered age file leaves nothing at the target:
 *
 *   Target.read -> verifyArchive -> decrypt -> (decompress) -> readTar -> unpack, and then rename
 *
 * A target that no rename can replace is filled instead (in-place.ts).
 *
 * An interrupted restore keeps its staging folder. Running it again resumes from its last checkpoint
 * (journal.ts). That needs a record that names the header of the archive: only the device that made
 * the header could make the rest, so what was read before the interruption need not be read again. Everything
 * that is read is still verified.
 */
import { chmod, mkdir, rename, rm, utimes } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { HoldfastError } from '#protocol/base';
import { removeInheritedAcls } from '../files/attributes.ts';
import { addPathIfDiskFull, fsPath, isDiskFull } from '../files/disk.ts';
import { leftoverName, removeTree, tempName } from '../files/temporary.ts';
import { SILENT, walk } from '../files/walk.ts';
import { type Entry, splitPath } from '../format/tar/entry.ts';
import { readTar } from '../format/tar/read.ts';
import { salvage as salvageArchive } from '../salvage/salvage.ts';
import { halfMovedIn, moveUp } from './in-place.ts';
import { canResume, RestoreJournal } from './journal.ts';
import { createPathFilter, overlaps } from './path-filter.ts';
import type { NotRestored } from './placement.ts';
import { type ArchiveSource, openArchive } from './read-archive.ts';
import {
  journalOf,
  reclaimStaging,
  removeStaging,
  renameStaging,
  STAGING_PREFIX,
  TOUCH_MS,
} from './staging.ts';
import { requireOnDisk } from './sync.ts';
import { checkRestore } from './target.ts';
import { type UnpackOptions, unpack } from './unpack.ts';

export interface RestoreOptions extends Pick<UnpackOptions, 'onAttributesNotSet'> {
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
   * Called with a folder that another interrupted restore left at the target. Its files may be in no
   * backup any more.
   */
  onLeftover?(folder: string): void;
  /** The distance between checkpoints. Only tests set it. */
  readonly checkpointBytes?: number;
}

/**
 * Restores an archive into a folder.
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
    onAttributesNotSet = () => undefined,
    checkpointBytes,
  }: RestoreOptions = {},
): Promise<readonly NotRestored[]> {
  const inPlace = (await checkRestore(target)) === 'in place';
  const path = resolve(target);
  if (inPlace) for (const name of halfMovedIn(path)) await removeTree(join(path, name));
  const parent = inPlace ? path : dirname(path);
  const header = source.record?.archive.header;
  const restoreId = JSON.stringify([salvage ? undefined : header, path, only]);
  const staging = join(parent, `${STAGING_PREFIX}${tempName()}`);
  await reclaimStaging(parent, staging, restoreId, { inPlace, onLeftover });
  await mkdir(staging, { recursive: true, mode: 0o700 });
  removeInheritedAcls(staging);
  // Clear the setgid bit inherited from the parent. Errors are ignored, because some file systems have no
  // permissions.
  await chmod(staging, 0o700).catch(() => undefined);
  // Shows other machines that the folder is in use.
  using _touching = setInterval(
    () => void utimes(staging, new Date(), new Date()).catch(() => undefined),
    TOUCH_MS,
  ).unref();
  const journal =
    header === undefined || salvage
      ? undefined
      : new RestoreJournal(journalOf(staging), restoreId, checkpointBytes);
  const finishWriting = async (): Promise<void> => {
    await journal?.close();
    journal?.requireWritten();
    // Sync before the files get their final names, so that a power cut leaves no truncated file at the target.
    await requireOnDisk(staging, parent);
    await rm(journalOf(staging), { force: true });
  };
  const moveContents = async (): Promise<string> => {
    await finishWriting();
    moveUp(staging, owners && source.record !== undefined);
    return path;
  };
  try {
    if (journal !== undefined) await removeUnjournaled(staging, journal.done);
    const options = {
      filter: createPathFilter(only),
      vouched: source.record !== undefined,
      owners,
      onAttributesNotSet,
      ...(journal && { journal }),
      ...(inPlace && { moveContents }),
    };
    const notRestored = await (salvage
      ? unpackDamaged(source, staging, progress, options, only)
      : unpackWhole(source, staging, progress, options));
    if (!inPlace) {
      await finishWriting();
      await rename(staging, path);
    }
    await requireOnDisk(path, parent);
    return notRestored;
  } catch (error) {
    await journal?.close();
    if (canResume(journalOf(staging), restoreId) && isInterruption(error)) {
      const left = join(parent, `${STAGING_PREFIX}${leftoverName()}`);
      await renameStaging(staging, left);
      onKept(left);
    } else await removeStaging(staging);
    addPathIfDiskFull(error, parent);
    throw error;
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
  await using cleanup = new AsyncDisposableStack();
  cleanup.defer(close);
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
}

/** Whether to keep the partial restore: a retry may succeed, and the disk is not full. */
function isInterruption(error: unknown): boolean {
  if (error instanceof HoldfastError) return error.code === 'unreachable';
  return !isDiskFull(error);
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
