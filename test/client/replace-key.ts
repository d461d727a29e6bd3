/** Puts another key under the passcode with the low-level client, as `store` did up to release 0.8. */

import {
  type DepositOptions,
  type Key,
  normalisePasscode,
  type Owner,
  PASSCODE,
  type Vault,
} from '../../src/client/index.ts';
import { requireDeposited } from '../../src/client/vault/account.ts';

/**
 * Replaces the passcode's key, and leaves the other recovery methods with the old key.
 * @param approver a key of the account. Without one, the change is announced and saved on this device.
 * @throws `cooling-off` while it waits
 */
export async function replaceKey(
  { client }: Pick<Vault, 'client'>,
  passcode: string,
  key: Key,
  approver?: Key | Owner,
  more: Pick<DepositOptions, 'isTransient'> = {},
): Promise<void> {
  const { registration } = await client.status(PASSCODE);
  const options = {
    ...(approver === undefined ? { withoutApproval: true } : { owner: approver }),
    ...(registration?.core.tombstone === false && { policy: registration.core.policy }),
    replaces: registration?.digest ?? 'unused',
    ...more,
  } as const;
  requireDeposited(await client.deposit(PASSCODE, key, normalisePasscode(passcode), options));
}
