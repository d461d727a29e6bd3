/** Groups the snapshots in a storage by the device that they belong to. Pure. */
import { DAY_MS } from '#protocol/base';
import { type Catalogue, describeEntry } from '../../history/catalogue.ts';
import { type Entry, heldBy, isSameDevice, lineageOf, lineagesOf } from '../../history/entry.ts';
import type { Lineage } from '../../history/format/record.ts';
import type { BackupRecord, IdleBackup, KnownBackup } from '../state/record.ts';

const IDLE_DAYS = 90;

export const knownBackupOf = (catalogue: Catalogue, entry: Entry): KnownBackup => ({
  ...describeEntry(catalogue, entry),
  changeMark: lineageOf(entry)?.change?.mark,
});

/** Lists each device's last backup. Unlike a restore's list, it omits the older snapshots under earlier keys. */
export const lastBackupsIn = ({ backups, claimedAncestry, keys }: Catalogue): Entry[] =>
  backups.filter(({ id, record }) => record && (keys.isCurrent(id) || claimedAncestry.heads.includes(id)));

/**
 * Lists the last backups of the other devices.
 * @param own the snapshots that this device's data comes from
 */
export function otherDevicesBackups(catalogue: Catalogue, own: readonly string[]): Entry[] {
  const continued = catalogue.ancestry.withAncestors(own);
  return lastBackupsIn(catalogue).filter(({ id }) => !continued.has(id));
}

/**
 * Lists the other devices' backups whose data has not changed for `IDLE_DAYS`.
 * @param own the lineage of this device's new snapshot
 */
export function idleBackups(
  catalogue: Catalogue,
  others: readonly Entry[],
  own: Lineage,
  nowMs: number,
): IdleBackup[] {
  return others.flatMap((entry) => {
    const backup = knownBackupOf(catalogue, entry);
    if (nowMs - (backup.changedAtMs ?? nowMs) < IDLE_DAYS * DAY_MS) return [];
    // Trust only snapshots under the current key. (Attack: a thief claims to have restored the data, so that the
    // person deletes its backup.)
    const witnesses = others
      .map(({ id }) => id)
      .filter((id) => id !== entry.id && catalogue.keys.isCurrent(id));
    const restored = [own, ...lineagesOf(catalogue, witnesses)].flatMap(({ includes = [] }) => includes);
    return { ...backup, isRestored: restored.includes(backup.changeMark ?? '') };
  });
}

/** Lists these backups, the snapshots that they protect from pruning, and all their ancestors. */
function snapshotsOf(catalogue: Catalogue, ids: readonly string[]): string[] {
  const all = catalogue.claimedAncestry.withAncestors([...ids, ...heldBy(catalogue, ids)]);
  return [...all].filter((id) => catalogue.records.has(id));
}

/**
 * Lists a backup, and those snapshots of its device that no other backup needs. It excludes ancestors made by
 * another device, and the snapshot that this device made or restored last.
 */
export function snapshotsOnlyIn(
  catalogue: Catalogue,
  id: string,
  { last, restoredFrom }: BackupRecord,
): string[] {
  const lineageOfId = (other: string) => lineagesOf(catalogue, [other])[0];
  const line = snapshotsOf(catalogue, [id]);
  const own = line.filter((other) => isSameDevice(lineageOfId(other), lineageOfId(id)));
  const others = [...catalogue.claimedAncestry.heads, ...line].filter((other) => !own.includes(other));
  const ofThisDevice = [last?.id, restoredFrom].filter(
    (other): other is string => Boolean(other) && other !== id,
  );
  const needed = new Set(snapshotsOf(catalogue, [...others, ...ofThisDevice]));
  return [id, ...own.filter((other) => other !== id && !needed.has(other))];
}
