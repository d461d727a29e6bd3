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
import { fail, Secret, toHex, utf8 } from '#protocol/base';
import { derivedKey } from '../../format/hashes.ts';
import { type BackupKey, decodeKey, encodeKey } from '../../format/key.ts';
import { distinct, unlockAllKeys } from '../account/key.ts';
import { oldOwnerIn } from '../account/migrate.ts';
import { keysAtHand, ownerNameOf, usedKey } from '../account/recipient.ts';
import { isTolerable } from '../account/results.ts';
import type { Session } from '../account/session.ts';
import { type Unlock, unlock } from '../account/unlock.ts';
import { checkKey } from './key-check.ts';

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
export async function toolsKey(session: Session, how: Unlock, keep: boolean): Promise<ToolsKey> {
  const { home, log } = session;
  const { own, earlier, isSuperseded } = await keptToolsKeys(session);
  if (earlier.length > 0) log('if this is a repository from before your new backup key, pass --earlier 1');
  if (own !== undefined) return isSuperseded ? fail('superseded', SUPERSEDED) : own;
  const { key, isCurrent } = await unlock(session, how);
  const tools = toolsKeyOf(key);
  if (!isCurrent)
    log(
      'warning: these passwords are from an earlier backup key, and are not kept. Make no new backups with them',
    );
  else if ((await usedKey(session.account))?.isExposed) log(`warning: ${REPORTED}`);
  if (isCurrent && keep) {
    const added = { owner: ownerNameOf(key), key: encodeKey(tools) };
    await home.updateKept((kept) => ({
      ...kept,
      tools: [added, ...(kept.tools ?? []).filter((known) => known.key !== added.key)],
    }));
  }
  return tools;
}

const REPORTED = 'you have reported this key as lost, so make no new backups with it. Run: holdfast rotate';
const SUPERSEDED =
  'these passwords are derived from a backup key that was replaced, deleted or reported as lost. Take the new key over (holdfast key --adopt), or finish holdfast rotate. Then give this repository its new password: see "Use restic, borg and others" in docs/use/other-tools.md. Until then, pass --earlier 1';

/**
 * Returns the tools key of an earlier backup key. Those that this device keeps count first, and need no
 * question, unless the person names a recovery method.
 * @param back 1 for the last one
 * @throws `not-found`
 */
export async function earlierToolsKey(session: Session, how: Unlock, back: number): Promise<ToolsKey> {
  if (!Number.isInteger(back) || back < 1) fail('not-found', 'earlier keys are counted from 1');
  const { own, earlier, isSuperseded } = await keptToolsKeys(session);
  const kept = [...(own && isSuperseded ? [own] : []), ...earlier];
  const found = kept[back - 1];
  if (how.mayUseKept && found !== undefined) return found;
  const [, ...before] = await unlockAllKeys(session, how).catch((error: unknown) => {
    if (found === undefined || !isTolerable(error)) throw error;
    session.log(`warning: counting only the keys that this device keeps: ${error.message}`);
    return [];
  });
  const stored = before.map(toolsKeyOf);
  const all = distinct(how.mayUseKept ? [...kept, ...stored] : [...stored, ...kept]);
  return all[back - 1] ?? fail('not-found', 'there is no such earlier key', { kept: all.length });
}

interface KeptToolsKeys {
  /** The tools key of the backup key that this device uses. */
  readonly own: ToolsKey | undefined;
  /** Those of earlier backup keys, the newest first. */
  readonly earlier: readonly ToolsKey[];
  /** Whether the own key was replaced, deleted or reported as lost. */
  readonly isSuperseded: boolean;
}

/** Lists the tools keys that this device keeps. If it keeps any, it asks the fleet whether they are current. */
async function keptToolsKeys(session: Session): Promise<KeptToolsKeys> {
  const { account, home, profile } = session;
  const all = [
    ...((await home.kept())?.tools ?? []).map(({ owner, key }) => ({ owner, key: decodeKey(key) })),
    ...(await keysAtHand(account)).map((key) => ({ owner: ownerNameOf(key), key: toolsKeyOf(key) })),
  ];
  const { refusal } = all.length > 0 ? await checkKey(session) : {};
  const isSuperseded = refusal !== undefined && ['superseded', 'not-found'].includes(refusal.code);
  const used = (await usedKey(account))?.owner ?? (profile.backup && oldOwnerIn(profile));
  const earlier = distinct(all.filter(({ owner }) => owner !== used).map(({ key }) => key));
  return { own: all.find(({ owner }) => owner === used)?.key, earlier, isSuperseded };
}
