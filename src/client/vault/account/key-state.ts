/** Checks which backup keys control an account. `Vault` and `AccountManager` document these calls. */

import { equalBytes } from '#protocol/base';
import { guessesLeft } from '#protocol/client';
import { isFromRotation, KEY_HISTORY, PASSCODE, type Registration } from '#protocol/registration';
import type { CheckKeyOptions, KeyState, RotationState } from '../results.ts';
import { type Account, type BackupKey, inAllFleets } from './account.ts';
import { type AccountItem, itemsOf } from './items.ts';
import { readMethods } from './overview.ts';
import {
  controlsAccount,
  isMadeWith,
  isSettledWithoutHistory,
  readRecord,
  readSlot,
  readSlots,
  type Slot,
} from './slots.ts';

export const checkKey = (account: Account, key: BackupKey, options?: CheckKeyOptions): Promise<KeyState> =>
  stateOf(account, (passcode) => isMadeWith(passcode, key), options);

export const checkOwner = (account: Account, ownerKey: Uint8Array): Promise<KeyState> =>
  stateOf(account, ({ core }) => equalBytes(core.ownerKey, ownerKey));

/**
 * Compares the caller's key with the account's passcode. A passcode in an active fleet decides, because one
 * in a retiring fleet is older.
 */
async function stateOf(
  account: Account,
  isOwn: (passcode: Registration) => boolean,
  { onGuessesLeft }: CheckKeyOptions = {},
): Promise<KeyState> {
  for (const at of inAllFleets(await account.home())) {
    const { registration, reports, isLocked } = await readRecord(at, PASSCODE);
    if (registration === undefined) continue;
    if (!isOwn(registration)) return 'replaced';
    onGuessesLeft?.(isLocked ? 0 : guessesLeft(at.fleet, registration, reports, 0));
    return 'current';
  }
  return 'nothing';
}

export async function usesOwner(account: Account, ownerKey: Uint8Array): Promise<boolean> {
  const mayName = ({ registration, isLost }: Slot): boolean =>
    isLost || (registration !== undefined && equalBytes(registration.core.ownerKey, ownerKey));
  // Read the retiring fleets first. A concurrent move copies from them to the active fleet, so this order
  // cannot miss the key.
  const fleets = [...inAllFleets(account)].sort((a, b) => Number(a.isActive) - Number(b.isActive));
  for (const at of fleets) if ((await readSlots(at)).some(mayName)) return true;
  return false;
}

export async function lastRotation(account: Account): Promise<RotationState> {
  const passcode = await account.client.registration(PASSCODE);
  if (passcode === undefined || !isFromRotation(passcode)) return 'none';
  const history = await readSlot(account, KEY_HISTORY);
  const needsNone = history.version === 'unused' && isSettledWithoutHistory(await readSlots(account));
  const others = [...(needsNone ? [] : [history]), ...(await readMethods(account))].map(
    ({ registration }) => registration,
  );
  const isDone = others.every((other) => other && equalBytes(other.core.ownerKey, passcode.core.ownerKey));
  return isDone ? 'rotated' : 'interrupted';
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
