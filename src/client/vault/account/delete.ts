/** Deletes an account, or one of its recovery methods. `Vault` and `AccountManager` document these calls. */

import {
  type AboutMethod,
  equalBytes,
  HoldfastError,
  type Id,
  unlessLost,
  withOldMethodName,
} from '#protocol/base';
import { hasOpenVote, type Owner, ownerOf } from '#protocol/client';
import {
  ALL_METHODS,
  KEY_HISTORY,
  PASSCODE,
  type RecoveryMethodId,
  type ResetOrder,
  TYPED_METHODS,
} from '#protocol/registration';
import type { RemoveOptions } from '../../low-level/options.ts';
import { withResetOrder } from '../../old-names.ts';
import type { ActiveMethod } from '../../passkeys/passkey-client.ts';
import { forgetPasskey } from '../../passkeys/webauthn.ts';
import { changeMethod, settle } from '../interrupted.ts';
import type { CallOptions } from '../results.ts';
import {
  type Account,
  type BackupKey,
  inAllFleets,
  keeps,
  refuseKey,
  requireDeposited,
  skipFleet,
} from './account.ts';
import { isSameMethod, methodsIn } from './overview.ts';
import { isOccupied, readSlot, readSlots, type Slot, writePlaceholder } from './slots.ts';

/** Options of `AccountManager.delete`. */
export interface DeleteOptions extends CallOptions {
  /** Owner keys. In a fleet where none of them controls the account, the deletion is announced and waits. */
  readonly owners?: readonly Owner[];
  /** The tenant's order to reset the account. It names the first of `owners`. */
  readonly resetOrder?: ResetOrder;
  /** @deprecated Use `resetOrder`. */
  readonly freed?: ResetOrder;
  /** Leaves the passcode in this fleet, for a `store` that replaces it. Other fleets are left alone too. */
  readonly keepPasscode?: boolean;
}

/** What became of one slot. */
export interface Deletion extends AboutMethod<RecoveryMethodId> {
  readonly fleet: Id;
  /** Set if the deletion must wait. Call again after this time. */
  readonly secondsLeft?: number;
  /** Set if it waits without being announced, as after a restore. Only a new call carries it out. */
  readonly onHold?: true;
}

export async function deleteWithKey(account: Account, key: BackupKey): Promise<void> {
  const held = await heldIn(account, {});
  // Nodes also obey a replaced key while its recovery code is left. The newest passcode says which key is current.
  const passcodes = held.filter(({ method }) => method === PASSCODE).reverse();
  const newest = passcodes.find(({ at }) => at.isActive) ?? passcodes[0];
  const deciding = newest?.registration ? [newest] : held;
  const registrations = deciding.flatMap(({ registration }) => registration ?? []);
  if (registrations.length > 0 && !registrations.some((registration) => keeps(registration, key)))
    refuseKey();
  for (const { secondsLeft, onHold } of await deleteHeld(held, { owners: [ownerOf(key)] }))
    if (secondsLeft !== undefined)
      requireDeposited({ kind: 'waiting', secondsLeft, ...(onHold && { onHold }) });
}

export async function deleteAccount(account: Account, given: DeleteOptions): Promise<readonly Deletion[]> {
  const options = withResetOrder(given);
  return deleteHeld(await heldIn(account, options), options);
}

/** The passcode in this fleet comes last: while it is in force, the status shows that the deletion is not done. */
async function heldIn(
  account: Account,
  { resetOrder, keepPasscode }: DeleteOptions,
): Promise<readonly Slot[]> {
  const held: Slot[] = [];
  for (const at of keepPasscode ? [account] : inAllFleets(account)) {
    for (const method of TYPED_METHODS) await settle(at, method).catch(unlessLost);
    for (const method of ALL_METHODS.filter((candidate) => candidate !== PASSCODE || !keepPasscode)) {
      const slot = await readSlot(at, method);
      // Nodes give an account to another key only if no votes are open.
      if (isOccupied(slot) || ((resetOrder || keepPasscode) && hasOpenVote(slot))) held.push(slot);
    }
  }
  return held.reverse();
}

async function deleteHeld(
  held: readonly Slot[],
  { owners = [], resetOrder, keepPasscode }: DeleteOptions,
): Promise<readonly Deletion[]> {
  const deletions: Deletion[] = [];
  for (const at of new Set(held.map((slot) => slot.at))) {
    const here = held.filter((slot) => slot.at === at);
    const namedBy = ({ publicKey }: Owner): readonly Slot[] =>
      here.filter(({ registration }) => registration && equalBytes(registration.core.ownerKey, publicKey));
    const owner = owners.find((owner) => namedBy(owner).length > 0) ?? owners[0];
    const statements = resetOrder?.statementsFor(at.fleet.id);
    const by = { ...(owner && { owner }), ...(statements && { resetOrder: statements }) };
    // A key approves only while a registration names it.
    const last = owner === undefined || statements ? [] : namedBy(owner);
    if (last.length > 0 && (await at.client.holds(KEY_HISTORY)) !== 'nothing')
      await remove(at, KEY_HISTORY, by);
    const removeSlot = (method: RecoveryMethodId): Promise<undefined> =>
      owner !== undefined && last.length > 0 && !keepPasscode
        ? removeDespiteVotes(at, method, owner)
        : remove(at, method, by);
    for (const { method } of [...here.filter((slot) => !last.includes(slot)), ...last])
      deletions.push(
        withOldMethodName({ method, fleet: at.fleet.id, ...(await removeSlot(method).catch(timeLeft)) }),
      );
  }
  return deletions;
}

/** Nodes let no key go beside another while a change that was cut short has left votes. */
async function removeDespiteVotes(at: Account, method: RecoveryMethodId, owner: Owner): Promise<undefined> {
  try {
    return await remove(at, method, { owner });
  } catch (error) {
    if (!(error instanceof HoldfastError) || error.code !== 'not-allowed') throw error;
  }
  for (const slot of (await readSlots(at)).filter(hasOpenVote)) {
    if (slot.registration === undefined) await remove(at, slot.method, { owner });
    // A copy would give a passcode its guesses back.
    else requireDeposited(await writePlaceholder(slot, slot.registration, owner));
  }
  return remove(at, method, { owner });
}

async function remove(at: Account, method: RecoveryMethodId, by: RemoveOptions): Promise<undefined> {
  const deposit = () => at.client.remove(method, by);
  if (TYPED_METHODS.includes(method)) await changeMethod(at, method, deposit);
  else requireDeposited(await deposit());
}

function timeLeft(error: unknown): Pick<Deletion, 'secondsLeft' | 'onHold'> {
  if (!(error instanceof HoldfastError) || error.code !== 'cooling-off') throw error;
  const { secondsLeft, onHold } = error.evidence;
  return { secondsLeft: Number(secondsLeft), ...(onHold === true && { onHold }) };
}

/** Also removes the original that a move has left. */
export async function removeMethod(account: Account, method: ActiveMethod, owner: Owner): Promise<void> {
  const removeIn = async (at: Account): Promise<boolean> => {
    const found = (await methodsIn(at)).find((candidate) => isSameMethod(candidate, method));
    if (found !== undefined) await remove(at, found.method, { owner });
    return found !== undefined;
  };
  let isRemoved = await removeIn(account);
  for (const at of account.elsewhere('retiring')) {
    // A call that has removed nothing must not succeed.
    if (isRemoved) await removeIn(at).catch(skipFleet(at));
    else isRemoved = await removeIn(at);
  }
  if (method.passkey !== undefined) await forgetPasskey(method.passkey.relyingParty, method.passkey.id);
}
