/** Runs one backup: checks first (preflight.ts), writes the new version, records it, and prunes old ones. */

import { readdir, stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import { fail, HoldfastError, systemRandom, toHex } from '#protocol/base';
import { type NewVersion, writeVersion } from '../../create/archive.ts';
import { isDiskFull } from '../../files/disk.ts';
import { type BackupHeader, isHybrid } from '../../format/header.ts';
import type { RecordKey } from '../../format/record.ts';
import { once } from '../../format/streams.ts';
import { type PruneResult, pruneVersions } from '../../retention/prune.ts';
import type { Subfolder } from '../../retention/subfolders.ts';
import { readSmall } from '../../storage/versions.ts';
import type { DeviceHome } from '../home.ts';
import type { Log, Progress } from '../ui.ts';
import { recordBackup } from './backup-log.ts';
import { markInProgress, removeAbandonedVersions } from './in-progress.ts';
import { type BackupOptions, lockedFor, preflight } from './preflight.ts';

const TOO_LARGE =
  'cannot store a file as large as this backup (FAT32 has a limit of 4 GiB). No backup was made. Format the disk as exFAT or ext4, or use another';
/** `removed` names the earlier versions that the person's rule no longer keeps. */
export interface BackupResult extends NewVersion, PruneResult {
  readonly header: BackupHeader;
  /** Subfolders of the previous version that look unmounted. */
  readonly missing: readonly Subfolder[];
  /** The risks to the key of this backup. */
  readonly risks: readonly string[];
}

/** The recipient that a backup is encrypted for. */
export interface Recipient {
  readonly header: BackupHeader;
  readonly recordKey: RecordKey | undefined;
  /** The risks to the recipient's key. */
  readonly risks: readonly string[];
}

const OUTDATED =
  'warning: this device encrypts as earlier releases did, and quantum computers may open that one day. After "holdfast check" of a backup (or "holdfast key64 enter") it uses post-quantum encryption';

const VERSIONED =
  'warning: no space was freed. The bucket has versioning, so --keep only hides old backups, and you pay for them until a lifecycle rule removes noncurrent versions';

const SAME_DISK =
  'warning: the backup is on the same disk as the folder. If that disk fails, both are lost: make another one elsewhere';

/**
 * Runs one backup for this recipient.
 * @throws errors of `writeVersion` and `confirm`
 */
export async function runBackup(
  home: DeviceHome,
  folder: string,
  target: string,
  { header, recordKey, risks }: Recipient,
  progress: Progress,
  options: BackupOptions,
): Promise<BackupResult> {
  const { keep, dropMissing, x25519 } = options;
  const plan = await preflight(home, folder, target, recordKey, progress, options);
  const { storage, into, root, place, author, previous, packing, bytes } = plan;
  await removeAbandonedVersions(home, place, storage);
  if (!isHybrid(header.recipient) && !x25519) progress.log(OUTDATED);
  if (recordKey === undefined) progress.log(withoutRecord('fleet' in header));
  progress.log(`encrypting ${folder}`);
  progress.bytes(0);
  let markFinished = (): void => undefined;
  const onStart = (version: string): void => {
    markFinished = markInProgress(home, place, version);
  };
  // Put database snapshots in the device's folder: /tmp is often in memory, and the target must never see
  // plaintext.
  const scratch = resolve(home.path);
  const written = await writeVersion(
    root,
    into.sized?.(bytes) ?? into,
    header,
    { ...author, onStart },
    (stored, produced) => progress.bytes(stored, produced),
    { scratch, ...packing },
  ).catch((error) => explainFullStorage(error, target));
  markFinished();
  if (storage.folder !== undefined && (await stat(storage.folder)).dev === (await stat(root)).dev)
    progress.log(SAME_DISK);
  await recordBackup(home, author.device, { folder: root, target: place }, written).catch(
    ({ message }: Error) =>
      progress.log(`warning: the backup is made, but this device could not record it: ${message}`),
  );
  const missing = (before: readonly Subfolder[]) => (dropMissing ? [] : written.subfolders.missing(before));
  const pruned: PruneResult =
    keep === undefined
      ? { removed: [], spared: [] }
      : await pruneVersions(storage, previous, keep - 1, { ...written.record, missing });
  if (pruned.onlyHidden) progress.log(VERSIONED);
  return { ...written, header, ...pruned, missing: missing(previous[0]?.record?.subfolders ?? []), risks };
}

/** A device that release 0.1 set up has no key for records, until the person next gives it the backup key. */
const withoutRecord = (isInFleet: boolean): string =>
  `warning: this backup gets no record, so only --version restores it. To mend that for later ones, run: holdfast ${isInFleet ? 'key --adopt' : 'key64 enter'}`;

/** Says how to make room, because each backup stays until the person removes it. */
function explainFullStorage(error: unknown, target: string): never {
  if ((error as NodeJS.ErrnoException).code === 'EFBIG') fail('path', `${target} ${TOO_LARGE}`, {}, error);
  if (!isDiskFull(error)) throw error;
  const advice = `No backup was made. The earlier ones are intact, and you can delete the folders of old ones: holdfast backups ${target}`;
  throw new HoldfastError('disk-full', `${target}: no space left. ${advice}`, {}, error);
}

/**
 * Makes every check that precedes a backup, and writes and removes a small file at the target.
 * @throws what the backup would throw before it stores its first byte
 */
export async function dryRunBackup(
  home: DeviceHome,
  folder: string,
  target: string,
  { recordKey }: Recipient,
  options: BackupOptions,
  log: Log,
): Promise<void> {
  const { storage, root } = await preflight(home, folder, target, recordKey, { log }, options);
  await readdir(root);
  const into = options.lockDays === undefined ? storage : lockedFor(storage, PROBE_LOCK_DAYS);
  const place = `holdfast-probe-${toHex(systemRandom(4))}`;
  await into.subfolder(place).write(PROBE, once(systemRandom(16)));
  try {
    await readSmall(storage.subfolder(place), PROBE, 16);
  } finally {
    // A store may allow no deletion, and backups work there too.
    await storage.remove(place, PROBE).catch(() => undefined);
  }
}

const PROBE = 'probe';
/** A quarter of an hour: a store refuses a lock that has ended by its own clock. */
const PROBE_LOCK_DAYS = 0.01;
