/**
 * Shows the backup key for other tools, or keeps it on this device. Both happen only if the person asks
 * explicitly.
 */

import { bech32 } from '@scure/base';
import { fail, Secret, toHex } from '#protocol/base';
import { type BackupKey, HYBRID, recipientOf } from '../../format/key.ts';
import type { ConfirmLoss } from '../ui.ts';
import { warnOfAlerts } from './alerts.ts';
import { parseKey64 } from './key64.ts';
import { keyOfDigits, keyOfOwner, keysAtHand, ownerNameOf, usedKey } from './recipient.ts';
import { expectDone, isTolerable } from './results.ts';
import type { Session } from './session.ts';
import { type Unlock, unlock, unlockWithKey } from './unlock.ts';

/** Returns the key with which this device backs up, if it keeps that. It sends no request. */
export async function keptKey({ account }: Session): Promise<BackupKey | undefined> {
  const used = await usedKey(account);
  return used?.isSaved ? keyOfOwner(account, used.owner) : undefined;
}

/**
 * Returns the backup key, to print it.
 * @throws errors of unlocking, unless this device keeps a key
 */
export async function exportKey(session: Session, how: Unlock): Promise<BackupKey> {
  try {
    return await (await unlock(session, how)).key;
  } catch (error) {
    const kept = how.mayUseKept && (await keptKey(session));
    if (!kept) return (await keptAfterDeletion(session, how, error))[0];
    if (!isTolerable(error)) throw error;
    await warnOfAlerts(session, ['key-replaced']);
    session.log(
      `warning: this device keeps this key, and it is not known whether the fleet still does: ${error.message}`,
    );
    return kept;
  }
}

/**
 * Returns the keys that this device keeps, if no fleet is known to have one. They may be the only copies.
 * @throws the error of the unlock otherwise
 */
async function keptAfterDeletion(
  { account, log }: Session,
  how: Unlock,
  error: unknown,
): Promise<readonly [BackupKey, ...BackupKey[]]> {
  const mayBeEmpty = (await account.lastReading())?.isEmpty !== false;
  const [first, ...others] = how.mayUseKept && mayBeEmpty ? await keysAtHand(account) : [];
  if (first === undefined || !isTolerable(error)) throw error;
  log(`warning: this is only what this device keeps: ${error.message}`);
  return [first, ...others];
}

/** Returns the key that the person opens, then those before it in the fleet, and then those that only this device keeps. */
export async function unlockAllKeys(session: Session, how: Unlock): Promise<readonly BackupKey[]> {
  const { key } = await unlock(session, how);
  return distinct([key, ...(await earlierKeysOf(session, key)), ...(await keysAtHand(session.account))]);
}

export const distinct = (keys: readonly Secret<Uint8Array>[]): readonly Secret<Uint8Array>[] => [
  ...new Map(keys.map((key) => [toHex(key.reveal()), key])).values(),
];

/** Returns the keys before this one, the newest first. There are none if the fleet keeps no history for this key. */
export async function earlierKeysOf({ account }: Session, key: BackupKey): Promise<readonly BackupKey[]> {
  if ((await account.lastReading())?.rotation === 'none') return [];
  try {
    return (await (await account.vault()).earlierKeys(key.reveal())).map(keyOfDigits);
  } catch (error) {
    if (isTolerable(error) && error.code === 'not-allowed') return [];
    throw error;
  }
}

export const exportAllKeys = (session: Session, how: Unlock): Promise<readonly BackupKey[]> =>
  unlockAllKeys(session, how).catch((error: unknown) => keptAfterDeletion(session, how, error));

/**
 * Lets this device back up under the account's current key, and accepts the account as a restored fleet has it.
 * @returns the key's recipient
 */
export async function adoptKey(session: Session, how: Unlock): Promise<string> {
  const { account } = session;
  const { key, isCurrent } = await unlock(session, how);
  if (!isCurrent && ownerNameOf(key) !== account.state.owner)
    fail('not-allowed', 'this opens an earlier backup key: use the passcode');
  for (const alert of account.state.alerts)
    if (alert.kind === 'fleet-restored' && alert.conflicts.length > 0)
      expectDone(await account.dismiss(alert.id));
  if (!isCurrent) await unlockWithKey(session, key, 'the account has changed meanwhile');
  return recipientOf(key);
}

/**
 * Keeps the backup keys on this device from now on. Whoever gets its files can then open all backups. With a login
 * they can also test passcodes without limit.
 */
export async function keepKey(session: Session, how: Unlock): Promise<void> {
  const { account, home, log } = session;
  const { isCurrent } = await unlock(session, how);
  if (!isCurrent)
    log('warning: this is an earlier backup key. It is kept only to open the backups of its time');
  await home.updateKept((kept) => ({ ...kept, keepsKey: kept.keepsKey || isCurrent }));
  await account.importKeys((await account.keysForRestore()).map((key) => ({ key, status: 'earlier' })));
}

/**
 * Deletes the backup keys and tools keys that this device keeps.
 * @param confirm called if there is one
 * @returns whether there was one
 */
export async function forgetKey({ account, home }: Session, confirm: ConfirmLoss): Promise<boolean> {
  const { tools = [] } = (await home.kept()) ?? {};
  const used = await usedKey(account);
  const owners = [...(await account.ownerKeys()).filter(({ isSaved }) => isSaved), ...tools].map(
    ({ owner }) => owner,
  );
  if (owners.some((owner) => owner !== used?.owner || used.status === 'replaced'))
    await confirm(
      'This device keeps earlier backup keys, which your passcode may not open. What was backed up with them may be lost for good.',
    );
  else if (owners.length > 0)
    await confirm(
      'This removes the backup key from this device. If your passcode is forgotten or locked, and you have no other recovery method, your backups are lost.',
    );
  expectDone(await account.forgetKeys({ accept: ['keys-on-device'] }));
  await home.remove('kept.json');
  return owners.length > 0;
}

/** Reads a backup key that a person typed: an age identity, or 64 digits. @throws `malformed` */
export function readBackupKey(typed: string): BackupKey {
  const text = typed.trim().toUpperCase();
  if (!text.startsWith('AGE-SECRET-KEY-')) return parseKey64(typed);
  // Prevents a mistake: an identity that opens only some backups must not become the account's backup key.
  if (!text.startsWith(HYBRID))
    return fail(
      'malformed',
      `this opens some backups, and is not the backup key: give ${HYBRID}1... or 64 digits`,
    );
  try {
    return new Secret(bech32.decodeToBytes(text).bytes);
  } catch (error) {
    return fail('malformed', 'the age identity is mistyped', {}, error);
  }
}
