/** Warns of what is wrong with an opened backup, for `restore`, `restore --list` and `check` alike. */

import { EXIT, say } from '#platform/output';
import type { OpenedBackup } from '../device/backups/select.ts';
import { listSkippedVersions } from '../device/backups/skipped.ts';
import type { DeviceHome } from '../device/home.ts';
import { warnOfProblems } from './options.ts';

const UNKNOWN_MAKER = 'this backup has no record, so nobody can tell whether one of your devices made it';

/** Says why this is not the newest version, or may not be genuine. @returns fields for the JSON output */
export async function reportSelection(
  home: DeviceHome,
  from: string,
  backup: OpenedBackup,
  isNamed: boolean,
) {
  const skipped = isNamed ? [] : await listSkippedVersions(home, from, backup);
  for (const { name, why } of skipped) say(`warning: passed over the newer version ${name}: ${why}`);
  if (skipped.some(({ isLoss }) => isLoss)) process.exitCode = EXIT.incomplete;
  const { version, record } = backup;
  if (version.damage !== undefined)
    say(`warning: version ${version.name}: ${version.damage}. Its files do not depend on it`);
  if (record === undefined) say(`warning: ${UNKNOWN_MAKER}`);
  return {
    version: version.name,
    genuine: record !== undefined,
    passedOver: skipped.map(({ name, why }) => ({ version: name, why })),
  };
}

/**
 * Says what the backup failed to capture when it was made.
 * @param isWanted whether a path concerns this command
 * @returns fields for the JSON output
 */
export function reportGaps({ record }: OpenedBackup, isWanted: (path: string) => boolean = () => true) {
  const [notBackedUp = [], changed = []] = [record?.leftOut, record?.changed].map((all) =>
    all?.first.filter(({ path }) => isWanted(path)),
  );
  warnOfProblems('left out of this backup', notBackedUp);
  warnOfProblems('may be inconsistent in this backup', changed);
  if (notBackedUp.length + changed.length > 0) process.exitCode = EXIT.incomplete;
  return { notBackedUp, changed };
}
