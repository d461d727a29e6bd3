/** Sets the first passcode of a key, changes it, and begins again with a new key. */
import type { ResetOrder } from '#client';
import { choosePasscode } from '#client/internal';
import type { NewSecretPrompt, Prompt } from '#platform/prompts';
import { fail, isoSeconds, toHex } from '#protocol/base';
import { type BackupKey, recipientOf } from '../../format/key.ts';
import type { ConfirmLoss } from '../ui.ts';
import { leaveV1Fleet, refuseV1Fleet } from '../v1/fleet.ts';
import { ownerNameOf, recipientsIn, usedKey } from './recipient.ts';
import { mayAskForPasscode } from './reminder.ts';
import { expectDone, HAS_OTHER_KEY, HELD_ELSEWHERE } from './results.ts';
import { EARLIER_PASSCODE, readState, requireWritable, type Session } from './session.ts';
import { type Unlock, unlock, unlockWithKey } from './unlock.ts';

export interface KeyOptions {
  /** A backup key that the person has, instead of a new one. */
  readonly given?: BackupKey | undefined;
  /** Called before the fleet is made to forget another key. */
  readonly confirm: ConfirmLoss;
}

export interface SetOptions extends KeyOptions {
  /** Deposits a key although this device or the account has had one. It changes no key that a passcode opens. */
  readonly replace?: boolean;
  /** The tenant's reset order. It takes effect after its waiting time, even if the key's holder cancels. */
  readonly resetOrder?: ResetOrder | undefined;
}

const HAS_PASSCODE = 'this account has a passcode: holdfast passcode change';
const HAS_KEY =
  'this account has a backup key already: bring it to this device with holdfast restore, or holdfast passcode change';
const NOT_THE_KEY = 'this is not the backup key of your account (is a digit wrong?)';
const KEY_LOSS =
  'No passcode will open the backups made so far. Without a recovery code, a passkey or a copy of the present key, they are lost for good.';
const RESET_LOSS =
  "Starting over deletes your backup key, with its recovery code, passkeys, contacts and an app's secrets. Without a copy of that key, the backups made so far are lost for good.";
const ROTATED_OUT =
  'you opened a key that a rotation has replaced, and that a thief may have. Finish the rotation with its new passcode: holdfast rotate --finish. Only if that passcode is lost, print the old key (holdfast key), reset the account to it (holdfast passcode start-over, later with --finish --with-key), and rotate again';
const EARLIER_KEY =
  'you opened an earlier backup key, and the passcode opens a newer one. Use a recovery method of the newer key. If you have none, print the earlier key (holdfast key), and reset the account to it: holdfast passcode start-over, later with --finish --with-key';

/** Asks for a new passcode, and checks its strength. @throws `weak-passcode` */
export async function askNewPasscode({ profile }: Session, askNew: NewSecretPrompt): Promise<string> {
  const check = (typed: string) => choosePasscode(typed, [profile.user]);
  const passcode = await askNew(check);
  await check(passcode);
  return passcode;
}

/** Unlocks as `unlock` does. @throws `not-allowed` if that opens an earlier key */
export async function unlockCurrent(session: Session, how: Unlock): Promise<BackupKey> {
  const { key, isCurrent } = await unlock(session, how);
  await refuseV1Fleet(session);
  if (isCurrent) return key;
  return fail(
    'not-allowed',
    (await session.account.lastReading())?.rotation === 'none' ? EARLIER_KEY : ROTATED_OUT,
  );
}

const keyOption = (given: BackupKey | undefined) => ({ key: given && toHex(given.reveal()) });

/** Returns the recipient of the key that this device has just begun to use. */
async function newRecipient(session: Session): Promise<string> {
  await leaveV1Fleet(session.home);
  const { owner } = await readState(session);
  const current = (await session.account.ownerKeys()).find((key) => key.owner === owner);
  return (
    recipientsIn(current)?.recipient ?? fail('stale-generation', 'another device has stored a key meanwhile')
  );
}

/**
 * Makes a backup key, or takes the given one, and deposits it under a new passcode.
 * @returns its recipient
 * @throws `not-allowed` if the account has another key; `weak-passcode`; `cooling-off`, `no-quorum`
 */
