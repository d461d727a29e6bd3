/** Asks the person for a recovery method, and unlocks the account with it. */
import { setTimeout } from 'node:timers/promises';
import type { ActionResult, CancelResult, RecoveryMethodId, UnlockInput } from '#client';
import { PASSCODE, passcodeInputs, RefusedInput, readRecoveryCode } from '#client/internal';
import type { Prompt } from '#platform/prompts';
import { fail, type Secret, toHex, unlessLost, utf8 } from '#protocol/base';
import { type BackupKey, decodeKey } from '../../format/key.ts';
import { describeUnsettled } from '../format.ts';
import { describeSnapshot } from '../format-restore.ts';
import { adoptV1Key } from '../v1/adopt-key.ts';
import { leaveV1Fleet } from '../v1/fleet.ts';
import { isInV1Fleet } from '../v1/profile.ts';
import { warnOfAlerts } from './alerts.ts';
import { keyOfOwner, ownerNameOf } from './recipient.ts';
import { failAsChanged } from './results.ts';
import { readState, type Session } from './session.ts';
import { failUnlock, OTHER_METHODS } from './unlock-errors.ts';

/** The recovery method to use, and how to ask for it. For a passkey, a page gives the backup key that it opened. */
export interface Unlock {
  readonly method: RecoveryMethodId;
  readonly ask: Prompt;
  /** Set if the person named no recovery method. Then a key that this device keeps will do. */
  readonly mayUseKept?: boolean;
  /** If nobody knows the account's passcode, the first of these that the account has is used. */
  readonly instead?: readonly Unlock[];
}

export interface Unlocked {
  readonly key: BackupKey;
  /** False for a key that the account has replaced. Somebody may have stolen it. */
  readonly isCurrent: boolean;
  /** The number of nodes that gave false answers. */
  readonly liars: number;
  readonly cancellations: readonly CancelResult[];
  /** The passcode or the code that opened the key, if the person typed one. */
  readonly input?: Secret<Uint8Array>;
}

/** Asks only once, and repeats the answer, because a file descriptor can be read only once. */
export function askOnce(ask: Prompt): Prompt {
  return Object.assign(once(ask), ask.raw && { raw: once(ask.raw) });
}

export function once<T>(ask: () => Promise<T>): () => Promise<T> {
  let asked: Promise<T> | undefined;
  return () => {
    asked ??= ask();
    return asked;
  };
}

/**
 * Gets a backup key. That cancels what others have requested, and this device backs up with the key if it is current.
 * @throws `wrong-passcode`, `rate-limited`, `locked`, `not-found`, `no-quorum`; `malformed` for invalid input
 */
export async function unlock(session: Session, how: Unlock): Promise<Unlocked> {
  const { account, log } = session;
  const { screen, needsUnlock, methods, reading } = await readState(session);
  if (how.mayUseKept && screen === 'on' && !needsUnlock)
    return keyFrom(session, { kind: 'done', message: '' });
  if (how.method.kind === 'passkey') return unlockWithKey(session, decodeKey(await how.ask()), NOT_THIS_USER);
  if (reading.isEmpty) fail('not-found', 'the fleet holds no backup key for this account');
  if (how.method.kind === 'recovery-code') {
    const recoveryCode = await how.ask();
    const input = readRecoveryCode(recoveryCode);
    return finish(session, how.method, await account.unlock({ recoveryCode }), input);
  }
  if (reading.passcode?.state === 'stand-in') {
    const other = how.instead?.find(({ method }) => methods.some(({ kind }) => kind === method.kind));
    return unlock(session, other ?? fail('configuration', NO_PASSCODE));
  }
  // Say this before the prompt, because a restore of the fleet changes which passcode is the right one.
  if (reading.passcode?.fromSnapshot) log(`warning: ${describeSnapshot(reading.passcode.fromSnapshot)}`);
  return unlockWithPasscode(session, how.ask.raw ? await how.ask.raw() : utf8(await how.ask()));
}

const NO_PASSCODE = 'this account has no passcode. Use its recovery code or its passkey: see holdfast status';
const NOT_THIS_USER =
  'the fleet keeps no such backup key for this account: sign in to the web client as the user of this device';

/**
 * Unlocks with a backup key that the person has.
 * @param unknown the message for a key of which the account has nothing
 * @throws `not-allowed` for such a key
 */
