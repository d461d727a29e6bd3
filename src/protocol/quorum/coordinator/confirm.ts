/**
 * Coordinates a confirmation for a client. If a quorum acknowledged it and some member did not, sends the
 * acknowledgements to all members: a member that has signed a lock statement accepts the confirmation only
 * with them (member/confirm.ts).
 */
import type { Fleet } from '../../fleet/fleet.ts';
import { decodeMessage } from '../../statements/message.ts';
import type { Verify } from '../../statements/signed.ts';
import type { Confirmed } from '../record.ts';
import { type CoordinatorMachine, gather, perform, type Replies, type Timeouts } from './gather.ts';
import { replyMatcher } from './match-reply.ts';

export function* coordinateConfirm(
  fleet: Fleet,
  verify: Verify,
  confirmed: Confirmed,
  timeouts: Timeouts,
): CoordinatorMachine<Replies> {
  const request = { op: 'confirm', confirmed } as const;
  const { slot } = decodeMessage('unlock/confirm', confirmed.confirm.bytes);
  const members = fleet.nodes.map((node) => node.id);
  const counts = replyMatcher(request, fleet, verify);
  const replies = yield* gather(members, request, timeouts, { enough: fleet.quorum, counts, slot });
  const acknowledged = replies.said.filter(({ node, signed }) => counts(signed, node));
  if (acknowledged.length < fleet.quorum || acknowledged.length === members.length) return replies;
  const acks = acknowledged.map(({ signed }) => signed);
  // No need to wait for the replies: the client has what it needs.
  for (const to of members)
    yield* perform('ask', { to, ask: { op: 'confirm', confirmed: { ...confirmed, acks } } });
  return replies;
}
