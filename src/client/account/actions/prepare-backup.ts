/** Gives an app the keys for a backup or a restore. `BackupAccount` documents these calls. */
import type { Id } from '#protocol/base';
import type { Device } from '../device/device.ts';
import { backupKeysIn, isUnused } from '../device/key-list.ts';
import type { PrepareOptions } from '../options.ts';
import type { AccountRunner } from '../runner.ts';
import type { AccountAlert } from '../state/types.ts';
import { describeKey, type OwnerKey } from './owner-keys.ts';

/** The result of `BackupAccount.prepareBackup`. */
export interface PreparedBackup {
  /** The backup key, as 64 hex digits. If it is undefined and there is no `ownerKey`, make no backup. */
  readonly key: string | undefined;
  /** The urgent alerts. Show each as a system notification, even if there is a key. */
  readonly urgentAlerts: readonly AccountAlert[];
  /** The key's recipient and owner key. Set only with the option `recipientOf`, and if backups may be made. */
  readonly ownerKey?: OwnerKey;
  /** The ids of the key's fleet, the fleet entry and the account, to store with the backup. Set with `ownerKey`. */
  readonly place?: { readonly fleet: Id; readonly entry: Id; readonly slot: Id };
}

export async function prepareBackup(
  runner: AccountRunner,
  { signal, skipRefresh }: PrepareOptions,
): Promise<PreparedBackup> {
  const device = await runner.refresh(signal, skipRefresh ? 'never' : 'for backup', async (refreshed) => {
    // A backup ends the setup. Otherwise a later `turnOn` could change the passcode without `verifyPerson`.
    if (refreshed.state.canBackUp)
      await refreshed.note({ backedUpAtMs: refreshed.session.clock(), settingUp: undefined });
  });
  const { canBackUp, alerts, problem } = device.state;
  const { reading, entry } = device.notes;
  // Give no key if the storage could not be read, because it may have the marker that ends this one.
  const isUnchecked = device.followsStorage && problem !== undefined;
  const current = canBackUp && !isUnchecked ? device.currentKey : undefined;
  const prepared = { key: current?.key, urgentAlerts: alerts.filter(({ isUrgent }) => isUrgent) };
  if (current?.recipient === undefined || reading === undefined || entry === undefined) return prepared;
  const place = { fleet: reading.home.fleet, entry, slot: reading.account };
  return { ...prepared, ownerKey: describeKey(current), place };
}

export async function keysForRestore(device: Device): Promise<readonly string[]> {
  const { reading, isDue } = device.notes;
  const used = device.requireKeys().filter((stored) => isDue || !reading || !isUnused(stored, reading));
  const unassigned = (await device.session.shared?.unassignedKeys()) ?? [];
  return [...new Set(backupKeysIn([device.currentKey ?? [], used, unassigned].flat()))];
}
