/** Finds the versions at a target, and reads or restores one that select-version.ts has opened. */

import { fail, HoldfastError, systemClock } from '#protocol/base';
import { isDiskFull } from '../../files/disk.ts';
import { ARCHIVE_FILE, HEADER_FILE } from '../../format/header.ts';
import type { Entry } from '../../format/tar/entry.ts';
import { overlaps } from '../../restore/path-filter.ts';
import { type ArchiveSource, listEntries } from '../../restore/read-archive.ts';
import { type RestoreOptions, restore } from '../../restore/restore.ts';
import { checkRestore } from '../../restore/target.ts';
import { isS3Address, openTarget } from '../../storage/open-target.ts';
import { parseVersionName } from '../../storage/version-name.ts';
import { listVersions, type Version } from '../../storage/versions.ts';
import type { DeviceHome } from '../home.ts';
import type { Progress } from '../ui.ts';
import type { OpenedBackup } from './select-version.ts';

export { checkRestore };

/**
 * Returns the versions from which to choose, newest first.
 * @param wanted the name of one version
 * @throws `path` if there is none
 */
export async function versionsAt(from: string, wanted: string | undefined): Promise<readonly Version[]> {
  const versions = await listVersions(openTarget(from));
  if (versions.length === 0) return fail('path', `${from} holds no backup. ${await whyNone(from)}`);
  if (wanted === undefined) return versions;
  const found = versions.filter(({ name }) => name === wanted);
  return found.length > 0
    ? found
    : fail('path', `${from} holds no version ${wanted}. To see all, run: holdfast backups ${from}`);
}

async function whyNone(from: string): Promise<string> {
  const unfinished = (await openTarget(from).listFolders()).filter(
    (name) => parseVersionName(name) !== undefined,
  );
  const lack =
    unfinished.length === 0
      ? ''
      : `${unfinished.length} lack the file ${HEADER_FILE}, so they are unfinished or damaged. `;
  if (!isS3Address(from))
    return lack || 'Perhaps its disk is not connected, or they are elsewhere (holdfast status)';
  if (from.endsWith('?deleted')) return `${lack}The store keeps no deleted ones either`;
  return `${lack}Perhaps somebody deleted them. The store may still keep them: holdfast backups "${from}?deleted"`;
}

export async function restoreInto(
  backup: OpenedBackup,
  folder: string,
  progress: Progress,
  {
    only = [],
    salvage = false,
    ...options
  }: Pick<RestoreOptions, 'only' | 'owners' | 'salvage' | 'onAttributesNotSet'> = {},
) {
  progress.log(`decrypting into ${folder}`);
  await startProgress(backup, progress);
  const onKept = (staging: string) =>
    progress.log(
      `what was restored so far stays in ${staging}: the same command goes on from there. If you do not want it, delete it`,
    );
  const onLeftover = (staging: string) =>
    progress.log(`an interrupted restore also left files here: ${staging}. If you do not want it, delete it`);
  const inside = pathsIn(backup, only);
  const restoring = restore(sourceOf(backup), folder, (count) => progress.bytes(count), {
    onKept,
    onLeftover,
    only: inside,
    salvage,
    ...options,
  });
  return explainDamage(
    restoring.catch((error) => explainFullDisk(error, folder, backup.record)),
    salvage,
  );
}

/**
 * Converts the paths to restore into paths inside the backup. A file's original absolute path is accepted
 * too.
 */
function pathsIn({ record }: OpenedBackup, only: readonly string[]): readonly string[] {
  const top = record === undefined ? '' : `${record.folder}/`;
  return only.map((path) => (`${path}/`.startsWith(top) ? path.slice(top.length) : path));
}

/** Whether a path of the backup is among those to restore, or holds one of them. */
export const isSelected = (backup: OpenedBackup, only: readonly string[], path: string): boolean =>
  overlaps(pathsIn(backup, only), path);

async function startProgress({ version }: OpenedBackup, progress: Progress): Promise<void> {
  progress.total?.((await version.at.stat(ARCHIVE_FILE))?.bytes ?? 0, false);
  progress.bytes(0);
}

function explainFullDisk(error: unknown, folder: string, record: OpenedBackup['record']): never {
  if (!isDiskFull(error)) throw error;
  const size = record === undefined ? '' : ` for files of ${record.bytes} bytes together`;
  throw new HoldfastError(
    'disk-full',
    `${folder}: no space left${size}. Nothing was restored. To restore some, pass --only`,
    {},
    error,
  );
}

/** Reads a whole version, as a restore would. @returns what it holds @throws errors of `openArchive` */
export async function checkBackup(backup: OpenedBackup, progress: Progress): Promise<readonly Entry[]> {
  await startProgress(backup, progress);
  const found: Entry[] = [];
  const read = async () => {
    for await (const entry of listEntries(sourceOf(backup), (count) => progress.bytes(count)))
      found.push(entry);
  };
  await explainDamage(read());
  return found;
}

/**
 * Reports a damaged backup as a fault of the storage, so that the error does not suggest a typing mistake.
 */
async function explainDamage<T>(reading: Promise<T>, isSalvage = false): Promise<T> {
  try {
    return await reading;
  } catch (error) {
    const next = `Nothing was restored from it${isSalvage ? '' : '. To get the files that are intact, add --salvage'}`;
    const { code, syscall } = error as NodeJS.ErrnoException;
    if (code === 'EIO' && syscall === 'read')
      fail('storage-unfaithful', `the disk cannot read part of this backup. ${next}`, {}, error);
    if (!(error instanceof HoldfastError) || error.code !== 'malformed') throw error;
    throw new HoldfastError('storage-unfaithful', `${error.message}. ${next}`, error.evidence, error);
  }
}

const sourceOf = ({ version, key, record }: OpenedBackup): ArchiveSource => ({
  from: version.at,
  key,
  record,
});

/** Remembers that the backups at a place were read with the person's key. */
export async function recordCheck(home: DeviceHome, from: string): Promise<void> {
  const place = openTarget(from).folder ?? from;
  const checkedMs = systemClock();
  await home.updateBackupIndex((all) =>
    all.map((entry) => (entry.target === place ? { ...entry, checkedMs } : entry)),
  );
}
