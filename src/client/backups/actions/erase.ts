/** Removes deleted data from the storage: re-uploads everything, verifies it, and deletes the old snapshots. */
import type { ActionResult, Loss } from '../../account/results.ts';
import { type Catalogue, describeEntry } from '../../history/catalogue.ts';
import { heldBy, lineagesOf } from '../../history/entry.ts';
import { keyIdOf } from '../../history/format/epoch.ts';
import type { HistoryCallOptions } from '../../history/types.ts';
import { type BackupsContext, storageOf } from '../context.ts';
import { hasData, presentDatabases, withPreparedData } from '../local/app-data.ts';
import { claimData } from '../local/owner.ts';
import type { RemoteHistory } from '../remote/remote-history.ts';
import { listBackups } from '../remote/sources.ts';
import { StorageSpace } from '../remote/space.ts';
import { isUnreadableShown } from '../state/alerts.ts';
import { describeBackups, deviceNameOf, formatBytes } from '../state/messages.ts';
import { ask, type Permission, refuse, refuseIfRestoring, requireConsent } from '../state/problems.ts';
import { hasOpenQuestions } from '../state/record.ts';
import { noteRemoved, prune } from './maintenance.ts';
import { adoptOldNote } from './old-restore-note.ts';
import { roomIn, saveWithinQuota, trySnapshot } from './quota.ts';
import type { SavedSnapshot } from './snapshot.ts';

const OLD_VERSIONS =
  ' The storage keeps old versions of your backups for a time, which still have it. No device can delete those.';

const refuseFull = (): never =>
  refuse(
    'storage-full',
    'Your backup storage has no room for a new copy of your data, so deleted data is still there.',
  );

function requireNoQuestions({ record }: BackupsContext): void {
  if (hasOpenQuestions(record) || isUnreadableShown(record))
    refuse('open-alerts', 'Some data may be only in earlier backups. Answer the alerts about it first.');
}

/**
 * Asks for the person's consent to delete the backups of other keys.
 * @returns the ids of those keys
 */
export async function requireOtherKeysGivenUp(
  context: BackupsContext,
  remote: RemoteHistory,
  accept: readonly Loss[] | undefined,
): Promise<readonly string[]> {
  const { keyIds, bytes } = await remote.otherKeys();
  refuseIfRestoring(context.record, (id) => keyIds.includes(keyIdOf(id)));
  if (keyIds.length === 0 || accept?.includes('other-key-backups')) return keyIds;
  const readable = (await listBackups(context))
    .map(({ info }) => info)
    .filter(({ id }) => keyIds.includes(keyIdOf(id)));
  const message = `The backups that were made with another key, ${formatBytes(bytes)}, will be deleted for good. They may have data that this device lacks, also the last backups of other devices.${describeBackups(readable)}`;
  return ask('other-key-backups', message, accept);
}

/**
 * Lists the earlier snapshots of this device's data, and the damaged, missing or untrusted ones. It excludes other
 * devices' backups, the snapshots that those protect, and the older snapshots that only those descend from.
 */
function erasableBefore(catalogue: Catalogue, kept: string): string[] {
  const { entries, ancestry, backups } = catalogue;
  const own = ancestry.withAncestors([kept]);
  const needed = [kept, ...backups.map(({ id }) => id), ...heldBy(catalogue, ancestry.heads)];
  return entries
    .filter(({ id, status }) => (own.has(id) || status !== 'ok') && !needed.includes(id))
    .map(({ id }) => id);
}

/**
 * Asks before another device's snapshots are deleted. They are this data's earlier days too, but may be that device's
 * only backup.
 * @param latest the snapshot that this device's data comes from
 */
async function requireOtherDevicesGivenUp(
  remote: RemoteHistory,
  latest: string | undefined,
  accept: readonly Loss[] | undefined,
): Promise<void> {
  if (latest === undefined || accept?.includes('other-device-backups')) return;
  const catalogue = await remote.catalogue();
  const own = await remote.installation();
  const others = lineagesOf(catalogue, [latest, ...erasableBefore(catalogue, latest)]).filter(
    ({ device, installation = device }) => installation !== own,
  );
  if (others.length === 0) return;
  const names = [...new Set(others.map(deviceNameOf))].join(', ');
  const message = `This device’s data was restored from ${names}. The backups that it came from will be deleted for good too, with all that you have deleted since. A device that is still in use will back up again.`;
  ask('other-device-backups', message, accept);
}

