/** Turns the results of a `BackupAccount` into the CLI's errors, each with the command that comes next. */
import type { ActionResult } from '#client';
import { fail, HoldfastError, systemClock } from '#protocol/base';
import { describeSeconds } from '../format.ts';
import type { Log } from '../ui.ts';

export type Done = Extract<ActionResult, { kind: 'done' }>;

export const HELD_ELSEWHERE =
  'another fleet holds a backup key of this account, or has not ruled that out. Move the key here with holdfast move. If the key is lost, reset the account with holdfast delete --announce, or with --reset-order if a stranger registered it';

export const HAS_OTHER_KEY =
  'this account has another backup key, which only a rotation or a reset changes. To keep your backups, run holdfast rotate. If nothing opens them any more, run holdfast passcode start-over';

export const MUST_MOVE = 'your key is in a fleet that is being retired. Run: holdfast move';

export const describeHold = (secondsLeft: number): string =>
  `changes are on hold, because the service was restored or this key is being replaced: repeat yours in ${describeSeconds(secondsLeft)}`;

/** Whether a command may go on after this error of a side task. An alarm or a bug always ends it. */
export const isTolerable = (error: unknown): error is HoldfastError =>
  error instanceof HoldfastError && error.code !== 'alarm';

/** Returns a `catch` handler that reports the error of a side task, and goes on. */
export const warnOf =
  (log: Log) =>
  (error: unknown): undefined => {
    if (!isTolerable(error)) throw error;
    log(`warning: ${error.message}`);
  };

export const failAsChanged = (): never =>
  fail('stale-generation', 'the account has changed meanwhile. Run: holdfast status');

/** @throws unless the action is done */
export function expectDone(result: ActionResult): Done {
  if (result.kind === 'done') return result;
  if (result.kind === 'wait' && result.cause?.code === 'cooling-off') {
    const secondsLeft = (result.untilMs - systemClock()) / 1000;
    const announced = `the change is announced: it takes effect in ${describeSeconds(secondsLeft)} unless the owner cancels it`;
    fail('cooling-off', result.onHold ? describeHold(secondsLeft) : announced, result.cause.evidence);
  }
  if (result.cause !== undefined) return explainChange(result.cause);
  if (result.kind === 'refused' && result.reason === 'must-move') return fail('not-allowed', MUST_MOVE);
  if (result.kind === 'state-changed') return failAsChanged();
  return fail(result.kind === 'wrong' ? 'wrong-passcode' : 'not-allowed', result.message);
}

/** Rethrows the error of a change with the same code, and the CLI's own message. */
export function explainChange(error: unknown): never {
  if (!(error instanceof HoldfastError)) throw error;
  const { code, message, evidence } = error;
  if (code === 'cancelled') fail(code, 'the owner of the account cancelled this change', evidence, error);
  if (code === 'held-elsewhere') fail(code, HELD_ELSEWHERE, evidence, error);
  if (code === 'no-quorum')
    fail(
      code,
      `${message}. If this device has begun the change, the next command continues it`,
      evidence,
      error,
    );
  throw error;
}
