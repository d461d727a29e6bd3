/**
 * Saves the `node/spare` statements that a device has seen, so that it rejects a second successor chain of a
 * retired HSM token even after a restart (statements/successor-keys.ts). They are in a separate record, under the
 * fleet's id, which earlier releases never read. Other sessions may share the store, so the record is read again
 * for each response, and missing statements are written back.
 */

import { equalBytes, utf8 } from '#protocol/base';
import type { Fleet } from '#protocol/fleet';
import type { Spares } from '#protocol/spares';
import { hash, type Signed, type Verify } from '#protocol/statements';
import { mergeSpares, type WithdrawalVotes } from '#protocol/votes';
import { loadOnDemand } from '../low-level/load-on-demand.ts';
import type { PendingStore } from './pending-store.ts';

interface Dependencies {
  readonly fleet: Fleet;
  readonly pendingStore: PendingStore;
}

const seen = new WeakMap<Dependencies, Spares>();
const seenWithdrawals = new WeakMap<Dependencies, readonly WithdrawalVotes[]>();

const isAmong = (statements: readonly (Signed | undefined)[], wanted: Signed | undefined): boolean =>
  statements.some((other) => other && wanted && equalBytes(other.bytes, wanted.bytes));

const signedOf = (spares: Spares = new Map()): Signed[] => [...spares.values()].map(({ signed }) => signed);

/** Saves withdrawal certificates in a separate record, because release 0.4 rejects one with an unknown field. */
async function keepWithdrawals(
  session: Dependencies,
  verify: Verify,
  received: readonly WithdrawalVotes[],
): Promise<void> {
  const { fleet, pendingStore } = session;
  const name = hash(utf8(`withdrawals ${fleet.id}`));
  const stored = (await pendingStore.load(name)).withdrawals ?? [];
  if (stored.length + received.length === 0 && !seenWithdrawals.has(session)) return;
  const { mergeWithdrawals } = await loadOnDemand();
  const before = mergeWithdrawals(fleet, verify, stored, seenWithdrawals.get(session));
  const withdrawals = mergeWithdrawals(fleet, verify, received, before);
  const requests = stored.map(([request]) => request);
  if (withdrawals.some(([request]) => !isAmong(requests, request)))
    await pendingStore.save(name, { withdrawals });
  seenWithdrawals.set(session, withdrawals);
}

/**
 * Merges received `node/spare` statements and withdrawals with the saved ones. Call it before verifying any
 * statement of a response.
 *
 * Limit: if two sessions on one device save at the same moment, one can overwrite the other's withdrawal
 * certificate or `node/spare`. The other session saves it again after its next request. If that session ends
 * first, the device lacks the statement until a node sends it again.
 * @returns the newest of all statements that this device knows
 */
export async function keepSpares(
  session: Dependencies,
  verify: Verify,
  received: readonly Signed[] = [],
  withdrawals: readonly WithdrawalVotes[] = [],
): Promise<readonly Signed[]> {
  await keepWithdrawals(session, verify, []);
  const { fleet, pendingStore } = session;
  const stored = (await pendingStore.load(fleet.id)).spares ?? [];
  const known = seen.get(session);
  const unknown = stored.filter((statement) => !isAmong(signedOf(known), statement));
  const before = mergeSpares(fleet, verify, unknown, known);
  // Merge new withdrawals only after the stored statements. Those show which HSM tokens have taken over, and no
  // withdrawal certificate may displace them.
  if (withdrawals.length > 0) await keepWithdrawals(session, verify, withdrawals);
  const merged = mergeSpares(fleet, verify, received, before);
  const spares = signedOf(merged);
  if (merged !== before || spares.some((spare) => !isAmong(stored, spare)))
    await pendingStore.save(fleet.id, { spares });
  seen.set(session, merged);
  return spares;
}
