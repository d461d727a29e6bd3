/** Gets and gives up the cancel key of a device with `keep: 'cancel-key'`. device/cancel-key.ts has the rule. */
import { toHex } from '#protocol/base';
import { RECOVERY_CODE } from '#protocol/registration';
import { secretOf } from '../../vault/account.ts';
import { methodIdOf } from '../../vault/reading/reading.ts';
import { unlockScalarOf } from '../../vault/reading/slots.ts';
import { ignoreFleetFailure } from '../../vault/transport/fleet-failure.ts';
import type { Vault } from '../../vault/vault.ts';
import type { Device } from '../device/device.ts';
import { withKey } from '../device/key-list.ts';

/** Saves the unlock key of the account's recovery code, if the backup key is at hand to decrypt it. */
export async function renewCancelKey(
  device: Device,
  vault: Vault,
  signal: AbortSignal | undefined,
): Promise<void> {
  const { key, cancelKey } = device.currentKey ?? {};
  if (!device.session.memory?.usesCancelKey || key === undefined) return;
  const code = device.notes.reading?.methods.find(({ kind }) => kind === 'recovery-code');
  if (code === undefined || code.id === cancelKey?.method) return;
  const registration = await vault.account.registration(RECOVERY_CODE, { signal }).catch(ignoreFleetFailure);
  const scalar = registration && unlockScalarOf(registration, secretOf(key));
  if (registration === undefined || scalar === undefined) return;
  const renewed = { scalar: toHex(scalar.reveal()), method: methodIdOf(registration) };
  await device.updateKeys((keys) => withKey(keys, key, { cancelKey: renewed }));
}

/**
 * Saves the owner key again, before a change that may end or move the recovery code. If that change is interrupted, the
 * device can still cancel. Otherwise the next refresh gets a cancel key again.
 */
export async function dropCancelKey(device: Device): Promise<void> {
  const { key, cancelKey } = device.currentKey ?? {};
  if (key !== undefined && cancelKey !== undefined)
    await device.updateKeys((keys) => withKey(keys, key, { cancelKey: undefined }));
}