/** Deletes the earlier snapshots, after a check has verified all of the snapshot that stays. */
async function deleteBefore(
  context: BackupsContext,
  remote: RemoteHistory,
  kept: SavedSnapshot,
  control: HistoryCallOptions,
): Promise<void> {
  const { intact } = await remote.history.check({ id: kept.id, ...control });
  if (!intact.includes(kept.id))
    refuse('damaged', 'The storage has damaged the new backup, so deleted data is still there.');
  await noteRemoved(context, await remote.delete(async (_, catalogue) => erasableBefore(catalogue, kept.id)));
}

/** Deletes the earlier snapshots to make room for the new copy. It refuses if that would not free enough. */
async function makeRoom(
  context: BackupsContext,
  remote: RemoteHistory,
  latest: SavedSnapshot,
): Promise<void> {
  const catalogue = await remote.catalogue();
  const space = new StorageSpace(await remote.session(), catalogue);
  const older = erasableBefore(catalogue, latest.id);
  const neededBytes = (await space.bytesOf([latest.id])) + (context.record.full?.neededBytes ?? 0);
  const lackingBytes = neededBytes - (await roomIn(context, remote));
  if ((await space.bytesFreedBy(older)) < Math.max(1, lackingBytes)) refuseFull();
  await deleteBefore(context, remote, latest, context.control);
}

/** Rebuilds the databases, and notes how much they have shrunk, so that the next backup takes it for no loss. */
async function vacuum(context: BackupsContext, latest: SavedSnapshot): Promise<void> {
  let fraction = 1;
  for (const database of await presentDatabases(context))
    fraction = Math.min(fraction, await database.vacuum());
  await context.update(() => ({ vacuumed: { snapshot: latest.id, fraction } }));
}

export async function erase(
  context: BackupsContext,
  { accept, requirePerson }: Permission,
): Promise<ActionResult> {
  await adoptOldNote(context);
  if (!(await hasData(context))) refuse('no-data', 'This device has no data. Restore it first.');
  await claimData(context);
  requireNoQuestions(context);
  const message =
    'All earlier backups of this device’s data will be deleted for good. Only what is on it now stays, and is uploaded again.';
  requireConsent('backed-up-data', message, accept);
  const remote = await context.remoteForBackup();
  await remote.confirmKey();
  const otherKeys = await requireOtherKeysGivenUp(context, remote, accept);
  await requireOtherDevicesGivenUp(remote, context.record.last?.id, accept);
  requirePerson();

  const totalBytes = await remote.usedBytes();
  for (const phase of ['repack', 'check'] as const) context.progress.expect(phase, totalBytes);
  // First make an ordinary backup. It is cheap, and shows what has vanished since the last one.
  const latest = await withPreparedData(context, (data) => saveWithinQuota(context, remote, data));
  requireNoQuestions(context);
  // Just after a restore, or a transfer by the system, only this backup shows where the data comes from.
  await requireOtherDevicesGivenUp(remote, latest.id, accept);
  if (otherKeys.length > 0) await remote.history.deleteHistory({ keyId: otherKeys, ...context.control });
  await context.removeKeyObjects(otherKeys);

  // Drop unfinished uploads: an interrupted erasure leaves a partial copy, which no later erasure can use.
  await prune(context, remote, { dropUnfinished: true });
  await vacuum(context, latest);
  const repacked = await withPreparedData(context, async (data) => {
    const first = await trySnapshot(context, remote, data, { repack: true });
    if (first === undefined) await makeRoom(context, remote, latest);
    return first ?? (await trySnapshot(context, remote, data, { repack: true })) ?? refuseFull();
  });
  requireNoQuestions(context);
  await deleteBefore(context, remote, repacked, context.during('check'));
  context.progress.finish('check');
  const { blockedBy } = await prune(context, remote, { dropUnfinished: true });
  if (blockedBy.length > 0)
    refuse('other-device', 'Another device is backing up, so deleted data may be left. Try again.');
  return describeErased(context, await remote.catalogue(), repacked.id);
}

function describeErased({ options }: BackupsContext, catalogue: Catalogue, repackedId: string): ActionResult {
  const versions = storageOf(options).keepsDeleted?.() ? OLD_VERSIONS : '';
  if (catalogue.entries.every(({ id }) => id === repackedId))
    return { kind: 'done', message: `What you deleted is gone from your backups.${versions}` };
  const others = catalogue.backups
    .filter(({ id }) => id !== repackedId)
    .map((entry) => describeEntry(catalogue, entry));
  return {
    kind: 'done',
    message: `What you deleted is gone from this device’s backup.${versions} Other backups stay, and may still have it.${describeBackups(others)}`,
  };
}
