/** Explains why an unlock has failed, with the guesses that are left and the commands that still work. */
import type { ActionResult, RecoveryMethodId } from '#client';
import { fail, RECORD_LOST, systemClock } from '#protocol/base';
import { describeUnsettled, describeWait, methodName } from '../format.ts';
import { describeSnapshot } from '../format-restore.ts';
import { expectDone } from './results.ts';
import type { Session } from './session.ts';

export const OTHER_METHODS =
  'A device that keeps the key (holdfast key --keep) still opens your backups and sets another passcode at once (holdfast passcode change). So does a recovery code (holdfast passcode change --recovery-code), and so does a passkey (holdfast passcode change --passkey)';
const LOCKED = `${OTHER_METHODS}. Only if you have none of them, begin with a new key, which opens no backup made so far: holdfast passcode start-over`;

/** Says when the next guess is allowed, in words and as evidence. */
function nextGuess(atMs: number | undefined) {
  const nowMs = systemClock();
  if (atMs === undefined || atMs <= nowMs) return { allowed: '', evidence: {} };
  const secondsLeft = Math.ceil((atMs - nowMs) / 1000);
  return {
    allowed: `; the next one is allowed ${describeWait(secondsLeft, nowMs)}`,
    evidence: { secondsLeft, allowedAt: new Date(atMs).toISOString() },
  };
}

export async function failUnlock(
  { account }: Session,
  method: RecoveryMethodId,
  result: ActionResult,
): Promise<never> {
  if (result.cause !== undefined) throw result.cause;
  const { passcode, hasRecoveryCode } = (await account.lastReading()) ?? {};
  const name = methodName(method);
  if (method.kind === 'passcode' ? passcode === undefined : !hasRecoveryCode && result.kind === 'wrong')
    fail('not-found', `the fleet holds no backup key under a ${name} for this account`);
  const { guessesLeft = 0, retryAtMs } = account.state;
  switch (result.kind) {
    case 'wrong': {
      if (result.guessesLeft === undefined)
        return fail('wrong-passcode', `this is not the ${name} of this account`, { sure: true });
      const { allowed, evidence } = nextGuess(retryAtMs);
      const left = `${result.guessesLeft} ${result.guessesLeft === 1 ? 'guess is' : 'guesses are'} left${allowed}`;
      const hint = passcode?.fromSnapshot ? `; ${describeSnapshot(passcode.fromSnapshot)}` : '';
      return fail('wrong-passcode', `the passcode is wrong; ${left}${hint}`, {
        guessesLeft: result.guessesLeft,
        sure: true,
        ...evidence,
      });
    }
    case 'wait': {
      const { allowed, evidence } = nextGuess(result.untilMs);
      return fail('rate-limited', `too soon after wrong guesses: this guess was not made${allowed}`, {
        guessesLeft,
        ...evidence,
      });
    }
    case 'locked':
      if (passcode?.state === 'lost') fail('record-lost', RECORD_LOST);
      if (result.wasLastGuess)
        fail('wrong-passcode', `the passcode is wrong; that was the last guess. ${LOCKED}`, {
          guessesLeft: 0,
          sure: true,
        });
      if (result.unsettled === undefined)
        return fail(
          'locked',
          `all guesses are used up: the fleet has locked this passcode for good. ${LOCKED}`,
        );
      return fail(
        'rate-limited',
        `all guesses are used, and ${describeUnsettled(result.unsettled.awaits)}. Unless it was, this passcode never works again. ${LOCKED}`,
        { secondsLeft: Math.ceil(result.unsettled.waitMs / 1000) },
      );
    default:
      return expectDone(result) as never;
  }
}
