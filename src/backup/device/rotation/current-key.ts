/** Brings the account's current and earlier keys to a device. */
import type { VaultPolicy } from '#client';
import { fail } from '#protocol/base';
import { type BackupKey, encodeKey } from '../../format/key.ts';
import { adoptKey, isReplacedKey } from '../account/adopt-key.ts';
import { recoverKey, type Unlock } from '../account/recovery.ts';
import { rememberRecordKeys } from '../backups/list.ts';
import { type DeviceSession, withSession } from '../fleet/connect.ts';
import type { DeviceHome } from '../home.ts';
import type { Profile } from '../state.ts';
import { deduplicate, type Log } from '../ui.ts';
import { earlierKeysOf } from './state.ts';

/** Runs work in the fleet that has the passcode. A rotation may have left the one that this device knows. */
export function withAccount<T>(
  home: DeviceHome,
  log: Log,
  work: (session: DeviceSession) => Promise<T>,
  policy?: VaultPolicy,
): Promise<T> {
  const logOnce = deduplicate(log);
  const hereOrEarlier = async (active: DeviceSession): Promise<T> =>
    active.otherFleets.length === 0 || (await active.vault.status()).kind !== 'nothing'
      ? work(active)
      : withSession(home, logOnce, work, undefined, policy);
  return withSession(home, logOnce, hereOrEarlier, 'active', policy);
}

/**
 * Recovers the account's current and earlier backup keys.
 * @returns the key that the person opens, and then those before it @throws errors of recovering
 */
export function recoverAllKeys(home: DeviceHome, unlock: Unlock, log: Log): Promise<readonly BackupKey[]> {
  return withAccount(home, log, async ({ vault }) => {
    const { key } = await recoverKey(vault, unlock, log);
    return [key, ...(await earlierKeysOf(vault, key))];
  });
}

/** Lets this device back up under the account's current key. @returns its recipient */
export function adoptCurrentKey(home: DeviceHome, unlock: Unlock, log: Log): Promise<string> {
  return withAccount(home, log, async (session) => {
    const found = await recoverKey(session.vault, unlock, log);
    if (await isReplacedKey(session, found))
      fail('not-allowed', 'this opens an earlier backup key: use the passcode');
    await saveCurrentKey(home, session, await adoptKey(session, found), found.key);
    await session.vault.account.dismissConflicts();
    return found.recipient;
  });
}

/** A device that kept its key goes on keeping all. @param adopted the profile with this key in use */
export async function saveCurrentKey(
  home: DeviceHome,
  { vault, profile }: DeviceSession,
  adopted: Profile,
  key: BackupKey,
): Promise<void> {
  const earlier = await earlierKeysOf(vault, key);
  const earlierKeys = [...new Set([...earlier.map(encodeKey), ...(adopted.earlierKeys ?? [])])];
  const kept = { key: encodeKey(key), ...(earlierKeys.length > 0 && { earlierKeys }) };
  rememberRecordKeys(home, profile.user, earlier);
  await home.save(profile.key === undefined ? adopted : { ...adopted, ...kept });
}
