/** The folder into which a restore unpacks, and what becomes of those that interrupted restores left. */
import { lstat, readdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { systemClock } from '#protocol/base';
import { isAbandoned, isLeftover, removeTree } from '../files/temporary.ts';
import { canResume } from './journal.ts';

export const STAGING_PREFIX = '.holdfast-restore-';
export const TOUCH_MS = 60_000;
/** A folder that is untouched for this long is not in use, not even by another machine. */
const UNTOUCHED_MS = 5 * TOUCH_MS;

/** The journal is next to the staging folder, not inside, because that folder becomes the restored one. */
export const journalOf = (staging: string): string => staging.replace(/restore-(?=[^/]*$)/, 'journal-');

export const isStagingOrJournal = (name: string): boolean =>
  name.startsWith(STAGING_PREFIX) || name.startsWith(journalOf(STAGING_PREFIX));

/** Whether the restore that chose this `tempName` has stopped working. */
export const isUnattended = (name: string, touchedMs: number): boolean =>
  isAbandoned(name, touchedMs, systemClock()) || systemClock() - touchedMs > UNTOUCHED_MS;

export async function removeStaging(staging: string): Promise<void> {
  await rm(journalOf(staging), { force: true });
  await removeTree(staging);
}

export async function renameStaging(from: string, to: string): Promise<void> {
  await rename(journalOf(from), journalOf(to));
  await rename(from, to);
}

/**
 * Removes what killed restores left, except for one of the same backup to the same place: that becomes
 * `staging`.
 */
export async function reclaimStaging(
  parent: string,
  staging: string,
  restoreId: string,
  { inPlace, onLeftover }: { readonly inPlace: boolean; onLeftover(folder: string): void },
): Promise<void> {
  let taken = false;
  for (const found of await readdir(parent).catch(() => [])) {
    if (!found.startsWith(STAGING_PREFIX)) continue;
    const path = join(parent, found);
    const seen = await lstat(path).catch(() => undefined);
    // Attack: in a shared folder, somebody else places a link of this name, so that this changes and deletes
    // what it points to.
    if (seen === undefined || !seen.isDirectory() || seen.uid !== process.getuid?.()) continue;
    // Uses the change time, because the modification time comes from the backup.
    const name = found.slice(STAGING_PREFIX.length);
    if (!taken && isUnattended(name, seen.ctimeMs) && canResume(journalOf(path), restoreId)) {
      await renameStaging(path, staging);
      taken = true;
    } else if (isLeftover(name)) onLeftover(path);
    else if (isAbandoned(name, seen.ctimeMs, systemClock())) await removeStaging(path);
    // Perhaps of a container that was killed. It will be among the restored files, where no later restore looks.
    else if (inPlace) onLeftover(path);
  }
}
