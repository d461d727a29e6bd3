/**
 * Notes which versions this device is writing, so that the next backup removes what a killed one left. Its
 * archive was never read back, and would take up space for ever.
 *
 *   HOME/begun/VERSION+WRITER     holds the place where the version goes; WRITER as in files/temporary.ts
 */
import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { systemClock } from '#protocol/base';
import { isAbandoned, tempName } from '../../files/temporary.ts';
import { HEADER_FILE } from '../../format/header.ts';
import { RECORD_FILE } from '../../format/record.ts';
import type { Target } from '../../storage/target.ts';
import type { DeviceHome } from '../home.ts';

const folderOf = (home: DeviceHome): string => join(home.path, 'begun');

/**
 * Records that this device is writing a version.
 * @returns a function to call when the version is finished
 */
export function markInProgress(home: DeviceHome, place: string, version: string): () => void {
  const note = join(folderOf(home), `${version}+${tempName()}`);
  try {
    mkdirSync(folderOf(home), { recursive: true, mode: 0o700 });
    writeFileSync(note, place, { mode: 0o600 });
  } catch {
    // Ignore the error. A full local disk must not prevent a backup to another place.
  }
  return () => rmSync(note, { force: true });
}

/** Removes from this place what killed backups of this device left. */
export async function removeAbandonedVersions(
  home: DeviceHome,
  place: string,
  target: Target,
): Promise<void> {
  for (const name of namesIn(folderOf(home))) {
    const note = join(folderOf(home), name);
    const [version = '', writer = ''] = name.split('+');
    if (!isAbandoned(writer, statSync(note).mtimeMs, systemClock()) || readFileSync(note, 'utf8') !== place)
      continue;
    // The record is written last, so a version without one is unfinished.
    if ((await target.subfolder(version).stat(RECORD_FILE)) === undefined)
      await target.remove(version, HEADER_FILE);
    rmSync(note);
  }
}

function namesIn(folder: string): readonly string[] {
  try {
    return readdirSync(folder);
  } catch {
    return [];
  }
}
