/**
 * Shows the backup key for other tools, or keeps it on this device. Both happen only if the person asks
 * explicitly.
 */

import { bech32 } from '@scure/base';
import { fail, Secret } from '#protocol/base';
import {
  type BackupKey,
  decodeKey,
  encodeKey,
  HYBRID,
  identityOf,
  legacyIdentityOf,
  recipientOf,
  recipientsOf,
  x25519IdentityOf,
} from '../../format/key.ts';
import { isTolerable } from '../fleet/candidate-fleets.ts';
import { withSession } from '../fleet/connect.ts';
import type { DeviceHome } from '../home.ts';
import { recoverAllKeys } from '../rotation/current-key.ts';
import { CONFIRMED, type Log } from '../ui.ts';
import { adoptKey, isEarlierKey } from './adopt-key.ts';
import { formatKey64, parseKey64 } from './key64.ts';
import { earlierKeysIn } from './local-keys.ts';
import { recoverKey, type Unlock } from './recovery.ts';

export interface ExportedKey {
  /** "AGE-SECRET-KEY-PQ-1...", for `age -i` from version 1.3 on. */
  readonly identity: Secret<string>;
  /**
   * For `age -i` of any version: the identities that open backups for X25519 alone. Neither is the backup
   * key.
   */
  readonly x25519: readonly Secret<string>[];
  /** The same key as 64 digits. */
  readonly digits: Secret<string>;
  readonly recipient: string;
}

/**
 * Returns the backup key in the forms that other tools accept.
 * @throws errors of recovering, unless this device keeps a key
 */
export async function exportKey(home: DeviceHome, unlock: Unlock, log: Log): Promise<ExportedKey> {
  const recovering = withSession(home, log, async ({ vault }) => (await recoverKey(vault, unlock, log)).key);
  const key = await recovering.catch(async (error) => {
    const localKey = await unlock.localKey?.();
    if (localKey === undefined || !isTolerable(error)) throw error;
    log(
      `warning: this device keeps this key, and it is not known whether the fleet still does: ${error.message}`,
    );
    return localKey;
  });
  return formatsOf(key);
}

/**
 * Returns all backup keys of the account, in the forms that other tools accept.
 * @returns the current key, the earlier ones in the fleet, and those that only this device keeps
 */
export async function exportAllKeys(
  home: DeviceHome,
  unlock: Unlock,
  log: Log,
): Promise<readonly ExportedKey[]> {
  const keys = [...(await recoverAllKeys(home, unlock, log)), ...earlierKeysIn(await home.load())];
  return Promise.all([...new Set(keys.map(encodeKey))].map(decodeKey).map(formatsOf));
}

async function formatsOf(key: BackupKey): Promise<ExportedKey> {
  return {
    identity: identityOf(key),
    x25519: [x25519IdentityOf(key), legacyIdentityOf(key)],
    digits: formatKey64(key),
    recipient: await recipientOf(key),
  };
}

/**
 * Keeps the backup key on this device, so that it can move to a newer fleet by itself. Whoever gets this
 * device's files can then open all backups. With a login they can also test passcodes without limit.
 * @throws errors of recovering; `not-allowed` if this device uses another key for its backups
 */
export function storeKeyLocally(home: DeviceHome, unlock: Unlock, log: Log): Promise<void> {
  return withSession(home, log, async (session) => {
    const { vault, profile } = session;
    const found = await recoverKey(vault, unlock, log);
    const { key } = found;
    if (await isEarlierKey(session, found)) {
      log('warning: this is an earlier backup key. It is kept only to open the backups of its time');
      const earlierKeys = [...new Set([...(profile.earlierKeys ?? []), encodeKey(key)])];
      return home.save({ ...profile, earlierKeys });
    }
    if (profile.backup !== undefined && !(await recipientsOf(key)).has(profile.backup.recipient))
      fail('not-allowed', 'this device backs up under another key: first run holdfast key --adopt');
    await home.save({ ...(await adoptKey(session, found)), key: encodeKey(key) });
  });
}

/**
 * Deletes the backup keys and tools keys that this device keeps.
 * @param confirm called if this device keeps a key
 * @returns whether there was one
 */
export async function forgetKey(home: DeviceHome, confirm = CONFIRMED): Promise<boolean> {
  const { key, tools, earlierKeys, earlierTools } = await home.load();
  if (earlierKeys ?? earlierTools)
    await confirm(
      'This device keeps earlier backup keys, which your passcode may not open. What was backed up with them may be lost for good.',
    );
  else if (key ?? tools)
    await confirm(
      'This removes the backup key from this device. If your passcode is forgotten or locked, and you have no other recovery method, your backups are lost.',
    );
  else return false;
  const { key: _, tools: _tools, earlierKeys: _keys, earlierTools: _earlier, ...rest } = await home.load();
  await home.save(rest);
  return true;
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
