/**
 * Protects the earlier versions that this device made of a folder, so that a worse backup never replaces a
 * good one. It asks the person before a backup that looks like an accident. prune.ts removes old
 * versions.
 */
import { hostname } from 'node:os';
import type { VersionAuthor } from '../create/archive.ts';
import type { ExcludeOptions } from '../files/exclude.ts';
import { isWithin, SILENT, walk } from '../files/walk.ts';
import type { BackupRecord } from '../format/record.ts';
import { inBatches, loadRecord, type Version } from '../storage/versions.ts';

/** The facts of an earlier version that a folder is compared with. */
export type Summary = Pick<BackupRecord, 'folder' | 'files' | 'bytes'>;

export interface PreviousVersion {
  readonly version: Version;
  readonly summary: Summary;
  /** Undefined if the version has another key, or its record is damaged. */
  readonly record: BackupRecord | undefined;
  /** False if only the host name or only the device id is the same: it may be another machine's. */
  readonly isOwn: boolean;
}

/** Why a backup looks like an accident. */
export type Anomaly =
  /** The backups that this device made there are gone. Perhaps the disk is not mounted. */
  | { readonly kind: 'new-place'; readonly place: string; readonly lastMs: number }
  | { readonly kind: 'other-folder'; readonly last: PreviousVersion }
  | {
      readonly kind: 'smaller';
      readonly last: PreviousVersion;
      readonly files: number;
      readonly bytes: number;
    };

/**
 * Returns the versions that this machine may have made, newest first. It may have got another host name or
 * key since, or lost its state.
 * @param finished what this device remembers of the versions that it made, by name
 */
export async function previousVersions(
  versions: readonly Version[],
  { device, recordKey }: VersionAuthor,
  finished: ReadonlyMap<string, Summary>,
): Promise<readonly PreviousVersion[]> {
  const found = await inBatches(versions, async (version) => {
    const record = recordKey && (await loadRecord(version, recordKey));
    const summary = record ?? finished.get(version.name);
    const isSameState = version.device === device;
    const isSameHost = record?.device === hostname();
    // The device id alone is not enough, because another machine may use a copy of this device's state.
    const isOwn = finished.has(version.name) || (isSameState && isSameHost);
    return summary !== undefined && (isOwn || isSameState || isSameHost)
      ? [{ version, summary, record, isOwn }]
      : [];
  });
  return found.flat();
}

/**
 * Checks whether a backup looks like an accident, compared with the earlier versions.
 * @param folder an absolute path without links
 * @param except what the backup skips
 * @returns undefined if the backup looks like the ones before
 */
export async function detectAnomaly(
  folder: string,
  except: string | undefined,
  earlier: readonly PreviousVersion[],
  excludeOptions?: ExcludeOptions,
): Promise<Anomaly | undefined> {
  const same = earlier.filter(({ summary }) => summary.folder === folder);
  const last = same.find(({ isOwn }) => isOwn) ?? same[0];
  if (last === undefined) {
    const other = earlier.find(({ isOwn }) => isOwn);
    return other && { kind: 'other-folder', last: other };
  }
  let files = 0;
  let bytes = 0;
  const most = () => 2 * files >= last.summary.files && 2 * bytes >= last.summary.bytes;
  if (most()) return undefined;
  for await (const { absolute, stat } of walk(folder, SILENT, excludeOptions)) {
    if (!stat.isFile() || isWithin(absolute, except)) continue;
    files += 1;
    bytes += Number(stat.size);
    if (most()) return undefined;
  }
  return { kind: 'smaller', last, files, bytes };
}
