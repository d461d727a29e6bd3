/** Manages the keys of a device that saves only owner keys. `BackupAccount` documents these calls. */
import { PASSCODE, type RecoveryMethodId } from '#protocol/registration';
import type { Resumed } from '../../vault/changes/resume.ts';
import { ignoreFleetFailure } from '../../vault/transport/fleet-failure.ts';
import type { ActionContext } from '../context.ts';
import type { Device } from '../device/device.ts';
import {
  isSameKey,
  type KeyList,
  publicKeyIn,
  type StoredKey,
  scalarOf,
  withKey,
} from '../device/key-list.ts';
import { withoutBackupKey } from '../device/key-memory.ts';
import type { ConfirmOptions } from '../options.ts';
import { refresh } from '../refresh.ts';
import { type ActionResult, requireAccepted } from '../results.ts';
import { noteTurnedOff } from './turn-off.ts';

/** A key's owner key and status on this device. It never includes the backup key. */
export interface OwnerKey {
  /** The public owner key, in hex, as in `AccountState.owner`. */
  readonly owner: string;
  /**
   * The private owner key, in hex. It controls the account, and opens no backup. With `keep: 'cancel-key'`, it is empty
   * unless the key store has it.
   */
  readonly ownerScalar: string;
  /** With `keep: 'cancel-key'`: the id of the recovery code with whose unlock key the device cancels. */
  readonly cancelMethod?: string;
  /** The key's status: one of those of `DeviceKey`, or `earlier` for a key that is only used to open backups. */
  readonly status: 'pending' | 'active' | 'replaced' | 'earlier';
  /** The recipient that the option `recipientOf` derived from the backup key. */
  readonly recipient?: string;
  /** Whether the backup key is in the key store. */
  readonly isSaved: boolean;
  /** Whether the person has reported a lost device that may have this key, or a rotation has replaced it. */
  readonly isExposed: boolean;
  /** Whether the key store has the backup key encrypted under the passcode of an unfinished rotation. */
  readonly hasSealedKey: boolean;
}

export function describeKey(stored: StoredKey): OwnerKey {
  const { key, status, recipient, isInMemory, isExposed = false, sealedKey, cancelKey } = stored;
  const isSaved = key !== undefined && !isInMemory;
  return {
    owner: publicKeyIn(stored),
    ownerScalar: isSaved ? scalarOf(stored) : (stored.ownerScalar ?? ''),
    ...(cancelKey && { cancelMethod: cancelKey.method }),
    status,
    isExposed,
    ...(recipient && { recipient }),
    isSaved,
    hasSealedKey: sealedKey !== undefined,
  };
}

/** Drops the backup keys from memory. Keeps the current key if no recovery method could recover it. */
export async function lock(device: Device): Promise<void> {
  const isOnlyCopy = device.state.methods.length === 0;
  device.session.memory?.clear(isOnlyCopy ? device.currentKey : undefined);
  await device.reload();
}

/** Removes the backup keys from the key store, and keeps their owner keys. */
export async function forgetKeys(device: Device, { accept }: ConfirmOptions): Promise<ActionResult> {
  // Derive any missing recipient while the keys are still there.
  await device.updateKeys((keys) => keys);
  const saved = await device.session.keys.load();
  if (saved.some(({ key }) => key !== undefined)) {
    requireAccepted('keys-on-device', accept);
    const usesCancelKey = device.session.memory?.usesCancelKey ?? false;
    await device.session.keys.save(
      saved.map((stored) => withoutBackupKey(stored, device.notes, usesCancelKey)),
    );
    await device.reload();
  }
  return { kind: 'done', message: 'This device keeps no backup key.' };
}

/** Adds the imported keys that the device lacks. Known keys keep their status, so a repeated import is a no-op. */
export async function importKeys(device: Device, imported: KeyList): Promise<void> {
  device.requireKeys();
  const saved = await device.session.keys.load();
  const isFirstActive = !saved.some(({ status }) => status === 'active');
  const completed = saved.map((stored) => ({
    ...stored,
    key: stored.key ?? imported.find((found) => isSameKey(found, stored))?.key,
  }));
  const added = imported
    .filter((found) => !saved.some((stored) => isSameKey(found, stored)))
    .map(
      (found): StoredKey =>
        found.status === 'active' && !isFirstActive ? { ...found, status: 'pending' } : found,
    );
  await device.session.keys.save([...completed, ...added]);
  await device.note({ isDue: true });
  await device.reload();
}

/** Resumes the changes that this device started or announced, and updates its keys and notes with the outcome. */
export async function resumeChanges(
  device: Device,
  signal: AbortSignal | undefined,
): Promise<readonly Resumed[]> {
  if (!device.session.hasFleet) return [];
  const { settingUp, interrupted = [] } = device.notes;
  // Do not finish a stand-in passcode (a random one, stored when the person chose none): without the backup key, no
  // real recovery method can be added after it.
  if (settingUp !== undefined && interrupted.length > 0 && !interrupted.includes('passcode')) return [];
  const vault = await device.session.vault(signal);
  // A passcode or a deletion that takes effect may change which key is current.
  const beforeChange = (method: RecoveryMethodId): Promise<void> =>
    method === PASSCODE ? device.noteBeforeChange({ isInDoubt: true }) : device.note({ isDue: true });
  const resumed = await vault.account.resume({ beforeChange, signal });
  if (resumed.length === 0) return resumed;
  const finished = resumed.filter(({ outcome }) => outcome.kind === 'deposited').map(({ method }) => method);
  await device.note({
    interrupted: interrupted.filter((kind) => !finished.some((method) => method.kind === kind)),
  });
  const after = await refresh(device, { signal }).catch(ignoreFleetFailure);
  if (after !== undefined && finished.includes(PASSCODE)) await followResumedPasscode(after);
  return resumed;
}

/** Updates the device's keys after a resumed change has replaced or deleted the passcode. */
async function followResumedPasscode({ device, reading, signal }: ActionContext): Promise<void> {
  if (reading.isEmpty) await noteTurnedOff(device);
  // Find a key that this device generated for an announced passcode, but retired during the waiting time.
  const generated = device.keys?.find(
    (stored) => stored.unusedAt && stored.status === 'earlier' && publicKeyIn(stored) === reading.owner,
  );
  if (generated === undefined) return;
  await device.updateKeys((keys) => withKey(keys, generated, { status: 'pending' }));
  await refresh(device, { signal }).catch(ignoreFleetFailure);
}
