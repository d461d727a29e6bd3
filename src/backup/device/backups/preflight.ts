/**
 * The checks before a backup, which write nothing: of the paths, the exclude patterns and the earlier
 * versions.
 */

import { resolve } from 'node:path';
import { DAY_MS, fail, systemClock } from '#protocol/base';
import { type BackupPaths, checkBackupPaths } from '../../create/archive.ts';
import type { PackOptions } from '../../create/pack.ts';
import { scanFolder } from '../../create/scan.ts';
import type { RecordKey } from '../../format/record.ts';
import { type Anomaly, detectAnomaly, previousVersions } from '../../retention/anomalies.ts';
import type { Target } from '../../storage/target.ts';
import { listVersions } from '../../storage/versions.ts';
import { formatDate } from '../format.ts';
import type { DeviceHome } from '../home.ts';
import type { Progress } from '../ui.ts';
import { refuseAnomaly } from './anomaly-messages.ts';
import { loadBackupIndex, loadBackupLog } from './backup-log.ts';

/** How the person wants backups to be made. */
export interface BackupOptions {
  /** How many versions of the folder to keep, the new one included. By default all. */
  readonly keep?: number;
  /** Lets `keep` remove the last version of a subfolder that looks unmounted. */
  readonly dropMissing?: boolean;
  readonly packing?: PackOptions;
  /** For this many days the store lets nobody delete or change the backup. */
  readonly lockDays?: number;
  /** Makes a backup that `age` before 1.3 opens. Quantum computers may open it too. */
  readonly x25519?: boolean;
  /** Asks whether a backup that looks like an accident is intended. @throws if it is not */
  confirm(anomaly: Anomaly, folder: string): Promise<void>;
}

/** A clock that is corrected by less than this is not worth a warning. */
const CLOCK_SKEW_MS = 300_000;

/** Refuses any backup that looks like an accident. */
export const DEFAULT_OPTIONS: BackupOptions = {
  async confirm(anomaly, folder) {
    refuseAnomaly(anomaly, folder);
  },
};

/**
 * Runs the checks that precede a backup.
 * @throws errors of `checkBackupPaths` and `confirm`
 */
export async function preflight(
  home: DeviceHome,
  folder: string,
  target: string,
  recordKey: RecordKey | undefined,
  progress: Omit<Progress, 'bytes'>,
  options: BackupOptions,
) {
  const paths = await checkBackupPaths(folder, target);
  const { storage, root, except } = paths;
  const { packing, bytes } = await scanAndWarn(folder, paths, progress, options.packing);
  const into = options.lockDays === undefined ? storage : lockedFor(storage, options.lockDays);
  const index = await loadBackupIndex(home);
  const place = storage.folder ?? target;
  const lastMs = index.last.find((entry) => entry.target === place)?.atMs;
  const versions = await listVersions(storage);
  const backupLog = new Map((await loadBackupLog(home)).map((entry) => [entry.version, entry]));
  const newest = versions.find(({ name, device }) => device === index.device || backupLog.has(name));
  if (lastMs !== undefined && newest === undefined)
    await options.confirm({ kind: 'new-place', place, lastMs }, root);
  const previous = await previousVersions(versions, { device: index.device, recordKey }, backupLog);
  const author = {
    device: index.device,
    recordKey,
    lastMs: Math.max(newest?.startedMs ?? 0, previous[0]?.version.startedMs ?? 0),
  };
  if (author.lastMs > systemClock() + CLOCK_SKEW_MS)
    progress.log(
      `warning: an earlier backup here is dated ${formatDate(author.lastMs)}, so the clock was wrong then or is wrong now. New backups get that date too, to stay in order. If the clock is right now, back up to another target, and delete the backups with that date afterwards`,
    );
  const anomaly = await detectAnomaly(root, except, previous, packing);
  if (anomaly !== undefined) await options.confirm(anomaly, root);
  return {
    storage,
    into,
    packing,
    bytes,
    root,
    place,
    author,
    previous: previous.filter(({ summary }) => summary.folder === root),
  };
}

const UNUSED_SHOWN = 10;

/**
 * Says which exclude patterns have no effect, and how large the backup will be.
 * @returns the packing for this folder, and the size if the progress or the target needs it
 */
async function scanAndWarn(
  folder: string,
  { storage, root, except }: BackupPaths,
  { log, total }: Omit<Progress, 'bytes'>,
  packing: PackOptions = {},
): Promise<{ packing: PackOptions; bytes: number }> {
  const withSize = total !== undefined || storage.sized !== undefined;
  if (!withSize && !packing.exclude?.length) return { packing, bytes: 0 };
  const { exclude, unused, bytes } = await scanFolder(
    { roots: [root, resolve(folder)], except, withSize },
    packing,
  );
  // Files that were meant to come back matter most.
  const negated = unused.filter((pattern) => pattern.startsWith('!'));
  const plain = unused.filter((pattern) => !pattern.startsWith('!'));
  for (const pattern of negated)
    log(
      `warning: the pattern "${pattern}" brings no file back. To keep a part of an excluded folder, write "a/*" and then "!a/part"`,
    );
  for (const pattern of plain.slice(0, UNUSED_SHOWN))
    log(`warning: the exclude pattern "${pattern}" matches nothing in ${folder}`);
  if (plain.length > UNUSED_SHOWN)
    log(`warning: ${plain.length - UNUSED_SHOWN} more exclude patterns match nothing`);
  total?.(bytes, packing.compress === true);
  return { packing: { ...packing, exclude }, bytes };
}

/**
 * Returns the target with a lock of this many days on everything that is written.
 * @throws `configuration`
 */
export function lockedFor(target: Target, days: number): Target {
  const locked = target.locked?.(systemClock() + days * DAY_MS);
  return (
    locked ??
    fail(
      'configuration',
      'a folder cannot lock backups, only a store can (s3://BUCKET/PREFIX): leave out --lock',
    )
  );
}
