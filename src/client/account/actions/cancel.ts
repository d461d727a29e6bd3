/** Cancels changes that were requested without the backup key. `BackupAccount` documents this action. */
import { HoldfastError } from '#protocol/base';
import type { CancelResult } from '../../vault/changes/announcements.ts';
import type { FleetContext } from '../context.ts';
import { canApprove, ownerIn, type StoredKey } from '../device/key-list.ts';
import { type ActionResult, EarlyResult, NEEDS_UNLOCK, STATE_CHANGED } from '../results.ts';
import { counted } from '../state/messages.ts';
import { requireCurrent } from './guards.ts';

type Canceller = Pick<StoredKey, 'key' | 'ownerScalar' | 'cancelKey'>;

const TOO_LATE: ActionResult = {
  kind: 'refused',
  reason: 'too-late',
  message: 'It was too late: whoever asked your contacts may have your key.',
};
const OTHER_KEY: ActionResult = {
  kind: 'refused',
  reason: 'other-key',
  message:
    'A request concerns another key on older servers, so this device cannot cancel it. Your current key is not affected.',
};

export function describeCancelled(count: number): string {
  if (count === 0) return '';
  return `${counted(count, 'pending request was', 'pending requests were')} cancelled. If you did not make ${count === 1 ? 'it' : 'them'}, change your account’s password.`;
}

export const cancelPendingChanges = (context: FleetContext): Promise<ActionResult> =>
  cancelWith(context, requireCurrent(context));

/**
 * Cancels all pending requests with this key.
 * @returns `done` only if no request is still pending or has already taken effect
 */
export async function cancelWith(context: FleetContext, key: Canceller): Promise<ActionResult> {
  const { requests } = context.reading;
  // The person needs no alert about a reset that they cancel here.
  if (context.device.notes.ownReset) await context.device.note({ ownReset: undefined });
  const cancellations = requests.length === 0 ? [] : await cancelInAllFleets(context, key);
  const late = cancellations.filter(({ outcome }) => outcome === 'late');
  const isGivenOut = late.some(({ method }) => method.kind === 'contacts');
  if (isGivenOut && requests.some(({ isOwn, methods }) => !isOwn && methods.includes('contacts')))
    return { ...TOO_LATE, cancellations };
  if (late.length > 0 && !isGivenOut) return { ...STATE_CHANGED, cancellations };
  if (cancellations.some(({ outcome }) => outcome === 'skipped')) return { ...OTHER_KEY, cancellations };
  const message = describeCancelled(requests.length) || 'Nothing is pending.';
  return { kind: 'done', cancelled: requests.length, message, ...(requests.length > 0 && { cancellations }) };
}

/** Cancels with the current key, and with earlier keys in any fleet that a rotation has not reached. */
async function cancelInAllFleets(
  context: FleetContext,
  current: Canceller,
): Promise<readonly CancelResult[]> {
  if (!canApprove(current)) return cancelWithCancelKey(context, current);
  const { device, vault, signal } = context;
  const owner = ownerIn(current);
  const first = await vault.account.cancel(owner, { signal });
  const done = first.filter(({ outcome }) => outcome !== 'skipped');
  if (done.length === first.length) return first;
  const inFleet = current.key === undefined ? [] : await vault.earlierKeys(current.key, { signal });
  const earlierOwners = [...inFleet, ...(device.keys ?? []).filter(canApprove).map(ownerIn)];
  return [...done, ...(await vault.account.cancel(owner, { earlierOwners, signal }))];
}

/** @throws the result `refused` if the key is not that of the account's recovery code any more */
async function cancelWithCancelKey(
  { vault, signal }: FleetContext,
  { cancelKey }: Canceller,
): Promise<readonly CancelResult[]> {
  if (cancelKey === undefined) throw new EarlyResult(NEEDS_UNLOCK);
  try {
    return await vault.account.cancel(ownerIn({ ownerScalar: cancelKey.scalar }), { signal });
  } catch (error) {
    if (error instanceof HoldfastError && error.code === 'not-allowed') throw new EarlyResult(NEEDS_UNLOCK);
    throw error;
  }
}
