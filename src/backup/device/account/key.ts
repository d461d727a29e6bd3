/**
 * Shows the backup key for other tools, or keeps it on this device. Both happen only if the person asks
 * explicitly.
 */

import { fail, type Secret, toHex } from '#protocol/base';
import { type BackupKey, recipientOf } from '../../format/key.ts';
import type { ConfirmLoss } from '../ui.ts';
import { warnOfAlerts } from './alerts.ts';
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
 * Returns the backup key, for a program.
 * @throws errors of unlocking, unless this device keeps a key
 */
export async function exportKey(session: Session, how: Unlock): Promise<BackupKey> {
  try {
    return await (await unlock(session, how)).key;
  } catch (error) {
    return (await keptWithoutFleet(session, how, error))[0];
  }
}

/**
 * Returns the keys that this device keeps, the one in use first, after the fleet has failed to give a key. If the
 * account is deleted, they may be the only copies.
 * @throws that failure if the person has named a recovery method, or the fleet may have a key that is not kept here
 */
async function keptWithoutFleet(
  session: Session,
  how: Unlock,
  error: unknown,
): Promise<readonly [BackupKey, ...BackupKey[]]> {
  const { account, log } = session;
  if (!how.mayUseKept || !isTolerable(error)) throw error;
  const used = await keptKey(session);
  const [first, ...others] = distinct([...(used ? [used] : []), ...(await keysAtHand(account))]);
  const mayBeEmpty = (await account.lastReading())?.isEmpty !== false;
  if (first === undefined || (used === undefined && !mayBeEmpty)) throw error;
  await warnOfAlerts(session, ['key-replaced']);
  log(
    `warning: this is only what this device keeps, and it is not known whether the fleet still does: ${error.message}`,
  );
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
export async function earlierKeysOf(
  { account, log }: Session,
  key: BackupKey,
): Promise<readonly BackupKey[]> {
  const { rotation, passcode } = (await account.lastReading()) ?? {};
  // Only the passcode's record says whether there was a rotation.
  if (rotation === 'none' && passcode !== undefined && !passcode.isRecordLost) return [];
  try {
    return (await (await account.vault()).earlierKeys(key.reveal())).map(keyOfDigits);
  } catch (error) {
    if (!isTolerable(error) || !['not-allowed', 'record-lost'].includes(error.code)) throw error;
    if (error.code === 'record-lost')
      log('warning: the fleet has lost a record of your account, so earlier keys may be missing');
    return [];
  }
}

/** Returns the keys for a printed sheet: the current one, and all that rotations have replaced. */
export async function exportAllKeys(session: Session, how: Unlock): Promise<readonly BackupKey[]> {
  const keys = await unlockAllKeys(session, how).catch((error) => keptWithoutFleet(session, how, error));
  const { owner } = session.account.state;
  if (owner !== undefined && !keys.some((key) => ownerNameOf(key) === owner))
    session.log('warning: your account has a newer key, so these keys do not open its latest backups');
  return keys;
}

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
  // Only the backup key gets the cancel key. Without a fleet, the owner key stays until the next unlock.
  if (owners.length > 0) await account.refresh();
  expectDone(await account.forgetKeys({ accept: ['keys-on-device'] }));
  await home.remove('kept.json');
  return owners.length > 0;
}
