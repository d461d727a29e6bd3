/** Works out what occupies the space in a storage. */
import { fail } from '#protocol/base';
import type { Catalogue } from '../../history/catalogue.ts';
import { lineageOf } from '../../history/entry.ts';
import { bytesOf } from '../../history/lineage/gone.ts';
import type { BackupsContext } from '../context.ts';
import { deviceNameOf } from '../state/messages.ts';
import type { BackupRecord } from '../state/record.ts';
import type { BackupsUsage, SpaceHolder } from '../state/types.ts';
import { knownBackupOf, lastBackupsIn, snapshotsOnlyIn } from './devices.ts';
import { StorageSpace } from './space.ts';

/** Lists the space used by each device, by this device's open alerts, by replaced data, and by other keys. */
export async function holdersIn(
  catalogue: Catalogue,
  space: StorageSpace,
  record: BackupRecord,
  otherKeyBytes: number,
): Promise<SpaceHolder[]> {
  const { losses } = record;
  const holders: SpaceHolder[] = [];
  for (const entry of lastBackupsIn(catalogue)) {
    const snapshotId = entry.id;
    if (losses.some(({ held }) => held.includes(snapshotId))) continue;
    const own = snapshotsOnlyIn(catalogue, snapshotId, record);
    const [bytes, ownBytes] = [await space.bytesOf(own), await space.bytesFreedBy(own)];
    holders.push({
      kind: 'device',
      label: deviceNameOf(knownBackupOf(catalogue, entry)),
      snapshotId,
      bytes,
      ownBytes,
    });
  }
  const replaced = catalogue.entries.filter((entry) => lineageOf(entry)?.replaced).map(({ id }) => id);
  const groups = [
    ['vanished-data', 'Vanished data', losses.flatMap(({ held }) => held)],
    ['replaced-data', 'Data that a restore replaced', replaced],
  ] as const;
  const backups = lastBackupsIn(catalogue).map(({ id }) => id);
  for (const [kind, label, ids] of groups.filter(([, , ids]) => ids.length > 0)) {
    // Count only the bytes that are in no device's last backup. Older snapshots have them too, but expire
    // automatically.
    const kept = backups.filter((id) => !ids.includes(id));
    const ownBytes = (await space.bytesOf([...kept, ...ids])) - (await space.bytesOf(kept));
    holders.push({ kind, label, bytes: await space.bytesOf(ids), ownBytes });
  }
  const vanishedBytes = bytesOf(record.vanished);
  if (vanishedBytes > 0)
    holders.push({
      kind: 'vanished-files',
      label: 'Vanished files',
      bytes: vanishedBytes,
      ownBytes: vanishedBytes,
    });
  if (otherKeyBytes > 0)
    holders.push({
      kind: 'other-key',
      label: 'Backups of another key',
      bytes: otherKeyBytes,
      ownBytes: otherKeyBytes,
    });
  return holders;
}

export async function usageOf(context: BackupsContext, record: BackupRecord): Promise<BackupsUsage> {
  const {
    keys: [key],
    hasCurrent,
  } = await context.keysForRestore();
  const remote = await context.remoteOf(key ?? fail('not-found', 'this device has no key'), hasCurrent);
  const catalogue = await remote.catalogue();
  const space = new StorageSpace(await remote.session(), catalogue);
  const holders = await holdersIn(catalogue, space, record, (await remote.otherKeys()).bytes);
  return { bytes: await remote.usedBytes(), holders };
}
