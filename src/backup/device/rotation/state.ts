/** Reads the state of an account's rotations from the fleets. The web client runs this file too. */
import type { AccountItem, Vault } from '#client';
import { HoldfastError, type Id, idToBytes, Secret } from '#protocol/base';
import type { BackupKey } from '../../format/key.ts';
import { isTolerable } from '../fleet/candidate-fleets.ts';

/**
 * Converts a key from hexadecimal digits.
 * @param digits a key as `Vault` returns it
 */
export const keyOfDigits = (digits: string): BackupKey => new Secret(idToBytes(digits as Id));

/**
 * Returns the backup keys that came before this one.
 * @returns the newest first; none if the fleet keeps no history for this key
 */
export async function earlierKeysOf(vault: Vault, key: BackupKey): Promise<readonly BackupKey[]> {
  try {
    return (await vault.earlierKeys(key.reveal())).map(keyOfDigits);
  } catch (error) {
    if (error instanceof HoldfastError && error.code === 'not-allowed') return [];
    throw error;
  }
}

/**
 * Finds an earlier key that a rotation has not fully revoked.
 * @returns the key before this one, if it may still have power: a fleet has its slots, or does not answer
 */
export async function unrevokedKey(vault: Vault, key: BackupKey): Promise<BackupKey | undefined> {
  const last = await vault.account.lastRotation();
  if (last === 'none') return undefined;
  try {
    if (last === 'rotated' && (await vault.residualAccess(key.reveal())).length === 0) return undefined;
  } catch (error) {
    if (!isTolerable(error)) throw error;
  }
  return (await earlierKeysOf(vault, key))[0];
}

/**
 * Reads the unopened items from an error.
 * @returns what `Vault.rotate` would have to delete unopened, if that is why it threw
 */
export function unopenedIn(error: unknown): readonly AccountItem['kind'][] {
  const kinds = error instanceof HoldfastError ? error.evidence['unopened'] : undefined;
  return kinds === undefined ? [] : (String(kinds).split(', ') as AccountItem['kind'][]);
}

/** Tells whether `Vault.rotate` threw because the account has no room for another earlier key. */
export const isKeyHistoryFull = (error: unknown): boolean =>
  error instanceof HoldfastError && error.code === 'too-large' && 'earlierKeys' in error.evidence;
