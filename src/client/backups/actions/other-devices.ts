/** Records the alerts about other devices' backups. Devices that are in use raise no alert. */

import { describeEntry } from '../../history/catalogue.ts';
import type { Published } from '../../history/lineage/descent.ts';
import { ancestorsOf } from '../../history/lineage/marks.ts';
import type { BackupsContext } from '../context.ts';
import { idleBackups, otherDevicesBackups } from '../remote/devices.ts';
import type { RemoteHistory } from '../remote/remote-history.ts';
import type { BackupRecord, RecordChange } from '../state/record.ts';

/**
 * Looks for an existing backup that this device's new data does not descend from. Call it before the first upload,
 * which may never finish.
 */
export async function noteOtherBackup(
  context: BackupsContext,
  remote: RemoteHistory,
  marks: readonly string[],
): Promise<void> {
  if (!context.record.isNew) return;
  const catalogue = await remote.catalogue();
  const own = ancestorsOf(catalogue, marks).map(({ id }) => id);
  const others = otherDevicesBackups(catalogue, own);
  // Prefer the device's own last backup: if the data does not descend from it, the data was recreated or rolled
  // back. Otherwise report a backup only if the data has no ancestors. Data with ancestors came from another
  // device, and lacks nothing. Nor does the data of an app that synchronises its devices.
  const lacksOthers = own.length === 0 && !context.options.syncsDevices;
  const found =
    others.find(({ id }) => id === context.record.last?.id) ?? (lacksOthers ? others[0] : undefined);
  const otherBackup = found && { backup: describeEntry(catalogue, found), noticedAtMs: context.clock() };
  await context.update(() => ({ isNew: false, otherBackup }));
}

/** Brings the alerts about other devices up to date after a backup. */
export function withOtherDevices(
  { otherBackup }: BackupRecord,
  { catalogue, lineage }: Published,
  nowMs: number,
): RecordChange {
  const { continues, held = [], onOffer = [] } = lineage;
  const others = [
    ...otherDevicesBackups(catalogue, [...continues, ...held]),
    ...catalogue.backups.filter(({ id }) => onOffer.includes(id)),
  ];
  const found = others.find(({ id }) => id === otherBackup?.backup.id) ?? others[0];
  return {
    otherBackup: otherBackup && found && { ...otherBackup, backup: describeEntry(catalogue, found) },
    idle: idleBackups(catalogue, others, lineage, nowMs),
  };
}