export async function setPasscode(
  session: Session,
  askNew: NewSecretPrompt,
  options: SetOptions,
): Promise<string> {
  const { account, log } = session;
  const { replace, resetOrder, given, confirm } = options;
  const before = await usedKey(account);
  if (!replace && (before || session.profile.backup)) fail('not-allowed', HAS_PASSCODE);
  const { screen, owner, reading } = await readState(session);
  // An earlier try has just taken effect. Otherwise the command that a person repeats after the waiting time would
  // make yet another key, and wait again.
  if (given === undefined && screen === 'on' && owner !== before?.owner) {
    log(EARLIER_PASSCODE);
    return newRecipient(session);
  }
  const isEmpty = screen === 'off';
  const isInOldFleet = reading.unmoved === 'passcode';
  if (isInOldFleet && given === undefined && resetOrder === undefined) fail('held-elsewhere', HELD_ELSEWHERE);
  if (!replace && !isEmpty) fail('not-allowed', HAS_KEY);
  await requireWritable(session);
  if (given !== undefined && !isEmpty && ownerNameOf(given) === owner && resetOrder === undefined) {
    await unlockWithKey(session, given, NOT_THE_KEY);
    return storePasscode(session, given, askNew);
  }
  if (!isEmpty && resetOrder === undefined && !reading.passcode?.isRecordLost)
    fail('not-allowed', given ? `${NOT_THE_KEY}: ${HAS_OTHER_KEY}` : HAS_OTHER_KEY);
  if (!isEmpty)
    await confirm(
      `This replaces the backup key of your account with ${given ? 'the given' : 'a new'} one. ${KEY_LOSS}`,
    );
  const method = { passcode: await askNewPasscode(session, askNew) };
  log(`depositing ${given === undefined ? 'a new' : 'your'} backup key with the fleet`);
  const how = { ...keyOption(given), resetOrder, replaceLostRecord: true, accept: ['backups'] } as const;
  expectDone(await (isEmpty ? account.turnOn(method, keyOption(given)) : account.finishReset(method, how)));
  return newRecipient(session);
}

/**
 * Deposits the same backup key under another passcode. It is active at once.
 * @returns its recipient
 */
export async function changePasscode(
  session: Session,
  how: Unlock,
  askNew: NewSecretPrompt,
): Promise<string> {
  await readState(session);
  await requireWritable(session);
  return storePasscode(session, await unlockCurrent(session, how), askNew);
}

/** Checks the passcode. On a device that keeps the key, that uses no guess. @throws `wrong-passcode` */
export async function checkPasscode(session: Session, how: Unlock): Promise<void> {
  const { actions } = await readState(session);
  if (actions.includes('checkPasscode')) expectDone(await session.account.checkPasscode(await how.ask()));
  else await unlock(session, how);
}

/**
 * Makes a reminder's prompt read the account again once the person has answered. The prompt may have been open for
 * hours, and the answer must not use one of the last guesses.
 * @returns a prompt that throws `not-allowed` if the reminder may no longer ask
 */
export function askAsReminder(session: Session, ask: Prompt): Prompt {
  const ifStillAllowed = async <T>(answer: T): Promise<T> => {
    const { alerts } = await readState(session);
    if (alerts.some((alert) => alert.kind === 'passcode-reminder' && mayAskForPasscode(alert))) return answer;
    return fail('not-allowed', NOT_CHECKED);
  };
  const { raw } = ask;
  return Object.assign(() => ask().then(ifStillAllowed), raw && { raw: () => raw().then(ifStillAllowed) });
}

const NOT_CHECKED =
  'your answer was not checked, because a guess was used or the account has changed meanwhile. Run: holdfast status';

export async function storePasscode(
  session: Session,
  key: BackupKey,
  askNew: NewSecretPrompt,
): Promise<string> {
  const passcode = await askNewPasscode(session, askNew);
  session.log('depositing the backup key under the new passcode');
  expectDone(await session.account.changePasscode(passcode));
  return recipientOf(key);
}

/**
 * Requests a reset. It deletes nothing.
 * @param warn called unless this device has requested it already
 */
export async function announceReset(
  session: Session,
  warn: ConfirmLoss,
): Promise<{ readonly untilMs: number; readonly handle: string }> {
  const { account } = session;
  const { screen, needsUnlock, resetAtMs } = await readState(session);
  if (screen === 'off')
    fail('not-found', 'this account has no backup key. Run: holdfast passcode set --new-key');
  if (screen === 'on' && !needsUnlock)
    fail('not-allowed', 'this device keeps your key, so you need no reset. Run: holdfast passcode change');
  if (resetAtMs === undefined) await warn(RESET_LOSS);
  const { handle = '' } = expectDone(await account.requestReset());
  return { untilMs: (await readState(session)).resetAtMs ?? 0, handle };
}

/**
 * Finishes a reset with another key and a new passcode.
 * @param handle of a reset that another device has requested
 * @returns the key's recipient
 * @throws `not-allowed` unless it is announced; `cooling-off`; `weak-passcode`
 */
export async function finishReset(
  session: Session,
  askNew: NewSecretPrompt,
  { given, confirm }: KeyOptions,
  handle?: string,
): Promise<string> {
  const { account } = session;
  await readState(session);
  const adopted = handle === undefined ? undefined : await account.requestReset({ handle });
  if (adopted?.cause !== undefined) throw adopted.cause;
  const { screen, resetAtMs: untilMs } = account.state;
  if (untilMs === undefined)
    return fail(
      'not-allowed',
      'this device has nothing to finish: nothing is announced, the request was cancelled or has expired, or the account has changed. See holdfast status',
    );
  if (screen === 'reset-pending')
    fail('cooling-off', `the owner can cancel the reset until ${isoSeconds(untilMs)}`, { untilMs });
  await confirm(RESET_LOSS);
  const method = { passcode: await askNewPasscode(session, askNew) };
  expectDone(await account.finishReset(method, { ...keyOption(given), accept: ['backups'] }));
  return newRecipient(session);
}
