/**
 * Keeps the `node/spare` statements that a device has seen, so that it refuses a second chain of a retired
 * token also after a restart (statements/chain.ts). They have a memo of their own, under the fleet's id, which
 * earlier releases never read.
 */
import { type Fleet, mergeSpares, type Signed, type Spares, type Verify } from '#protocol/formats';
import type { MemoStore } from './memo-store.ts';

interface Parts {
  readonly fleet: Fleet;
  readonly memos: MemoStore;
}

const seen = new WeakMap<Parts, Spares>();

/**
 * Call it before any statement of an answer is verified.
 * @returns the newest statements of all that this device knows
 */
export async function keepSpares(
  session: Parts,
  verify: Verify,
  received: readonly Signed[] = [],
): Promise<readonly Signed[]> {
  const { fleet, memos } = session;
  const before = seen.get(session) ?? mergeSpares(fleet, verify, (await memos.load(fleet.id)).spares ?? []);
  const merged = mergeSpares(fleet, verify, received, before);
  const spares = [...merged.values()].map(({ signed }) => signed);
  if (merged !== before) await memos.save(fleet.id, { spares });
  seen.set(session, merged);
  return spares;
}
