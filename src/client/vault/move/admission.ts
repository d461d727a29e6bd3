/**
 * Prepares the admission of an account to a new fleet. A fleet admits an account only if one key controls it
 * in all other fleets (docs/spec/protocol.md, "Accounts that exist in another fleet"). An unfinished rotation
 * may have left an older fleet with only an earlier key.
 */
import { Secret } from '#protocol/base';
import { failWithCause, hasOpenVote, ownerOf } from '#protocol/client';
import { KDF_MIN, KEY_HISTORY, PASSCODE } from '#protocol/registration';
import { type Account, type BackupKey, keeps, requireDeposited } from '../account.ts';
import {
  isMadeWith,
  isOccupied,
  overwriteVotes,
  readSlot,
  type Slot,
  slotOf,
  swapOf,
  writePlaceholder,
} from '../reading/slots.ts';
import { unopenedAmong } from '../rotation/consent.ts';

/**
 * Makes this key an owner in the older fleets, by writing a placeholder over the earlier passcode. Those
 * fleets cannot be emptied yet: they may have the only copy of the secrets, and only the new fleet accepts
 * them.
 * @param slots the slots of the other fleets, newest fleet first
 * @param keys all known keys
 * @param mayLoseUnopened whether a slot of an unknown key may be overwritten
 */
export async function claimOlderFleets(
  slots: readonly Slot[],
  key: BackupKey,
  keys: readonly BackupKey[],
  mayLoseUnopened = false,
): Promise<void> {
  const current = slots.find((slot) => slot.method === PASSCODE && isOccupied(slot))?.registration;
  if (!isMadeWith(current, key)) return;
  for (const at of new Set(slots.map((slot) => slot.at))) {
    const there = slots.filter((slot) => slot.at === at && slot.method !== KEY_HISTORY);
    const isOwner = (candidate: BackupKey): boolean =>
      there.some(({ registration }) => keeps(registration, candidate));
    const approver = keys.find(isOwner);
    if (approver === undefined || isOwner(key)) continue;
    const passcode = slotOf(there, PASSCODE);
    const open = there.filter((slot) => slot !== passcode && hasOpenVote(slot));
    if (unopenedAmong([passcode, ...open], keys).length > 0 && !mayLoseUnopened) continue;
    for (const slot of open) requireDeposited(await overwriteVotes(slot, keys, approver));
    requireDeposited(await writePlaceholder(passcode, current, ownerOf(approver)));
  }
}

/** Tells whether a slot has the placeholder of `claimOlderFleets`. */
export const isClaim = ({ method, registration }: Slot, key: BackupKey): boolean =>
  method === PASSCODE && keeps(registration, key) && !isMadeWith(registration, key);

/**
 * Checks that a fleet has room for an account that is still in another fleet. It sends an unapproved
 * registration as a probe: nodes check their capacity before they check who owns the account.
 * @throws `token-full`, `tenant-full`
 */
export async function requireRoom(home: Account, key: BackupKey): Promise<void> {
  const slot = await readSlot(home, PASSCODE);
  if (slot.version !== 'unused') return;
  const options = { ...swapOf(slot), kdf: KDF_MIN, withoutApproval: true, precondition: async () => false };
  const done = await home.client.deposit(PASSCODE, key, new Secret(home.tools.random(32)), options);
  if (done.kind === 'refused' && (done.agreed?.code === 'token-full' || done.agreed?.code === 'tenant-full'))
    failWithCause(done, 'the fleet has no room for the new key, so nothing was deleted');
}
