/**
 * Keeps `store` from changing an account's key, which only a rotation or a reset may do. (Attack: the old key still
 * owns a recovery method, so nodes accept its approvals, and whoever has it can delete the new key immediately.)
 */
import { fail } from '#protocol/base';
import { PASSCODE, parseRegistration, type Registration } from '#protocol/registration';
import { type Account, type BackupKey, keeps } from '../account.ts';
import { controlsAccount, readSlots, registrationsOf, type Slot } from '../reading/slots.ts';

interface Circumstances {
  /** The passcode's registration. If its record is lost, an earlier one that the nodes still show. */
  readonly shown: Registration | undefined;
  /** Whether that passcode protects the key of this device's interrupted first `store`. No backup uses it. */
  readonly isUnreported: boolean;
  /** The option `replace`. */
  readonly replace: boolean;
}

/**
 * Checks that a key other than the passcode's current one may be stored without a reset order.
 * @param slot the passcode's slot
 * @throws `not-allowed`, with the evidence `hasOtherKey`
 */
export async function requireNoKeyChange(
  slot: Slot,
  key: BackupKey,
  { shown, isUnreported, replace }: Circumstances,
): Promise<void> {
  // If the record is lost, only the nodes know its owner key. They impose the waiting time on any other key.
  if (slot.isLost && replace) return;
  const hasPasscode = shown?.core.tombstone === false;
  // Finish a replacement that an earlier release has announced, because the app may back up with its key already.
  if ((replace || !hasPasscode) && keeps(await announcedPasscode(slot.at), key)) return;
  if ((hasPasscode && !isUnreported) || (await belongsToOtherKey(slot, key)))
    fail(
      'not-allowed',
      'the vault has another key, which opens the backups so far: recover that one. To change the key, call rotate, or startOver if it is lost',
      { hasOtherKey: true },
    );
}

/** Returns the passcode registration that this device has announced and saved, if there is one. */
export async function announcedPasscode({
  client,
  fleet,
  pendingStore,
}: Account): Promise<Registration | undefined> {
  const { deposit } = await pendingStore.load(client.slot(PASSCODE));
  return deposit?.announced && !deposit.told ? parseRegistration(deposit.registration, fleet) : undefined;
}

/** Tells whether the account has other recovery methods or secrets, and none of them belongs to this key. */
async function belongsToOtherKey(passcode: Slot, key: BackupKey): Promise<boolean> {
  // Skip the requests for a new account: its first registration must be a passcode.
  if (passcode.generation === 0) return false;
  const slots = await readSlots(passcode.at);
  const others = registrationsOf(slots.filter((slot) => slot.method !== PASSCODE && controlsAccount(slot)));
  return others.length > 0 && !others.some((registration) => keeps(registration, key));
}
