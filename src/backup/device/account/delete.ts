/** Deletes the backup key from the fleet. Afterwards only those who have the key can open existing backups. */
import type { RecoveryMethodId, ResetOrder } from '#client';
import { describeSeconds, methodName } from '../format.ts';
import { isOwnersDevice } from './methods.ts';
import { describeHold, expectDone } from './results.ts';
import { readState, type Session } from './session.ts';
import { type Unlock, unlock } from './unlock.ts';

export interface Deletion {
  readonly method: RecoveryMethodId['kind'];
  readonly done: boolean;
  /** The time left, if the deletion must wait. */
  readonly secondsLeft?: number;
  /** Set if it waits without being announced, as after a restore. */
  readonly onHold?: true;
}

/**
 * Deletes all recovery methods in all fleets. Ask the person first.
 * @param unlocks the recovery methods that the person has. Without any, the deletion is announced and waits.
 * @param resetOrder the tenant's order, which takes effect after its waiting time even if the key's holder cancels
 * @throws errors of unlocking, before anything is deleted
 */
export async function deleteKey(
  session: Session,
  unlocks: readonly Unlock[],
  resetOrder?: ResetOrder,
): Promise<readonly Deletion[]> {
  const { account, home, log } = session;
  const { passcode, hasRecoveryCode } = (await readState(session)).reading;
  const hasPasscode = passcode !== undefined && !passcode.isRecordLost;
  for (const how of unlocks)
    if (how.method.kind === 'passcode' ? hasPasscode : hasRecoveryCode) await unlock(session, how);
  const accept = ['backups'] as const;
  const result = await (unlocks.length > 0 && isOwnersDevice(account.state)
    ? account.turnOff({ accept })
    : account.requestDeletion({ accept, resetOrder }));
  const deletions = result.deletions ?? expectDone(result).deletions ?? [];
  if (result.kind === 'done' && (await home.kept())?.keepsKey)
    log('this device still keeps the key, which opens your backups. To remove it: holdfast key --forget');
  return (resetOrder ? deletions : deletions.toReversed()).map(({ method, secondsLeft, onHold }) => {
    if (secondsLeft === undefined) return { method: method.kind, done: true };
    const announced = `announced: to delete the backup key under your ${methodName(method)}, run this command again in ${describeSeconds(secondsLeft)}`;
    log(onHold ? describeHold(secondsLeft) : announced);
    return { method: method.kind, done: false, secondsLeft, ...(onHold && { onHold }) };
  });
}
