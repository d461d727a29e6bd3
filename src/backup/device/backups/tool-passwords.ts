/**
 * Passwords for other backup programs, such as restic and borg. They are derived from the backup key, so the
 * same passcode opens their repositories too:
 *
 *   tools key = HKDF-SHA256(ikm = backup key, info = "holdfast/v1/tools", 32 bytes)
 *   password  = hex(HKDF-SHA256(ikm = tools key, salt = repository, info = "holdfast/v1/tool/" | tool, 16))
 *
 * A device may keep the tools key, to run such programs on a schedule. It opens no backup of Holdfast itself.
 * When the account gets a new backup key, repositories still have the passwords of the earlier one until the
 * person changes them.
 */

import { hkdfSync } from 'node:crypto';
import { fail, fromBase64url, Secret, toBase64url, toHex, utf8 } from '#protocol/base';
import { derivedKey } from '../../format/hashes.ts';
import { type BackupKey, decodeKey, encodeKey } from '../../format/key.ts';
import { adoptKey, isEarlierKey } from '../account/adopt-key.ts';
import { earlierKeysIn, localKey } from '../account/local-keys.ts';
import { recoverKey, type Unlock } from '../account/recovery.ts';
import { isTolerable } from '../fleet/candidate-fleets.ts';
import { withSession } from '../fleet/connect.ts';
import type { DeviceHome } from '../home.ts';
import { recoverAllKeys } from '../rotation/current-key.ts';
import type { Profile } from '../state.ts';
import { deduplicate, type Log } from '../ui.ts';
import { checkKeyStatus } from './key-check.ts';

export type ToolsKey = Secret<Uint8Array>;

const toolsKeyOf = (key: BackupKey): ToolsKey => derivedKey(key, 'holdfast/v1/tools');

/**
 * Derives the password of another backup program.
 * @param tool its name, such as "restic"
 * @param repository the person's name for one of several; empty for the only one
 */
export function passwordOf(key: ToolsKey, tool: string, repository: string): Secret<string> {
  return new Secret(
    toHex(new Uint8Array(hkdfSync('sha256', key.reveal(), utf8(repository), `holdfast/v1/tool/${tool}`, 16))),
  );
}

/**
 * Returns the tools key that this device keeps, or recovers it.
 * @param keep whether to keep it here from now on
 * @throws `superseded` if the passcode would give other passwords on a new device; errors of recovering
 */
export async function toolsKey(home: DeviceHome, unlock: Unlock, log: Log, keep: boolean): Promise<ToolsKey> {
  const profile = await home.load();
  if (earlierToolsKeys(profile).length > 0)
    log('if this is a repository from before your new backup key, pass --earlier 1');
  if (localToolsKey(profile) !== undefined) {
    if ((await checkKeyStatus(home, deduplicate(log))) !== 'own') return fail('superseded', SUPERSEDED);
    // Load the profile again, because `checkKeyStatus` may have finished an earlier change.
    const local = localToolsKey(await home.load());
    if (local !== undefined) return local;
  }
  return withSession(home, log, async (session) => {
    const found = await recoverKey(session.vault, unlock, log);
    const tools = toolsKeyOf(found.key);
    if (await isEarlierKey(session, found)) {
      log(
        'warning: these passwords are from an earlier backup key, and are not kept. Make no new backups with them',
      );
      return tools;
    }
    // With the owner key, this device notices when the account gets another backup key.
    if (keep) await home.save({ ...(await adoptKey(session, found)), tools: toBase64url(tools.reveal()) });
    return tools;
  });
}

const SUPERSEDED =
  'these passwords are derived from a backup key that was replaced or deleted. Take the new key over (holdfast key --adopt). Then give this repository its new password: see "Use restic, borg and others" in docs/use/other-tools.md. Until then, pass --earlier 1';

/**
 * Returns the tools key of an earlier backup key. Those that this device keeps count first, and need no
 * question, unless the person names a recovery method.
 * @param back 1 for the last one
 * @throws `not-found`
 */
export async function earlierToolsKey(
  home: DeviceHome,
  unlock: Unlock,
  log: Log,
  back: number,
): Promise<ToolsKey> {
  if (!Number.isInteger(back) || back < 1) fail('not-found', 'earlier keys are counted from 1');
  const profile = await home.load();
  const local = localToolsKey(profile);
  const isEarlier = local !== undefined && (await checkKeyStatus(home, deduplicate(log))) !== 'own';
  const kept = [...(isEarlier ? [local] : []), ...earlierToolsKeys(profile)];
  const prefersKept = unlock.localKey !== undefined;
  const found = kept[back - 1];
  if (prefersKept && found !== undefined) return found;
  const [, ...earlier] = await recoverAllKeys(home, unlock, log).catch((error: unknown) => {
    if (found === undefined || !isTolerable(error)) throw error;
    log(`warning: counting only the keys that this device keeps: ${error.message}`);
    return [];
  });
  const stored = earlier.map(toolsKeyOf);
  const all = distinct(prefersKept ? [...kept, ...stored] : [...stored, ...kept]);
  return all[back - 1] ?? fail('not-found', 'there is no such earlier key', { kept: all.length });
}

const distinct = (keys: readonly ToolsKey[]): readonly ToolsKey[] =>
  [...new Set(keys.map(encodeKey))].map(decodeKey);

/** Returns the tools keys of earlier backup keys, the newest first. */
function earlierToolsKeys(profile: Profile): readonly ToolsKey[] {
  return distinct([
    ...(profile.earlierTools ?? []).map(decodeKey),
    ...earlierKeysIn(profile).map(toolsKeyOf),
  ]);
}

function localToolsKey(profile: Profile): ToolsKey | undefined {
  const key = localKey(profile);
  if (key !== undefined) return toolsKeyOf(key);
  return profile.tools === undefined ? undefined : new Secret(fromBase64url(profile.tools));
}
