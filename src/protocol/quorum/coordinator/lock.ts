/**
 * Obtains a lock certificate for a slot whose guesses are used up at this member (member/lock.ts).
 *
 * First it fetches the other members' proofs of the slot. Any confirmation that q members acknowledged is known to
 * at least one of n-q+1 others, even if this member's token was rolled back and forgot it. Each member that is
 * asked for a statement does the same. Then the coordinator collects the lock statements: q statements with equal
 * counters form a certificate.
 */
import type { Id } from '../../base/bytes.ts';
import type { Fleet } from '../../fleet/fleet.ts';
import { type SlotAddress, slotId } from '../../registration/slot.ts';
import type { Message } from '../../statements/message.ts';
import type { Signed, Verify } from '../../statements/signed.ts';
import { tryVerifyFrom, weakQuorum } from '../certificate.ts';
import { type CoordinatorMachine, gather, perform, type Timeouts } from './gather.ts';

/** @returns undefined if there is no certificate now */
export function* coordinateLock(
  fleet: Fleet,
  verify: Verify,
  address: SlotAddress,
  timeouts: Timeouts,
): CoordinatorMachine<readonly Signed[] | undefined> {
  const slot = slotId(address);
  const peersSynced = yield* perform('pullProofs', {
    slot,
    untilMs: timeouts.startMs + timeouts.limitMs / 2,
  });
  if (peersSynced < weakQuorum(fleet)) return undefined;
  const members = fleet.nodes.map((node) => node.id);
  const read = (signed: Signed, from: Id) => readStatement(from, signed, slot, fleet, verify);
  const counts = (signed: Signed, from: Id) => read(signed, from) !== undefined;
  const { said: replies } = yield* gather(members, { op: 'lock', place: address }, timeouts, {
    enough: fleet.quorum,
    counts,
    slot,
  });
  const groups = new Map<string, Signed[]>();
  for (const { node, signed } of replies) {
    const statement = read(signed, node);
    if (statement === undefined) continue;
    const { generation, digest, cleared, tried } = statement;
    const key = `${generation} ${digest} ${cleared} ${tried}`;
    groups.set(key, [...(groups.get(key) ?? []), signed]);
  }
  return [...groups.values()].find((statements) => statements.length >= fleet.quorum);
}

function readStatement(
  node: Id,
  signed: Signed,
  slot: Id,
  fleet: Fleet,
  verify: Verify,
): Message<'node/lock-statement'> | undefined {
  const statement = tryVerifyFrom('node/lock-statement', signed, node, fleet, verify);
  return statement?.slot === slot ? statement : undefined;
}
