/**
 * Decides when a device with `keep: 'cancel-key'` must save a private owner key. Whoever reads that key can delete the
 * account at once. So the device saves the recovery code's unlock key instead, wherever that is enough to cancel every
 * announced change. It never saves the passcode's, which would reset the count of guesses. Pure.
 */
import type { AccountReading } from '../../vault/reading/reading.ts';
import { isCandidate, publicKeyIn, type StoredKey } from './key-list.ts';
import type { Notes } from './records.ts';

/**
 * Tells whether the nodes accept a cancellation by this recovery code. During a move, the code may be missing in one of
 * the account's two fleets.
 */
export const cancelsEverywhere = (
  method: string | undefined,
  { methods, unmoved }: AccountReading,
): boolean => unmoved !== 'rest' && methods.some(({ id }) => id === method);

/** Tells whether the device would lose a way to cancel if it saved only the public part of this owner key. */
export function needsOwnerKey(stored: StoredKey, { reading, interrupted }: Notes): boolean {
  // An earlier key has power only where a rotation has not ended it.
  if (!isCandidate(stored))
    return (
      reading !== undefined && (!reading.isComplete || reading.otherOwners.includes(publicKeyIn(stored)))
    );
  if (reading === undefined || !cancelsEverywhere(stored.cancelKey?.method, reading)) return true;
  // Each of these may end the code later, when the device no longer has the backup key to get another cancel key.
  const isRotating = stored.isExposed || stored.isUnfinished || reading.otherOwners.length > 0;
  return Boolean(isRotating || reading.conflicts.length > 0 || interrupted?.includes('recovery-code'));
}
