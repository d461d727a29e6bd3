/**
 * Removes old versions by the person's retention rule, but never the last copy of something that a newer one
 * lacks.
 */

import { ARCHIVE_FILE, HEADER_FILE } from '../format/header.ts';
import type { BackupRecord } from '../format/record.ts';
import type { Target } from '../storage/target.ts';
import type { PreviousVersion } from './anomalies.ts';
import type { Subfolder } from './subfolders.ts';

export interface PruneResult {
  /** The names of the removed versions. */
  readonly removed: readonly string[];
  /** Old versions that stay in spite of the rule. */
  readonly spared: readonly { readonly version: string; readonly why: string }[];
  /** Why other old versions could not be removed. For example, the storage allows no deletion. */
  readonly notRemoved?: string;
  /** The store only hides the removed versions, and still bills for them. */
  readonly onlyHidden?: true;
}

/** The version that was just made and read back. */
export interface NewestVersion extends Gaps {
  /** Returns the subfolders of an earlier version that look unmounted now. */
  missing(earlier: readonly Subfolder[]): readonly Subfolder[];
}

/** What a version failed to capture from its folder. */
export type Gaps = Pick<BackupRecord, 'leftOut' | 'changed' | 'notKept'>;

/**
 * Whether a version can replace an earlier one: of the files that both found, it stored each at least as
 * well.
 */
function replaces(version: Gaps, earlier: Gaps): boolean {
  // Compare the skipped caches too. (Attack: a CACHEDIR.TAG in an unpacked download marks a folder as a
  // cache.)
  const cachesOf = ({ notKept }: Gaps) => notKept['caches'] ?? 0;
  return (
    isAmong(version.leftOut, [earlier.leftOut]) &&
    isAmong(version.changed, [earlier.leftOut, earlier.changed]) &&
    cachesOf(version) <= cachesOf(earlier)
  );
}

/** A record lists only the first paths if there are very many, so this compares the counts too. */
function isAmong({ count, first }: Gaps['leftOut'], others: readonly Gaps['leftOut'][]): boolean {
  const paths = new Set(others.flatMap((other) => other.first.map(({ path }) => path)));
  return (
    count <= others.reduce((sum, other) => sum + other.count, 0) && first.every(({ path }) => paths.has(path))
  );
}

/**
 * Returns the reason to keep a version that the retention rule would remove.
 * @returns undefined if the version may go @param covered the subfolders that newer versions hold
 */
function whySpared(
  { record, isOwn }: PreviousVersion,
  newest: NewestVersion,
  covered: readonly Subfolder[],
): string | undefined {
  if (!isOwn) return 'another installation may have made it';
  if (record === undefined) return 'it has another backup key, or its record is damaged';
  if (!replaces(newest, record)) return 'it holds files that the new backup lacks';
  const isCovered = ({ path, files, mount }: Subfolder) =>
    covered.some((other) => other.path === path && (other.mount || !mount || 2 * other.files >= files));
  const last = newest.missing(record.subfolders ?? []).find((subfolder) => !isCovered(subfolder));
  return (
    last &&
    `it is the last with the files of ${last.path}. If they are gone on purpose, pass --drop-missing once`
  );
}

/**
 * Removes all but the newest versions of a folder. Call it only when a newer one was read back.
 * @param earlier the versions of the folder, newest first
 * @param keep how many of them stay
 */
export async function pruneVersions(
  target: Target,
  earlier: readonly PreviousVersion[],
  keep: number,
  newest: NewestVersion,
): Promise<PruneResult> {
  const removed: string[] = [];
  const spared: PruneResult['spared'][number][] = [];
  const covered: Subfolder[] = [];
  let counted = 0;
  let hidden: Pick<PruneResult, 'onlyHidden'> = {};
  for (const candidate of earlier) {
    const { version, record, isOwn } = candidate;
    const why = whySpared(candidate, newest, covered);
    if (counted < keep || why !== undefined) {
      if (counted >= keep && why !== undefined) spared.push({ version: version.name, why });
      // A version that would not restore takes the place of none that would.
      if (
        !isOwn ||
        record === undefined ||
        (await version.at.stat(ARCHIVE_FILE))?.bytes !== record.archive.bytes
      )
        continue;
      counted += 1;
      covered.push(...(record.subfolders ?? []));
      continue;
    }
    try {
      if ((await target.remove(version.name, HEADER_FILE)) === 'hidden') hidden = { onlyHidden: true };
      removed.push(version.name);
    } catch (error) {
      return { removed, spared, ...hidden, notRemoved: error instanceof Error ? error.message : 'unknown' };
    }
  }
  return { removed, spared, ...hidden };
}
