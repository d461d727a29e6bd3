/**
 * Coordinates a poll, by which a device learns that its account is unchanged (docs/spec/protocol.md, "Polls"). Polls
 * are most of a fleet's load. So only the coordinator checks the caller, and no member opens a record.
 */
import type { Fleet } from '../../fleet/fleet.ts';
import { decodeMessage } from '../../statements/message.ts';
import type { Verify } from '../../statements/signed.ts';
import { FOR_POLL, type SignedRequest } from '../requests.ts';
import { verifyRequest } from '../verify-request.ts';
import type { CoordinatorMachine, Replies, Timeouts } from './gather.ts';
import { coordinateQuorum } from './quorum.ts';

/** Tells whether a status request is a poll. @throws `malformed` */
export function isPoll({ request }: SignedRequest): boolean {
  return decodeMessage('client/request', request.bytes).generation === FOR_POLL;
}

/**
 * Asks all members, and not only a quorum. (Attack: a lying member and a lagging one agree on an outdated state.)
 * @param timeouts `startMs` is also the time at which the request must be valid
 * @throws the errors of `verifyRequest`
 */
export function coordinatePoll(
  fleet: Fleet,
  verify: Verify,
  request: SignedRequest,
  timeouts: Timeouts,
): CoordinatorMachine<Replies> {
  const { nonce } = verifyRequest({ fleet, verify, now: { wallMs: timeouts.startMs } }, request, 'status');
  return coordinateQuorum(fleet, verify, { op: 'poll', place: request.caller.place, nonce }, timeouts);
}
