/**
 * Reads the conflicts that this device found after a fleet restore. They are in a separate record, which earlier
 * releases never read.
 */
import { type Id, utf8 } from '#protocol/base';
import type { Conflict, Reconciled, SlotStatus } from '#protocol/client';
import { hash, incarnationOf } from '#protocol/statements';
import type { SiteToken } from '#protocol/votes';
import type { PendingStore } from '../device-state/pending-store.ts';

/**
 * Returns the store key of an account's reconciliation record.
 * @param account the slot of its passcode
 */
export const reconciledKeyOf = (account: Id): Id => hash(utf8(`reconciled ${account}`));

export const NOT_RECONCILED: Reconciled = { tokens: [], conflicts: [] };

/**
 * Loads the account's reconciliation record.
 * @throws if the store fails: an app that hears of no conflict may discard a key
 */
export async function loadReconciled(pendingStore: PendingStore, account: Id): Promise<Reconciled> {
  const pending = await pendingStore.load(reconciledKeyOf(account));
  return pending.reconciled ?? NOT_RECONCILED;
}

/**
 * Returns the `conflicts` field for a result. It is absent if there are none, and also if the store fails, because
 * apps read the status before a recovery, which must not be blocked.
 */
export async function conflictsMember(
  pendingStore: PendingStore,
  account: Id,
): Promise<{ readonly conflicts?: readonly Conflict[] }> {
  const { conflicts } = await loadReconciled(pendingStore, account).catch(() => NOT_RECONCILED);
  return conflicts.length > 0 ? { conflicts } : {};
}

export function successorsIn({ reports }: SlotStatus): readonly SiteToken[] {
  return reports
    .map(({ signer, as }) => ({ node: signer, incarnation: incarnationOf(as) }))
    .filter(({ incarnation }) => incarnation > 0);
}

export const hasMet = ({ tokens }: Reconciled, token: SiteToken): boolean =>
  tokens.some(({ node, incarnation }) => node === token.node && incarnation === token.incarnation);

/** Tells whether this device has yet to compare its records with new HSM tokens, or to bring one of them back. */
export function hasRecordsToSend(reconciled: Reconciled, status: SlotStatus): boolean {
  if (successorsIn(status).some((token) => !hasMet(reconciled, token))) return true;
  return reconciled.conflicts.some(({ state }) => state === 'missing');
}
