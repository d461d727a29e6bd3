/**
 * Moves the backup key out of a fleet of release 0.1 (fleet.ts). Its
 * registrations name no owner key and keep nothing for the holder of the backup key, so each recovery method
 * must be typed.
 */

import { ownerOf, PASSCODE, RECOVERY_CODE, type RecoveryMethodId } from '#client';
import type { PublishedProfile } from '#platform/deployment';
import type { NewSecretPrompt } from '#platform/prompts';
import { fail, HoldfastError } from '#protocol/base';
import { recipientsOf } from '../../format/key.ts';
import { depositAt, opensKeyOf } from '../account/account.ts';
import { explainChange } from '../account/change-errors.ts';
import { withBackupKey } from '../account/local-keys.ts';
import { askNewPasscode } from '../account/passcode.ts';
import { askEachOnce, type Prompts, promptFor, type RecoveredKey, recoverKey } from '../account/recovery.ts';
import { type DeviceSession, withSession } from '../fleet/connect.ts';
import { withWeb } from '../fleet/http.ts';
import { readFleetKeys } from '../fleet/keys.ts';
import type { DeviceHome } from '../home.ts';
import { type Move, type MoveConsent, moveKey } from '../move/move.ts';
import { deduplicate, type Log } from '../ui.ts';
import { type CopiedMethod, copyTo, finishMove, moveOf } from './copy.ts';
import { HOW_TO_MOVE, isInV1Fleet } from './fleet.ts';

const LOCKED =
  'all guesses are used up: the old fleet has locked this passcode for good. Move with your recovery code (holdfast move --only-recovery-code), or give the new fleet the key itself (holdfast passcode set --with-key). Only without both, begin with a new key, which opens no backup made so far: holdfast passcode set --new-key';

export interface MovePrompts extends Prompts {
  /** An account begins with a passcode, so whoever has only the recovery code chooses one. */
  readonly newPasscode: NewSecretPrompt;
}

/**
 * Moves the key from the fleet that this device was set up for before, and then as `moveKey`.
 * @param from the profile of the old fleet, if this device does not have it
 * @throws as `moveKey`
 */
export async function moveFromAll(
  home: DeviceHome,
  from: PublishedProfile | undefined,
  ask: MovePrompts,
  rawLog: Log,
  consent: MoveConsent = {},
): Promise<readonly Move[]> {
  const log = deduplicate(rawLog);
  const prompts = { ...ask, ...askEachOnce(ask) };
  const moves =
    from === undefined ? await leavePrevious(home, prompts, log) : await leaveAll(home, from, prompts, log);
  return [...moves, ...(await moveKey(home, prompts, log, consent))];
}

async function leaveAll(
  home: DeviceHome,
  from: PublishedProfile,
  prompts: MovePrompts,
  log: Log,
): Promise<readonly Move[]> {
  const { user } = await home.load();
  const { entry } = await withWeb(from.caFile, (fetch) =>
    readFleetKeys(home, { ...from, user }, 'active', fetch, log),
  );
  const current = await withSession(home, log, async (target) => target.entry.fleets, 'active');
  const moves: Move[] = [];
  for (const { fleet } of entry.fleets.filter(({ state }) => state !== 'retired')) {
    if (current.some((listed) => listed.fleet.id === fleet.id))
      fail('not-allowed', `--from names a fleet that this device is set up for. To leave it, ${HOW_TO_MOVE}`);
    await home.save({ ...(await home.load()), previous: { fleet: fleet.id, profile: from } });
    moves.push(...(await leavePrevious(home, prompts, log)));
  }
  return moves;
}

