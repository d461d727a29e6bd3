/** Lists the versions at a target. It asks for nothing, and contacts no fleet. */

import { fromBase64url, HoldfastError, Secret } from '#protocol/base';
import { ARCHIVE_FILE, type BackupHeader } from '../../format/header.ts';
import type { BackupRecord, RecordKey } from '../../format/record.ts';
import { loadRecord } from '../../storage/versions.ts';
import { recordKeyIn } from '../account/local-keys.ts';
import type { DeviceHome } from '../home.ts';
import { versionsAt } from './restore.ts';

export interface ListedVersion {
  readonly version: string;
  /**
   * When it was started. For a backup of an earlier release or the web client, when the storage received it.
   */
  readonly atMs: number;
  /** Size of the archive. */
  readonly bytes: number;
  readonly header: BackupHeader | undefined;
  /** Undefined if this device has another key than the backup. */
  readonly record: BackupRecord | undefined;
}

/** @returns the versions of all devices and keys, newest first @throws `path` if there is none */
export async function listBackups(home: DeviceHome, from: string): Promise<readonly ListedVersion[]> {
  const keys = await recordKeys(home);
  const listed: ListedVersion[] = [];
  for (const version of await versionsAt(from, undefined)) {
    const stored = await version.at.stat(ARCHIVE_FILE);
    let record: BackupRecord | undefined;
    for (const key of keys) record ??= await loadRecord(version, key);
    const atMs = version.startedMs ?? Math.round(stored?.atMs ?? 0);
    listed.push({ version: version.name, atMs, bytes: stored?.bytes ?? 0, header: version.header, record });
  }
  return listed;
}

async function recordKeys(home: DeviceHome): Promise<readonly RecordKey[]> {
  const records = (await home.key64())?.records;
  const profile = await home.load().catch((error: unknown) => {
    if (error instanceof HoldfastError && error.code === 'configuration') return undefined;
    throw error;
  });
  const own = profile && recordKeyIn(profile);
  return [...(own ? [own] : []), ...(records === undefined ? [] : [new Secret(fromBase64url(records))])];
}
