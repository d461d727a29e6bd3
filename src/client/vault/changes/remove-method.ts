import { hasOpenVote, type Owner, refuseInput } from '#protocol/client';
import { asSecret, isDataSlot, isKeyOrSecret, PASSCODE } from '#protocol/registration';
import { type Account, skipFleet } from '../account.ts';
import type { ActiveMethod } from '../passkeys/passkey-client.ts';
import { forgetPasskey } from '../passkeys/webauthn.ts';
import { isSameMethod, methodsIn } from '../reading/overview.ts';
import { passcodeStateOf } from '../reading/passcode-state.ts';
import {
  isCurrentOwner,
  isMadeWith,
  namesOwner,
  readCurrentPasscode,
  readSlots,
  type Slot,
} from '../reading/slots.ts';
import type { RemoveMethodOptions } from '../results.ts';
import { changeMethod } from './interrupted.ts';

/**
 * Removes a recovery method from this fleet, and its original from any retiring fleet where a move has left
 * it.
 */
export async function removeMethod(
  account: Account,
  method: ActiveMethod,
  owner: Owner,
  { keepsOneOf }: RemoveMethodOptions,
): Promise<void> {
  // Only the backup key can verify that a method really opens it. Without it, compare the owner key instead.
  const isOwn = (slot: Slot): boolean =>
    isKeyOrSecret(keepsOneOf) ? isMadeWith(slot.registration, asSecret(keepsOneOf)) : namesOwner(slot, owner);
  const leavesOne = async (): Promise<boolean> =>
    (await readSlots(account)).some((slot) => isOwn(slot) && staysBeside(slot, method));
  if (keepsOneOf && !(await leavesOne()))
    refuseInput('not-allowed', 'no other recovery method is certain to stay: add one first', {
      reason: 'last-method',
    });
  // Guard against two devices that each remove one of the last two methods. Each device collects its votes
  // and then checks the other slot for votes, so at least one gives up. The removal is not saved for
  // resuming, because a later call would not repeat that check.
  const guard = keepsOneOf && { precondition: leavesOne, isTransient: true };
  const removeIn = async (at: Account): Promise<boolean> => {
    const found = (await methodsIn(at)).find((candidate) => isSameMethod(candidate, method));
    if (found === undefined) return false;
    // Read the passcode after the method, so that a key that is current now was also current for the method.
    const mayApprove = isCurrentOwner(await readCurrentPasscode(account), owner);
    const options = { replaces: found.registration.digest, ...(mayApprove && { owner }), ...guard };
    await changeMethod(at, found.method, () => at.client.remove(found.method, options));
    return true;
  };
  let isRemoved = await removeIn(account);
  for (const at of account.elsewhere('retiring')) {
    // Tolerate an unreachable fleet only after a removal: a call that has removed nothing must not succeed.
    if (isRemoved) await removeIn(at).catch(skipFleet(at));
    else isRemoved = await removeIn(at);
  }
  if (method.passkey !== undefined) await forgetPasskey(method.passkey.relyingParty, method.passkey.id);
}

/**
 * Tells whether a slot has a usable recovery method other than `removed`, and nobody is removing that method.
 */
function staysBeside(slot: Slot, removed: ActiveMethod): boolean {
  const { method, registration } = slot;
  if (registration === undefined || isDataSlot(method)) return false;
  if (method === PASSCODE) return passcodeStateOf(slot) === 'usable';
  return !isSameMethod({ ...removed, registration }, removed) && !hasOpenVote(slot);
}
