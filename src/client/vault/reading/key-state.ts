/** Checks which backup keys control an account. `Vault` and `AccountManager` document these calls. */

import { fail, RECORD_LOST } from '#protocol/base';
import { PASSCODE } from '#protocol/registration';
import { type Account, type BackupKey, inAllFleets } from '../account.ts';
import type { CheckKeyOptions, KeyState, RotationState } from '../results.ts';
import { type AccountItem, itemsOf } from './items.ts';
import { guessesLeftAt, type IsOwn, keyStateOf, namesOwnerKey } from './passcode-state.ts';
import { controlsAccount, isMadeWith, readRecord, readSlots, type Slot } from './slots.ts';
import { takeReading } from './take-reading.ts';

export const checkKey = (account: Account, key: BackupKey, options?: CheckKeyOptions): Promise<KeyState> =>
  stateOf(account, (passcode) => isMadeWith(passcode, key), options);

export const checkOwner = (account: Account, ownerKey: Uint8Array): Promise<KeyState> =>
  stateOf(account, namesOwnerKey(ownerKey));

/**
 * Compares the caller's key with the account's passcode. A passcode in an active fleet decides, because one
 * in a retiring fleet is older.
 */
async function stateOf(
  account: Account,
  isOwn: IsOwn,
  { onGuessesLeft }: CheckKeyOptions = {},
): Promise<KeyState> {
  for (const at of inAllFleets(await account.home())) {
    const passcode = await readRecord(at, PASSCODE);
    const state = keyStateOf(passcode, isOwn);
    if (state === 'current') onGuessesLeft?.(guessesLeftAt(passcode));
    if (state !== 'nothing') return state;
  }
  return 'nothing';
}

export async function usesOwner(account: Account, ownerKey: Uint8Array): Promise<boolean> {
  const mayName = ({ registration, isLost }: Slot): boolean =>
    isLost || (registration !== undefined && namesOwnerKey(ownerKey)(registration));
  // Read the retiring fleets first. A concurrent move copies from them to the active fleet, so this order
  // cannot miss the key.
  const fleets = [...inAllFleets(account)].sort((a, b) => Number(a.isActive) - Number(b.isActive));
  for (const at of fleets) if ((await readSlots(at)).some(mayName)) return true;
  return false;
}

export async function lastRotation(account: Account): Promise<RotationState> {
  const { passcode, rotation } = await takeReading(account, {});
  return passcode?.isRecordLost ? fail('record-lost', RECORD_LOST) : rotation;
}

export async function residualAccess(account: Account, key: BackupKey): Promise<readonly AccountItem[]> {
  const slots: Slot[] = [];
  for (const at of inAllFleets(account)) slots.push(...(await readSlots(at)));
  const owning = slots.filter(controlsAccount);
  return itemsOf(
    owning.filter(({ registration }) => !isMadeWith(registration, key)),
    [],
  );
}
