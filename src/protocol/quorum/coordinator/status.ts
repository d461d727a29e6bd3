/**
 * Coordinates a status request for a client. A member that does not know the last certified guess is brought
 * up to date and asked again.
 */

import type { Id } from '../../base/bytes.ts';
import type { Fleet } from '../../fleet/fleet.ts';
import { decodeMessage } from '../../statements/message.ts';
import { tryVerify, type Verify } from '../../statements/signed.ts';
import { tryVerifyFrom } from '../certificate.ts';
import { storedAttempt } from '../proofs.ts';
import type { Proof } from '../record.ts';
import { FROM_QUORUM, isRefusal, type Reply, type SignedRequest } from '../requests.ts';
import { type CoordinatorMachine, gather, type Replies, type Timeouts } from './gather.ts';
import { replyMatcher } from './match-reply.ts';
import { quorumFirst } from './quorum-first.ts';

/**
 * Collects the members' statuses of a slot.
 * @param record this node's record of the slot
 * @param self this node
 */
export function* coordinateStatus(
  fleet: Fleet,
  verify: Verify,
  signedRequest: SignedRequest,
  record: Proof | undefined,
  timeouts: Timeouts,
  self: Id,
): CoordinatorMachine<Replies> {
  const request = { ...signedRequest, op: 'status' } as const;
  const members = fleet.nodes.map((node) => node.id);
  const { slot, generation } = decodeMessage('client/request', signedRequest.request.bytes);
  const certified = storedAttempt(record);
  const isBehind = (reply: Reply, from: Id): boolean => {
    if (certified === undefined || isRefusal(reply)) return false;
    const status = tryVerify(() => decodeMessage('node/status', reply.bytes));
    return (
      status?.generation === certified.generation &&
      status.tried < certified.attempt &&
      tryVerifyFrom('node/status', reply, from, fleet, verify) !== undefined
    );
  };
  const counts = replyMatcher(request, fleet, verify);
  const first = generation === FROM_QUORUM ? quorumFirst(fleet, self, counts, timeouts) : undefined;
  return yield* gather(members, request, timeouts, { enough: fleet.quorum, counts, slot, isBehind, first });
}
