/**
 * What this device remembers of its backups. The records at a target say the same, but only while the device
 * has the same key and host name, and only while the storage still has them.
 *
 *   HOME/history.jsonl   one line for each version, the oldest first
 *   HOME/backups.json    the last backup of each folder to each target (state.ts)
 */

import { appendFile, mkdir, readFile, realpath } from 'node:fs/promises';
import { join } from 'node:path';
import { systemClock, systemRandom, toHex } from '#protocol/base';
import * as v from '#protocol/schema';
import type { NewVersion } from '../../create/archive.ts';
import type { DeviceHome } from '../home.ts';
import type { BackupIndex, Schedule } from '../state.ts';

const count = v.int(0);
const line = v.object({
  version: v.string(),
  target: v.string(),
  folder: v.string(),
  files: count,
  bytes: count,
  leftOut: count,
  changed: count,
});
export type BackupLogEntry = v.Output<typeof line>;

const fileOf = (home: DeviceHome): string => join(home.path, 'history.jsonl');

async function addToBackupLog(home: DeviceHome, entry: BackupLogEntry): Promise<void> {
  await mkdir(home.path, { recursive: true, mode: 0o700 });
  // Write the line feed first, so that a line that a crash has truncated does not spoil this one.
  await appendFile(fileOf(home), `\n${JSON.stringify(entry)}`, { mode: 0o600 });
}

export async function loadBackupLog(home: DeviceHome): Promise<readonly BackupLogEntry[]> {
  const text = await readFile(fileOf(home), 'utf8').catch(() => '');
  return text.split('\n').flatMap((json) => {
    try {
      return [v.parse(line, JSON.parse(json))];
    } catch {
      return [];
    }
  });
}

/** Remembers a version that was read back. */
export async function recordBackup(
  home: DeviceHome,
  device: string,
  what: FolderAndTarget,
  { version, files, contentBytes, leftOut, changed }: NewVersion,
): Promise<void> {
  const isThis = (entry: BackupIndex['last'][number]) =>
    entry.folder === what.folder && entry.target === what.target;
  await home.updateBackupIndex(
    (all) => [
      { ...all.find(isThis), ...what, atMs: systemClock() },
      ...all.filter((entry) => !isThis(entry)),
    ],
    { device, last: [] },
  );
  await addToBackupLog(home, {
    version,
    ...what,
    files,
    bytes: contentBytes,
    leftOut: leftOut.length,
    changed: changed.length,
  });
}

type FolderAndTarget = Pick<BackupIndex['last'][number], 'folder' | 'target'>;

async function matching({
  folder,
  target,
}: FolderAndTarget): Promise<(candidate: FolderAndTarget) => boolean> {
  const root = await realpath(folder).catch(() => folder);
  return (entry) => entry.folder === root && entry.target === target;
}

/**
 * Whether this device has made this backup before. The first one may ask questions, which a scheduled job
 * cannot answer.
 */
export async function wasBackedUp(home: DeviceHome, what: FolderAndTarget): Promise<boolean> {
  return (await home.backupIndex())?.last.some(await matching(what)) ?? false;
}

/** Records that a backup's schedule begins or ends, so that `holdfast status` can report a missed backup. */
export async function recordSchedule(
  home: DeviceHome,
  what: FolderAndTarget,
  schedule?: Schedule,
): Promise<void> {
  const isThis = await matching(what);
  const noted = ({ scheduled: _, ...candidate }: BackupIndex['last'][number]) => ({
    ...candidate,
    ...(schedule && { scheduled: schedule }),
  });
  await home.updateBackupIndex((all) => all.map((entry) => (isThis(entry) ? noted(entry) : entry)));
}

/** A device that has made no backup yet gets a random id. */
export async function loadBackupIndex(home: DeviceHome): Promise<BackupIndex> {
  return (await home.backupIndex()) ?? { device: toHex(systemRandom(4)), last: [] };
}
