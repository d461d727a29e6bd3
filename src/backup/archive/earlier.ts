/**
 * Protects the earlier versions that this device made of a folder, so that a worse backup never replaces a good one. It
 * asks the person before a backup that looks like an accident, and removes old versions only by the person's retention
 * rule.
 */
import { hostname } from 'node:os';
import { HEADER_FILE } from './header.ts';
import type { BackupRecord } from './record.ts';
import type { Skipping } from './skip.ts';
import type { Target } from './target.ts';
import { listVersions, type Maker, recordOf, type Version } from './versions.ts';
import { SILENT, walk } from './walk.ts';

export interface Earlier {
  readonly version: Version;
  readonly record: BackupRecord;
}

/** Why a backup looks like an accident. */
export type Doubt =
  /** The backups that this device made there are gone. Perhaps the disk is not mounted. */
  | { readonly kind: 'new-place'; readonly place: string; readonly lastMs: number }
  | { readonly kind: 'other-folder'; readonly last: Earlier }
  | { readonly kind: 'smaller'; readonly last: Earlier; readonly files: number; readonly bytes: number };

/** Returns the versions of this device whose records it can read, newest first. */
export async function earlierOf(target: Target, { device, recordKey }: Maker): Promise<readonly Earlier[]> {
  if (recordKey === undefined) return [];
  const found: Earlier[] = [];
  for (const version of await listVersions(target, device)) {
    const record = await recordOf(version, recordKey);
    // Check the host name too, because another machine may use a copy of this device's state.
    if (record?.device === hostname()) found.push({ version, record });
  }
  return found;
}

/**
 * @param folder an absolute path without links
 * @param except what the backup skips
 * @returns undefined if the backup looks like the ones before
 */
export async function doubtOf(
  folder: string,
  except: string | undefined,
  earlier: readonly Earlier[],
  skipping?: Skipping,
): Promise<Doubt | undefined> {
  const last = earlier.find(({ record }) => record.folder === folder);
  if (last === undefined) return earlier[0] && { kind: 'other-folder', last: earlier[0] };
  let [files, bytes] = [0, 0];
  const most = () => 2 * files >= last.record.files && 2 * bytes >= last.record.bytes;
  if (most()) return undefined;
  for await (const { absolute, stat } of walk(folder, SILENT, skipping)) {
    if (!stat.isFile() || (except !== undefined && absolute.startsWith(`${except}/`))) continue;
    files += 1;
    bytes += Number(stat.size);
    if (most()) return undefined;
  }
  return { kind: 'smaller', last, files, bytes };
}

export interface Removal {
  /** The names of the removed versions. */
  readonly removed: readonly string[];
  /** Why other old versions could not be removed. For example, the storage allows no deletion. */
  readonly notRemoved?: string;
}

/** What a version failed to capture from its folder. */
export type Lack = Pick<BackupRecord, 'leftOut' | 'changed' | 'notKept'>;

/** Whether a version can replace an earlier one: of the files that both found, it stored each at least as well. */
function replaces(version: Lack, earlier: Lack): boolean {
  // Compare the skipped caches too. (Attack: a CACHEDIR.TAG in an unpacked download marks a folder as a cache.)
  const cachesOf = ({ notKept }: Lack) => notKept['caches'] ?? 0;
  return (
    isAmong(version.leftOut, [earlier.leftOut]) &&
    isAmong(version.changed, [earlier.leftOut, earlier.changed]) &&
    cachesOf(version) <= cachesOf(earlier)
  );
}

/** A record lists only the first paths if there are very many, so this compares the counts too. */
function isAmong({ count, first }: Lack['leftOut'], others: readonly Lack['leftOut'][]): boolean {
  const paths = new Set(others.flatMap((other) => other.first.map(({ path }) => path)));
  return count <= others.reduce((sum, other) => sum + other.count, 0) && first.every(({ path }) => paths.has(path));
}

/**
 * Removes all but the newest versions of a folder. Call it only when a newer one was read back.
 * @param lack what the newer one lacks; versions that have some of it stay
 * @param keep how many of `earlier` stay
 */
export async function removeOld(target: Target, folder: string, earlier: readonly Earlier[], keep: number, lack: Lack): Promise<Removal> {
  const old = earlier
    .filter(({ record }) => record.folder === folder)
    .slice(keep)
    .filter(({ record }) => replaces(lack, record));
  const removed: string[] = [];
  for (const { version } of old) {
    try {
      await target.remove(version.name, HEADER_FILE);
      removed.push(version.name);
    } catch (error) {
      return { removed, notRemoved: error instanceof Error ? error.message : 'unknown' };
    }
  }
  return { removed };
}