export async function unlockWithKey(session: Session, key: BackupKey, unknown: string): Promise<Unlocked> {
  const { account } = session;
  const { owner, otherOwners = [] } = (await account.lastReading()) ?? {};
  if (![owner, ...otherOwners].includes(ownerNameOf(key))) fail('not-allowed', unknown);
  return keyFrom(session, await account.unlock({ key: toHex(key.reveal()) }));
}

const IS_CODE = 'this is a recovery code, and no guess was made. Run the command again with --recovery-code';
const NOT_PLAIN = 'warning: this passcode has invisible characters, or is not UTF-8';

/** Tells the person before it tries the second form of a passcode, and never uses the last guess for that. */
async function unlockWithPasscode(session: Session, typed: Uint8Array): Promise<Unlocked> {
  const { account, log } = session;
  const registered = async () => (await account.vault()).account.registration(PASSCODE).catch(unlessLost);
  const [input, clean] = await passcodeInputs(typed, registered).catch((error: unknown) => {
    if (!(error instanceof RefusedInput) || error.reason !== 'recovery-code') throw error;
    return fail(error.code, IS_CODE, error.evidence);
  });
  const result = await unlockSettled(session, { passcode: input });
  if (clean !== undefined && result.kind === 'done')
    log(`${NOT_PLAIN}. Choose one that you can type: holdfast passcode change`);
  if (clean === undefined || result.kind !== 'wrong') return finish(session, PASSCODE, result, input);
  if (account.state.retryAtMs !== undefined || (result.guessesLeft ?? 0) < 2) {
    log(`${NOT_PLAIN}. Type it by hand next time`);
    return finish(session, PASSCODE, result, input);
  }
  log(
    `${NOT_PLAIN}, and is wrong as it came. Trying it as plain text with a second guess: if that is right, you get both back`,
  );
  return finish(session, PASSCODE, await unlockSettled(session, { passcode: clean }), clean);
}

/** Nodes settle the last guess within minutes. A person does not wait longer than this. */
const SETTLED_MS = 180_000;
const POLL_MS = 3_000;
/** How often in a row nodes must be missing before the wait ends early. Once, they may just be slow. */
const MISSING_LOOKS = 4;

/** Makes a guess. If all are used, the last one may have been right, so it waits for the nodes to settle that. */
async function unlockSettled({ account, log }: Session, method: UnlockInput): Promise<ActionResult> {
  const startedMs = performance.now();
  for (let missed = 0; ;) {
    const result = await account.unlock(method);
    if (result.kind !== 'locked' || result.unsettled === undefined) return result;
    const { waitMs, awaits } = result.unsettled;
    missed = awaits === undefined ? 0 : missed + 1;
    if ((missed >= MISSING_LOOKS && waitMs === 0) || performance.now() - startedMs > SETTLED_MS)
      return result;
    log(
      `all guesses are used, and ${describeUnsettled(awaits)}. This command waits a while for that. ${OTHER_METHODS}`,
    );
    await setTimeout(Math.max(waitMs, POLL_MS));
  }
}

async function finish(
  session: Session,
  method: RecoveryMethodId,
  result: ActionResult,
  input: Secret<Uint8Array>,
): Promise<Unlocked> {
  const unlocked = { ...(await keyFrom(session, result, method)), input };
  if (unlocked.isCurrent && !isInV1Fleet(session.profile)) await leaveV1Fleet(session.home);
  return { ...unlocked, isCurrent: unlocked.isCurrent || (await adoptV1Key(session, method, unlocked.key)) };
}

/** Returns the key that an unlock has opened, and tells the person what it has cancelled, and what still waits. */
export async function keyFrom(session: Session, result: ActionResult, method = PASSCODE): Promise<Unlocked> {
  const { account, log } = session;
  if (result.kind !== 'done' && result.kind !== 'earlier-key') return failUnlock(session, method, result);
  const { liars = 0, cancellations = [] } = result;
  if (liars > 0) log(`warning: ${liars} of the nodes gave false answers: tell the operator`);
  if (result.kind === 'done' && result.cancelled)
    log(
      'warning: a reset or another change of your account was pending, and is cancelled now. If you did not ask for it, secure your login',
    );
  await warnOfAlerts(session, ['pending-change', 'reset-order']);
  const owner = result.kind === 'done' ? account.state.owner : result.owner;
  const key = (await keyOfOwner(account, owner)) ?? failAsChanged();
  return { key, isCurrent: result.kind === 'done', liars, cancellations };
}
