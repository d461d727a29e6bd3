/** Puts another key under the passcode with the low-level client, as `store` did up to release 0.8. */

import { PASSCODE } from '#protocol/registration';
import type { Key, Owner, Vault } from '../../src/client/index.ts';
import { requireDeposited } from '../../src/client/vault/account.ts';
import { clientOf } from '../../src/client/vault/internals.ts';
import type { DepositOptions } from '../../src/client/vault/low-level/options.ts';
import { normalisePasscode } from '../../src/client/vault/passcode/passcode.ts';

/**
 * Replaces the passcode's key, and leaves the other recovery methods with the old key.
 * @param approver a key of the account. Without one, the change is announced and saved on this device.
 * @throws `cooling-off` while it waits
 */
export async function replaceKey(
  vault: Vault,
  passcode: string,
  key: Key,
  approver?: Key | Owner,
  more: Pick<DepositOptions, 'isTransient'> = {},
): Promise<void> {
  const client = clientOf(vault);
  const { registration } = await client.status(PASSCODE);
  const options = {
    ...(approver === undefined ? { withoutApproval: true } : { owner: approver }),
    ...(registration?.core.tombstone === false && { policy: registration.core.policy }),
    replaces: registration?.digest ?? 'unused',
    ...more,
  } as const;
  requireDeposited(await client.deposit(PASSCODE, key, normalisePasscode(passcode), options));
}
