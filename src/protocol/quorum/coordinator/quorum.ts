/** Coordinates a request that takes one round: it gathers the answers of a quorum. */
import type { Id } from '../../base/bytes.ts';
import type { Fleet } from '../../fleet/fleet.ts';
import type { Verify } from '../../statements/signed.ts';
import { type CoordinatorMachine, gather, type Replies, type Timeouts } from './gather.ts';
import { type QuorumRequest, replyMatcher } from './match-reply.ts';

/** @param slot the slot whose proof is sent to members that are behind, if any */
export function coordinateQuorum(
  fleet: Fleet,
  verify: Verify,
  request: QuorumRequest,
  timeouts: Timeouts,
  slot?: Id,
): CoordinatorMachine<Replies> {
  const members = fleet.nodes.map(({ id }) => id);
  const counts = replyMatcher(request, fleet, verify);
  return gather(members, request, timeouts, { enough: fleet.quorum, counts, slot });
}
