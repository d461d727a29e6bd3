/** Cancels changes that were requested without the backup key. `BackupAccount` documents this action. */
import type { CancelResult } from '../../vault/changes/announcements.ts';
import { type KeyName, ownerIn } from '../device/key-list.ts';
import type { ActionContext } from '../refresh.ts';
import { type ActionResult, STATE_CHANGED } from '../results.ts';
import { counted } from '../state/messages.ts';
import { requireCurrent } from './guards.ts';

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

export const cancelPendingChanges = (context: ActionContext): Promise<ActionResult> =>
  cancelWith(context, requireCurrent(context));

/**
 * Cancels all pending requests with this key.
 * @returns `done` only if no request is still pending or has already taken effect
 */
export async function cancelWith(context: ActionContext, key: KeyName): Promise<ActionResult> {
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
  { device, vault, signal }: ActionContext,
  current: KeyName,
): Promise<readonly CancelResult[]> {
  const owner = ownerIn(current);
  const first = await vault.account.cancel(owner, { signal });
  const done = first.filter(({ outcome }) => outcome !== 'skipped');
  if (done.length === first.length) return first;
  const inFleet = current.key === undefined ? [] : await vault.earlierKeys(current.key, { signal });
  const earlierOwners = [...inFleet, ...(device.keys ?? []).map(ownerIn)];
  return [...done, ...(await vault.account.cancel(owner, { earlierOwners, signal }))];
}
