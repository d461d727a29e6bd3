/**
 * Refuses a change made with a key that the passcode does not protect. The nodes would accept the change as long as
 * that key owns any recovery method.
 */
import { PASSCODE, type Policy } from '#protocol/registration';
import { type Account, type BackupKey, keeps, refuseKey } from '../account.ts';
import { readSlot } from '../reading/slots.ts';

/**
 * Checks that the account's passcode protects this key. It reads the slot from a quorum, because a coordinator
 * that lags would still show the replaced key.
 * @returns the policy of the passcode. Throws `not-allowed` for another key.
 */
export async function requireKey(account: Account, key: BackupKey): Promise<Policy> {
  const slot = await readSlot(account, PASSCODE);
  // If the latest record is lost, use the record of an earlier passcode, if the nodes still show one.
  const registration = slot.isLost ? await account.client.registration(PASSCODE) : slot.registration;
  return registration !== undefined && keeps(registration, key) ? registration.core.policy : refuseKey();
}
