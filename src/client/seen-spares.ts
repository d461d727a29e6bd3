/**
 * Keeps the `node/spare` statements that a device has seen, so that it refuses a second chain of a retired
 * token also after a restart (statements/chain.ts). They have a memo of their own, under the fleet's id, which
 * earlier releases never read.
 */

import { utf8 } from '#protocol/base';
import { type Fleet, hash, type Signed, type Spares, type Verify } from '#protocol/formats';
import { mergeSpares, type WithdrawalVotes } from '#protocol/votes';
import type { MemoStore } from './memo-store.ts';

interface Parts {
  readonly fleet: Fleet;
  readonly memos: MemoStore;
}

const seen = new WeakMap<Parts, Spares>();
const seenWithdrawals = new WeakMap<Parts, readonly WithdrawalVotes[]>();

/** In yet another memo, because release 0.4 refuses one with an unknown member. */
async function keepWithdrawals(
  session: Parts,
  verify: Verify,
  received: readonly WithdrawalVotes[],
): Promise<void> {
  const { fleet, memos } = session;
  const name = hash(utf8(`withdrawals ${fleet.id}`));
  // Read it each time, because another session may have added to it.
  const stored = (await memos.load(name)).withdrawals ?? [];
  if (stored.length + received.length === 0) return;
  const { mergeWithdrawals } = await import('./on-demand.ts');
  const before = mergeWithdrawals(fleet, verify, stored, seenWithdrawals.get(session));
  const withdrawals = mergeWithdrawals(fleet, verify, received, before);
  if (withdrawals !== before) await memos.save(name, { withdrawals });
  seenWithdrawals.set(session, withdrawals);
}

/**
 * Call it before any statement of an answer is verified.
 * @returns the newest statements of all that this device knows
 */
export async function keepSpares(
  session: Parts,
  verify: Verify,
  received: readonly Signed[] = [],
  withdrawals: readonly WithdrawalVotes[] = [],
): Promise<readonly Signed[]> {
  if (!seen.has(session)) await keepWithdrawals(session, verify, []);
  const { fleet, memos } = session;
  const before = seen.get(session) ?? mergeSpares(fleet, verify, (await memos.load(fleet.id)).spares ?? []);
  // The stored statements come first: they show which tokens have taken over, and no certificate displaces those.
  if (withdrawals.length > 0) await keepWithdrawals(session, verify, withdrawals);
  const merged = mergeSpares(fleet, verify, received, before);
  const spares = [...merged.values()].map(({ signed }) => signed);
  if (merged !== before) await memos.save(fleet.id, { spares });
  seen.set(session, merged);
  return spares;
}
