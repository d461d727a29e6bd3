/** Lists the versions at a target. It asks for nothing, and contacts no fleet. */

import { HoldfastError } from '#protocol/base';
import * as v from '#protocol/schema';
import { ARCHIVE_FILE, type BackupHeader } from '../../format/header.ts';
import { type BackupKey, decodeKey, encodeKey } from '../../format/key.ts';
import { type BackupRecord, type RecordKey, recordKeyOf } from '../../format/record.ts';
import { loadRecord } from '../../storage/versions.ts';
import { earlierKeysIn, recordKeyIn } from '../account/local-keys.ts';
import type { DeviceHome } from '../home.ts';
import { noteFile } from '../notes.ts';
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
  /** Set if only an earlier key vouches for the record. */
  readonly earlierKey?: true;
}

/** The keys for the records of earlier backups. They open no backup. */
const earlierRecords = noteFile(
  'earlier-records.json',
  v.object({ user: v.string(), keys: v.array(v.string()) }),
);

export function rememberRecordKeys(home: DeviceHome, user: string, earlier: readonly BackupKey[]): void {
  earlierRecords.save(home, { user, keys: earlier.map(recordKeyOf).map(encodeKey) });
}

/**
 * Lists the versions at a target.
 * @param recovered the account's current key and then its earlier ones, if the person has opened them
 * @returns the versions of all devices and keys, newest first
 * @throws `path` if there is none
 */
export async function listBackups(
  home: DeviceHome,
  from: string,
  recovered: readonly BackupKey[] = [],
): Promise<readonly ListedVersion[]> {
  const { current, earlier } = await recordKeys(home, recovered.map(recordKeyOf));
  const listed: ListedVersion[] = [];
  for (const version of await versionsAt(from, undefined)) {
    const stored = await version.at.stat(ARCHIVE_FILE);
    const own = current.length === 0 ? undefined : await loadRecord(version, ...current);
    const old = own || earlier.length === 0 ? undefined : await loadRecord(version, ...earlier);
    const atMs = version.startedMs ?? Math.round(stored?.atMs ?? 0);
    listed.push({
      version: version.name,
      atMs,
      bytes: stored?.bytes ?? 0,
      header: version.header,
      record: own ?? old,
      ...(old && { earlierKey: true }),
    });
  }
  return listed;
}

async function recordKeys(
  home: DeviceHome,
  recovered: readonly RecordKey[],
): Promise<Record<'current' | 'earlier', readonly RecordKey[]>> {
  const records = (await home.key64())?.records;
  const profile = await home.load().catch((error: unknown) => {
    if (error instanceof HoldfastError && error.code === 'configuration') return undefined;
    throw error;
  });
  const own = profile && recordKeyIn(profile);
  const ofAccount = [...recovered, ...(own ? [own] : [])];
  const note = earlierRecords.read(home);
  return {
    current: [...ofAccount.slice(0, 1), ...(records === undefined ? [] : [decodeKey(records)])],
    earlier: [
      ...ofAccount.slice(1),
      ...(profile ? earlierKeysIn(profile).map(recordKeyOf) : []),
      ...(note && note.user === profile?.user ? note.keys.map(decodeKey) : []),
    ],
  };
}
