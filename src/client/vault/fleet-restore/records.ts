/** Saves an account's records and conflicts on the device, in case its fleet is restored from a snapshot. */

import type { Id } from '#protocol/base';
import {
  type Client,
  compareWithKept,
  completeKept,
  type KeptRecord,
  type Reconciled,
  type SlotStatus,
} from '#protocol/client';
import { type RecoveryMethodId, slotId } from '#protocol/registration';
import { tryVerify } from '#protocol/statements';
import { isByLaterTokens, registrationOf } from '#protocol/votes';
import { keepSeen, loadKept, saveKept } from '../device-state/kept-registration.ts';
import type { PendingStore } from '../device-state/pending-store.ts';
import type { RunAt } from '../low-level/session.ts';
import { cautious } from './cautious-store.ts';
import { loadReconciled, NOT_RECONCILED, reconciledKeyOf } from './conflicts.ts';

export interface Reader {
  readonly pendingStore: PendingStore;
  /** The client, whose `place` is the slot that the caller reads. */
  readonly client: Client;
  readonly run: RunAt;
}

export const slotAt = ({ client }: Reader, method: RecoveryMethodId): Id =>
  slotId({ ...client.place, method });

/** Loads this device's record of a slot. A damaged one counts as absent, so that it cannot block the fleet's. */
export async function loadRecord(reader: Reader, method: RecoveryMethodId): Promise<KeptRecord | undefined> {
  const kept = await loadKept(reader.pendingStore, slotAt(reader, method));
  if (kept?.votes === undefined) return undefined;
  const record = { ...kept, votes: kept.votes };
  return tryVerify(() => registrationOf(record, reader.client.fleet)) && record;
}

/**
 * Saves the record from a status response, with its copies for the spare HSM tokens.
 *
 * Limit: the record has copies only for the spares that exist now, so nodes may refuse it after a second
 * restore. If they accept it although a site's token has been replaced again, that site has no share until
 * the slot next changes.
 */
export async function keepRecord(given: Reader, method: RecoveryMethodId, status: SlotStatus): Promise<void> {
  const reader = { ...given, pendingStore: cautious(given.pendingStore) };
  const { pendingStore, client } = reader;
  if (status.proof === undefined) return;
  const before = await loadRecord(reader, method);
  // Ignore a record from older HSM tokens. A node that missed the restore may report one with a higher generation.
  if (before !== undefined && isByLaterTokens(before, status.proof)) return;
  // Keep the saved record while it is in conflict, although the first passcode after a restore has a higher
  // generation.
  const isChange = before !== undefined && isByLaterTokens(status.proof, before);
  if (isChange && compareWithKept(client.fleet, before, status) !== 'held') return;
  await keepSeen(pendingStore, client.fleet, status);
  const kept = await loadRecord(reader, method);
  const completed = kept && completeKept(client, kept, status);
  if (completed !== undefined) await saveKept(pendingStore, slotAt(reader, method), completed);
}

/**
 * Saves the reconciliation record. It ignores errors, because a full disk must not keep the person from their key.
 * @returns whether it was saved
 */
export function saveReconciled(
  pendingStore: PendingStore,
  account: Id,
  reconciled: Reconciled,
): Promise<boolean> {
  return pendingStore.save(reconciledKeyOf(account), { reconciled }).then(
    () => true,
    () => false,
  );
}

/** Removes a slot's conflict. Call it after this device wrote the slot. If the store fails, the conflict stays. */
export async function endConflict(pendingStore: PendingStore, account: Id, slot: Id): Promise<void> {
  const { tokens, conflicts } = await loadReconciled(pendingStore, account).catch(() => NOT_RECONCILED);
  const others = conflicts.filter((conflict) => conflict.slot !== slot);
  if (others.length < conflicts.length)
    await saveReconciled(pendingStore, account, { tokens, conflicts: others });
}

/**
 * Dismisses the account's conflicts. It also forgets the missing records, or the next read would report them
 * again, and it replaces an unreadable list.
 */
export async function dismissConflicts(pendingStore: PendingStore, account: Id): Promise<void> {
  const stored = await loadReconciled(pendingStore, account).catch(() => undefined);
  const { tokens, conflicts } = stored ?? NOT_RECONCILED;
  for (const { slot, state } of conflicts) if (state === 'missing') await saveKept(pendingStore, slot);
  if (stored === undefined || conflicts.length > 0)
    await saveReconciled(pendingStore, account, { tokens, conflicts: [] });
}
