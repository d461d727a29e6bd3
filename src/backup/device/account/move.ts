/**
 * Gets the backup key from the person, and lets `BackupAccount.move` take the account to a newer fleet. If a move is
 * interrupted, run it again. Meanwhile both fleets may hold the key under the same passcode, and each allows its
 * own ten guesses.
 */

import type { AccountItem, Moved, MoveOptions, RecoveryMethodId } from '#client';
import { fail, type Id, toHex } from '#protocol/base';
import type { BackupKey } from '../../format/key.ts';
import { describeItem, methodName } from '../format.ts';
import { HOW_TO_MOVE } from '../v1/fleet.ts';
import { isInV1Fleet } from '../v1/profile.ts';
import { expectDone } from './results.ts';
import { readState, type Session } from './session.ts';
import { type Unlock, type Unlocked, unlock, unlockWithKey } from './unlock.ts';

export interface Move {
  readonly method: RecoveryMethodId['kind'];
  readonly from: Id;
  readonly to: Id;
  /** False if it stays in the old fleet. */
  readonly done: boolean;
  /** The recovery method opens an earlier backup key. It stays in the old fleet, for the backups of that time. */
  readonly otherKey?: true;
  /** The new fleet has something else in its place. */
  readonly conflict?: true;
  /** A newer fleet has removed or replaced it. It ends only with consent. */
  readonly superseded?: true;
  /** The old fleet runs release 0.1 (v1/move.ts). */
  readonly older?: true;
}

export type MoveConsent = Pick<MoveOptions, 'endSuperseded'>;

/**
 * Moves the account from every fleet that is being retired.
 * @returns what was moved; empty if no such fleet holds anything of this account, and then nobody is asked
 * @throws errors of recovering and depositing; `not-allowed` if the newer fleet holds another key
 */
export async function moveKey(
  session: Session,
  unlocks: readonly Unlock[],
  consent: MoveConsent = {},
): Promise<readonly Move[]> {
  const { account } = session;
  const { owner } = await readState(session);
  const vault = await account.vault();
  const { unmoved, unlockWith } = await vault.account.planMove();
  const [decisive] = unlockWith;
  if (decisive && toHex(decisive.registration.core.ownerKey) !== owner) fail('not-allowed', OTHER_KEY);
  const how = unlocks.find((offered) => unlockWith.some(({ method }) => method === offered.method));
  if (how !== undefined) return moveWith(session, await unlock(session, how), consent);
  const to = [vault.fleet, ...vault.otherFleets].find(({ state }) => state === 'active')?.fleet.id as Id;
  return unmoved.map(({ method, fleet, isOwn }) => ({
    ...{ method: method.kind, from: fleet, to, done: false },
    ...(!isOwn && { otherKey: true }),
  }));
}

const OTHER_KEY = 'the newer fleet holds another backup key for this account, so nothing was moved';

/** Does the same as `moveKey` with the backup key instead of the person's input. */
export async function moveWithKey(
  session: Session,
  key: BackupKey,
  consent: MoveConsent = {},
): Promise<readonly Move[]> {
  if (isInV1Fleet(session.profile))
    fail(
      'not-allowed',
      `a fleet of the older release is left with the passcode or the recovery code, not with the key: ${HOW_TO_MOVE}`,
    );
  await readState(session);
  return moveWith(
    session,
    await unlockWithKey(session, key, 'this is not the backup key of your account'),
    consent,
  );
}

async function moveWith(
  { account, log }: Session,
  { key, isCurrent }: Unlocked,
  consent: MoveConsent,
): Promise<readonly Move[]> {
  if (!isCurrent)
    fail('not-allowed', 'this is an earlier backup key, and only the current one moves the account');
  const {
    fleet: to,
    moved,
    ended,
    left,
    superseded,
  } = expectDone(await account.move(consent)).moved as Moved;
  for (const item of ended) log(`ended in the old fleet: your ${describeItem(item)}`);
  const foreign = left.length === 0 ? [] : await (await account.vault()).residualAccess(key.reveal());
  const isSameSlot = (item: AccountItem) => (other: AccountItem) =>
    item.kind === other.kind && item.fleet === other.fleet;
  const items = [...moved.filter(({ kind }) => kind !== 'key-history'), ...left];
  return items
    .filter((item) => item.kind !== 'contacts' || items.find(isSameSlot(item)) === item)
    .map((item) => {
      const move = { method: item.kind, from: item.fleet, to, done: moved.includes(item) };
      if (move.done) return move;
      if (superseded.some(isSameSlot(item))) return { ...move, superseded: true };
      return item.kind === 'key-history' || foreign.some(isSameSlot(item))
        ? { ...move, otherKey: true }
        : { ...move, conflict: true };
    });
}

/** Says why a recovery method stays in the old fleet, and what to do. */
export function describeUnmoved({ method, from, otherKey, conflict, superseded, older }: Move): string {
  const name = methodName({ kind: method });
  const fleet = `fleet ${from.slice(0, 8)}`;
  if (superseded)
    return `A newer fleet has removed or replaced your ${name}. What ${fleet} has was not moved, and still opens your key until that fleet is retired. If you rely on it, set it up again (holdfast ${method === 'contacts' ? 'contact add' : 'recovery-code generate'}). To end it now: holdfast move --end-superseded`;
  if (conflict)
    return `The new fleet has something else in place of your ${name}. What ${fleet} has stays there until that fleet is retired.`;
  if (older && !otherKey)
    return method === 'passcode'
      ? `Your old passcode stays in ${fleet} until that fleet is shut down. The new fleet does not need it.`
      : `Your ${name} was not moved. It works in ${fleet} until that fleet is shut down: move it too (holdfast move --only-recovery-code), or make a new one.`;
  if (!otherKey)
    return `Your ${name} was not moved. It works in ${fleet} until that fleet is retired: move it too (holdfast move --with-key), or make a new one.`;
  const next = {
    passcode: '',
    'recovery-code': ' For your new key, make a new code: holdfast recovery-code generate',
    passkey: ' For your new key, add it again: holdfast passkey add',
    contacts: ' For your new key, name them again: holdfast contact add NAME',
    'key-history': '',
    secrets: ' The app that keeps them needs the earlier key to take them over.',
  }[method];
  return `Your earlier ${name} was not moved: it opens only backups from before your new key. Restore those that you need before ${fleet} is retired.${next}`;
}
