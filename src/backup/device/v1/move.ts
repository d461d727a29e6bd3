/**
 * Moves the backup key out of a fleet of release 0.1 (fleet.ts). Its
 * registrations name no owner key and keep nothing for the holder of the backup key, so each recovery method
 * must be typed.
 */

import type { RecoveryMethodId } from '#client';
import { clientOf, ownerOf, PASSCODE, RECOVERY_CODE } from '#client/internal';
import type { PublishedProfile } from '#platform/deployment';
import type { NewSecretPrompt } from '#platform/prompts';
import { equalBytes, fail, HoldfastError } from '#protocol/base';
import { type BackupKey, recipientsOf } from '../../format/key.ts';
import type { Move } from '../account/move.ts';
import { askNewPasscode } from '../account/passcode.ts';
import { explainChange } from '../account/results.ts';
import { requireWritable, type Session, withAccount } from '../account/session.ts';
import { type Unlock, unlock } from '../account/unlock.ts';
import { withWeb } from '../fleet/http.ts';
import { readFleetKeys } from '../fleet/keys.ts';
import type { DeviceHome } from '../home.ts';
import type { Log } from '../ui.ts';
import { copyTo, finishMove } from './copy.ts';
import { HOW_TO_MOVE, leaveV1Fleet } from './fleet.ts';
import { isInV1Fleet } from './profile.ts';

const LOCKED =
  'all guesses are used up: the old fleet has locked this passcode for good. Move with your recovery code (holdfast move --only-recovery-code), or give the new fleet the key itself (holdfast passcode set --with-key). Only without both, begin with a new key, which opens no backup made so far: holdfast passcode set --new-key';

export interface MovePrompts {
  /** The recovery methods that the person has. Each may be asked for several times. */
  readonly unlocks: readonly Unlock[];
  /** An account begins with a passcode, so whoever has only the recovery code chooses one. */
  readonly newPasscode: NewSecretPrompt;
}

/**
 * Moves the key from the fleet that this device was set up for before, if there is one.
 * @param from the profile of the old fleet, if this device does not have it
 */
export async function moveFromV1(
  home: DeviceHome,
  from: PublishedProfile | undefined,
  prompts: MovePrompts,
  log: Log,
): Promise<readonly Move[]> {
  const leave = () => withAccount(home, log, (target) => leavePrevious(target, prompts));
  if (from === undefined) return leave();
  const { user } = await home.load();
  const { entry } = await withWeb(from.caFile, (fetch) =>
    readFleetKeys(home, { ...from, user }, 'active', fetch, log),
  );
  const current = await withAccount(home, log, async ({ account }) => (await account.vault()).entry.fleets);
  const moves: Move[] = [];
  for (const { fleet } of entry.fleets.filter(({ state }) => state !== 'retired')) {
    if (current.some((listed) => listed.fleet.id === fleet.id))
      fail('not-allowed', `--from names a fleet that this device is set up for. To leave it, ${HOW_TO_MOVE}`);
    await home.save({ ...(await home.load()), previous: { fleet: fleet.id, profile: from } });
    moves.push(...(await leave()));
  }
  return moves;
}

type Step = Pick<Move, 'method' | 'done' | 'otherKey' | 'older'>;

async function leavePrevious(target: Session, prompts: MovePrompts): Promise<readonly Move[]> {
  const { home, profile, log } = target;
  const { previous } = profile;
  if (previous === undefined) {
    if (!isInV1Fleet(profile)) return [];
    return fail(
      'not-allowed',
      `your backup key is in a fleet of an older release. To leave it, ${HOW_TO_MOVE} --from OLD_PROFILE`,
    );
  }
  await requireWritable(target);
  const vault = await target.account.vault();
  const source = target.inFleet(previous.fleet);
  const held = await source.account
    .vault()
    .then((vault) => clientOf(vault).activeMethods())
    .catch(async (error: unknown) => {
      // A device may come long after another one has moved the key, when the old fleet is gone.
      if (!(error instanceof HoldfastError) || (await vault.account.registration(PASSCODE)) === undefined)
        throw error;
      log(`warning: the old fleet does not answer, so nothing was deleted there: ${error.message}`);
      return undefined;
    });
  const moved = await moveMethods(source, target, held ?? [], prompts);
  const steps = moved.length > 0 ? moved : await adoptMovedKey(target, prompts);
  if (held !== undefined && moved.every(({ done }) => done)) {
    const { previous: _, confirmed: __, ...rest } = await home.load();
    await home.save(rest);
  }
  return steps.map(({ method, ...rest }) => ({
    method,
    from: previous.fleet,
    to: vault.fleet.fleet.id,
    ...rest,
  }));
}

const unlockFor = ({ unlocks }: MovePrompts, method: RecoveryMethodId): Unlock | undefined =>
  unlocks.find((offered) => offered.method.kind === method.kind);

/**
 * Moves the recovery methods from the old fleet to the new one.
 * @param held the passcode first
 */
async function moveMethods(
  source: Session,
  target: Session,
  held: readonly { method: RecoveryMethodId }[],
  prompts: MovePrompts,
): Promise<readonly Step[]> {
  const steps: Step[] = [];
  const moved: RecoveryMethodId[] = [];
  for (const { method } of held) {
    if (method === PASSCODE && (await clientOf(await source.account.vault()).status(method)).locked) {
      if (
        unlockFor(prompts, RECOVERY_CODE) ||
        (await (await target.account.vault()).account.registration(method))
      )
        continue;
      fail('locked', LOCKED);
    }
    const how = unlockFor(prompts, method);
    const found = how && (await unlock(source, how));
    const isOwn =
      !found || method === PASSCODE || (await hasPasscodeFor(target, found.key, prompts.newPasscode));
    if (how && found && isOwn) {
      await copyTo(source, target, how, found);
      moved.push(method);
    }
    steps.push({
      method: method.kind,
      done: moved.includes(method),
      ...(!isOwn && { otherKey: true }),
      older: true,
    });
  }
  await finishMove(source, target, moved);
  return steps;
}

/**
 * Deposits the key under a new passcode if the new fleet has none.
 * @returns false if its passcode opens another key
 */
async function hasPasscodeFor(target: Session, key: BackupKey, askNew: NewSecretPrompt): Promise<boolean> {
  const vault = await target.account.vault();
  const passcode = await vault.account.registration(PASSCODE);
  if (passcode !== undefined) return equalBytes(passcode.core.ownerKey, ownerOf(key).publicKey);
  target.log('the new fleet needs a passcode for your backup key');
  await vault.store(await askNewPasscode(target, askNew), key.reveal()).catch(explainChange);
  return true;
}

/** Lets this device follow a key that another device has moved. */
async function adoptMovedKey(target: Session, { unlocks: [how] }: MovePrompts): Promise<readonly Step[]> {
  const { home, profile, log } = target;
  if (!isInV1Fleet(profile) || how === undefined) return [];
  if ((await (await target.account.vault()).account.registration(how.method)) === undefined)
    fail('not-found', 'neither the old nor the new fleet keeps a backup key for you');
  const { key } = await unlock(target, how);
  if (!(await recipientsOf(key)).has(profile.backup?.recipient ?? ''))
    log(
      'warning: the new fleet keeps another backup key, which does not open the backups that this device made so far',
    );
  await leaveV1Fleet(home);
  return [{ method: how.method.kind, done: true }];
}