async function leavePrevious(home: DeviceHome, prompts: MovePrompts, log: Log): Promise<readonly Move[]> {
  const before = await home.load();
  const { previous } = before;
  if (previous === undefined) {
    if (!isInV1Fleet(before)) return [];
    return fail(
      'not-allowed',
      `your backup key is in a fleet of an older release. To leave it, ${HOW_TO_MOVE} --from OLD_PROFILE`,
    );
  }
  const leave = async (target: DeviceSession): Promise<readonly Move[]> => {
    await target.account.requireWritable();
    let hasAnswered = false;
    const fromOld = async (source: DeviceSession) => {
      const held = await source.vault.client.activeMethods();
      hasAnswered = true;
      return moveMethods(home, source, target, held, prompts, log);
    };
    const moves = await withSession(home, log, fromOld, previous.fleet).catch(async (error: unknown) => {
      // A device may come long after another one has moved the key, when the old fleet is gone.
      if (
        hasAnswered ||
        !(error instanceof HoldfastError) ||
        (await target.vault.account.registration(PASSCODE)) === undefined
      )
        throw error;
      log(`warning: the old fleet does not answer, so nothing was deleted there: ${error.message}`);
      return [];
    });
    const followed = moves.length === 0 ? await adoptMovedKey(home, target, prompts, log) : [];
    if (hasAnswered && moves.every(({ done }) => done)) {
      const { previous: _, confirmed: __, ...rest } = await home.load();
      await home.save(rest);
    }
    return [
      ...moves,
      ...followed.map(({ kind }) => ({
        method: kind,
        from: previous.fleet,
        to: target.fleet.fleet.id,
        done: true,
      })),
    ];
  };
  return withSession(home, log, leave, 'active');
}

/**
 * Moves the recovery methods from the old fleet to the new one.
 * @param held the passcode first
 */
async function moveMethods(
  home: DeviceHome,
  source: DeviceSession,
  target: DeviceSession,
  held: readonly { method: RecoveryMethodId }[],
  prompts: MovePrompts,
  log: Log,
) {
  const moves: Move[] = [];
  const moved: CopiedMethod[] = [];
  for (const { method } of held) {
    if (method === PASSCODE && (await source.vault.client.status(method)).locked) {
      if (prompts.recoveryCode || (await target.vault.account.registration(method))) continue;
      fail('locked', LOCKED);
    }
    const ask = promptFor(method, prompts);
    const found = ask && (await recoverKey(source.vault, { method, ask }, log));
    const isOwn =
      found === undefined ||
      method === PASSCODE ||
      (await hasPasscodeFor(target, found, prompts.newPasscode, log));
    if (ask && found && isOwn)
      moved.push({ method, found: await copyTo(target.vault, method, found, ask, log) });
    moves.push({ ...moveOf(method, source, target, found !== undefined && isOwn, isOwn), older: true });
  }
  await finishMove(home, source, target, moved, log);
  return moves;
}

/**
 * Deposits the key under a new passcode if the new fleet has none.
 * @returns false if its passcode opens another key
 */
async function hasPasscodeFor(
  { vault, profile }: DeviceSession,
  { key }: RecoveredKey,
  askNew: NewSecretPrompt,
  log: Log,
): Promise<boolean> {
  const passcode = await vault.account.registration(PASSCODE);
  if (passcode !== undefined) return opensKeyOf(passcode, ownerOf(key).publicKey);
  log('the new fleet needs a passcode for your backup key');
  await vault.store(await askNewPasscode(askNew, profile.user), key.reveal()).catch(explainChange);
  return true;
}

/**
 * Lets this device follow a key that another device has moved.
 * @returns the recovery method that proved it, if there was need
 */
async function adoptMovedKey(
  home: DeviceHome,
  target: DeviceSession,
  prompts: Prompts,
  log: Log,
): Promise<readonly RecoveryMethodId[]> {
  const profile = await home.load();
  const method = prompts.passcode ? PASSCODE : RECOVERY_CODE;
  const ask = promptFor(method, prompts);
  if (!isInV1Fleet(profile) || ask === undefined) return [];
  if ((await target.vault.account.registration(method)) === undefined)
    fail('not-found', 'neither the old nor the new fleet keeps a backup key for you');
  const { key, recipient } = await recoverKey(target.vault, { method, ask }, log);
  if (!(await recipientsOf(key)).has(profile.backup?.recipient ?? ''))
    log(
      'warning: the new fleet keeps another backup key, which does not open the backups that this device made so far',
    );
  await home.save(await withBackupKey(profile, key, depositAt(target, recipient)));
  return [method];
}
