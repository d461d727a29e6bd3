/** Records the alerts about other devices' backups. Devices that are in use raise no alert. */

import { describeEntry } from '../../history/catalogue.ts';
import type { Published } from '../../history/lineage/descent.ts';
import { ancestorsOf } from '../../history/lineage/marks.ts';
import type { Call } from '../call.ts';
import { idleAmong, othersIn } from '../remote/devices.ts';
import type { Remote } from '../remote/remote.ts';
import type { BackupRecord, Change } from '../state/record.ts';

/**
 * Looks for an existing backup that this device's new data does not descend from. Call it before the first upload,
 * which may never finish.
 */
export async function noteOtherBackup(call: Call, remote: Remote, marks: readonly string[]): Promise<void> {
  if (!call.record.isNew) return;
  const catalogue = await remote.catalogue();
  const own = ancestorsOf(catalogue, marks).map(({ id }) => id);
  const others = othersIn(catalogue, own);
  // Prefer the device's own last backup: if the data does not descend from it, the data was recreated or rolled
  // back. Otherwise report a backup only if the data has no ancestors. Data with ancestors came from another
  // device, and lacks nothing.
  const found =
    others.find(({ id }) => id === call.record.last?.id) ?? (own.length === 0 ? others[0] : undefined);
  const otherBackup = found && { backup: describeEntry(catalogue, found), noticedAtMs: call.clock() };
  await call.update(() => ({ isNew: false, otherBackup }));
}

/** Brings the alerts about other devices up to date after a backup. */
export function withOthers(
  { otherBackup }: BackupRecord,
  { catalogue, lineage }: Published,
  nowMs: number,
): Change {
  const { continues, held = [], onOffer = [] } = lineage;
  const others = [
    ...othersIn(catalogue, [...continues, ...held]),
    ...catalogue.backups.filter(({ id }) => onOffer.includes(id)),
  ];
  const found = others.find(({ id }) => id === otherBackup?.backup.id) ?? others[0];
  return {
    otherBackup: otherBackup && found && { ...otherBackup, backup: describeEntry(catalogue, found) },
    idle: idleAmong(catalogue, others, lineage, nowMs),
  };
}
