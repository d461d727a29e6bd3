/** Compares the versions at a target with those that this device remembers. */
import { HEADER_FILE } from '../../format/header.ts';
import { openTarget } from '../../storage/open-target.ts';
import { parseVersionName } from '../../storage/version-name.ts';
import type { DeviceHome } from '../home.ts';
import { loadBackupLog } from './backup-log.ts';
import type { OpenedBackup, SkippedVersion } from './select-version.ts';

/** Adds the newer versions that the target does not list any more. @returns newest first */
export async function listSkippedVersions(
  home: DeviceHome,
  from: string,
  { version, skipped }: OpenedBackup,
): Promise<readonly SkippedVersion[]> {
  const target = openTarget(from);
  const isNewer = (name: string) => (parseVersionName(name)?.startedMs ?? 0) > (version.startedMs ?? 0);
  const places = (await target.listFolders()).filter(isNewer);
  const finished = (await loadBackupLog(home))
    .filter((entry) => entry.target === (target.folder ?? from))
    .map((entry) => entry.version);
  const all = skipped.map((version) => ({
    ...version,
    isLoss: version.isLoss || finished.includes(version.name),
  }));
  for (const name of places) {
    if (all.some((version) => version.name === name) || (await target.subfolder(name).stat(HEADER_FILE)))
      continue;
    const isLoss = finished.includes(name);
    all.push({
      name,
      why: `its ${HEADER_FILE} is missing${isLoss ? ', and more of it' : ': it was not finished, or lost files'}`,
      isLoss,
    });
  }
  // People who swap two disks see this every time, so it is no failure.
  const last = finished.at(-1);
  if (last !== undefined && isNewer(last) && !places.includes(last))
    all.push({
      name: last,
      why: 'this device made it, and it is not there: it was deleted, or is on another disk',
      isLoss: false,
    });
  return all.toSorted((a, b) => (a.name < b.name ? 1 : -1));
}
