/** Chooses the version of a backup that a person wants, and opens it with a key that is known. */
import { fail, HoldfastError } from '../../protocol/base/errors.ts';
import { contentsOf, type Source } from '../archive/contents.ts';
import { isFull } from '../archive/disk.ts';
import { HEADER_FILE } from '../archive/header.ts';
import type { BackupKey } from '../archive/key.ts';
import { openTarget } from '../archive/open.ts';
import { type BackupRecord, recordKeyOf } from '../archive/record.ts';
import { type Restoring, restore } from '../archive/restore.ts';
import type { Entry } from '../archive/tar.ts';
import { readVersionName } from '../archive/version.ts';
import { listVersions, recordOf, type Version } from '../archive/versions.ts';
import type { Progress } from './store.ts';

export interface OpenedBackup {
  readonly version: Version;
  readonly key: BackupKey;
  /** Undefined if an earlier release or the web client made the backup, or if the record is not genuine. */
  readonly record: BackupRecord | undefined;
  /** Newer versions without a genuine record. */
  readonly passedOver: readonly Version[];
  /** Other folders and devices whose backups are here too, each with its newest version. */
  readonly others: readonly { readonly version: Version; readonly record: BackupRecord }[];
}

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
  return found.length > 0 ? found : fail('path', `${from} holds no version ${wanted}. To see all, run: holdfast backups ${from}`);
}

async function whyNone(from: string): Promise<string> {
  const begun = (await openTarget(from).places()).filter((name) => readVersionName(name) !== undefined);
  const lack = begun.length === 0 ? '' : `${begun.length} lack the file ${HEADER_FILE}, so they are unfinished or damaged. `;
  if (!from.startsWith('s3:')) return lack || 'Perhaps its disk is not connected, or they are elsewhere (holdfast status)';
  if (from.endsWith('?deleted')) return `${lack}The store keeps no deleted ones either`;
  return `${lack}Perhaps somebody deleted them. The store may still keep them: holdfast backups "${from}?deleted"`;
}

/**
 * Takes the newest version with a genuine record. (Attack: the storage presents an old backup under a new name.) If
 * none has one, takes the newest.
 * @param versions those that have this key, newest first; at least one
 */
export async function opened(versions: readonly Version[], key: BackupKey): Promise<OpenedBackup> {
  const recordKey = recordKeyOf(key);
  const read: { readonly version: Version; readonly record: BackupRecord | undefined }[] = [];
  for (const version of versions) read.push({ version, record: await recordOf(version, recordKey) });
  const genuine = read.filter((one): one is OpenedBackup['others'][number] => one.record !== undefined);
  const newest = new Map<string, OpenedBackup['others'][number]>();
  for (const one of genuine.toReversed()) newest.set(JSON.stringify([one.record.device, one.record.folder]), one);
  const chosen = genuine[0] ?? (read[0] as (typeof read)[number]);
  const passedOver = read.slice(0, read.indexOf(chosen)).map(({ version }) => version);
  return { ...chosen, key, passedOver, others: [...newest.values()].filter((one) => one !== chosen) };
}

export async function restoreInto(
  backup: OpenedBackup,
  folder: string,
  progress: Progress,
  { only = [], owners = false }: Pick<Restoring, 'only' | 'owners'> = {},
) {
  progress.say(`decrypting into ${folder}`);
  progress.bytes(0);
  const kept = (aside: string) =>
    progress.say(`what was restored so far stays in ${aside}: the same command goes on from there. If you do not want it, delete it`);
  const others = (aside: string) => progress.say(`an interrupted restore also left files here: ${aside}. If you do not want it, delete it`);
  // Also accept a file's original absolute path.
  const top = backup.record === undefined ? '' : `${backup.record.folder}/`;
  const inside = only.map((path) => (path.startsWith(top) ? path.slice(top.length) : path));
  const restoring = restore(sourceOf(backup), folder, (count) => progress.bytes(count), { kept, others, only: inside, owners });
  return blamingStorage(restoring.catch((error) => tellSize(error, folder, backup.record)));
}

function tellSize(error: unknown, folder: string, record: OpenedBackup['record']): never {
  if (!isFull(error)) throw error;
  const size = record === undefined ? '' : ` for files of ${record.bytes} bytes together`;
  throw new HoldfastError('disk-full', `${folder}: no space left${size}. Nothing was restored. To restore some, give --only`, {}, error);
}

/** Reads a whole version, as a restore would. @returns what it holds @throws errors of `openArchive` */
export async function readWhole(backup: OpenedBackup, progress: Progress): Promise<readonly Entry[]> {
  progress.bytes(0);
  const found: Entry[] = [];
  const read = async () => {
    for await (const entry of contentsOf(sourceOf(backup), (count) => progress.bytes(count))) found.push(entry);
  };
  await blamingStorage(read());
  return found;
}

/** Reports a damaged backup as a fault of the storage, so that the error does not suggest a typing mistake. */
async function blamingStorage<T>(reading: Promise<T>): Promise<T> {
  try {
    return await reading;
  } catch (error) {
    if (!(error instanceof HoldfastError) || error.code !== 'malformed') throw error;
    throw new HoldfastError('storage-unfaithful', `${error.message}. Nothing was restored from it`, error.evidence, error);
  }
}

const sourceOf = ({ version, key, record }: OpenedBackup): Source => ({ from: version.at, key, record });
