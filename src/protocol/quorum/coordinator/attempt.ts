/**
 * Coordinates one attempt for a client: collects the votes of a quorum, then the answers. The coordinator
 * learns no secret and decides nothing. client/recover.ts sends the request, and member/attempt.ts handles
 * both rounds.
 */
import type { Id } from '../../base/bytes.ts';
import type { Fleet } from '../../fleet/fleet.ts';
import { decodeMessage } from '../../statements/message.ts';
import type { Signed, Verify } from '../../statements/signed.ts';
import { isRefusal, type MemberRequest, type Reply } from '../requests.ts';
import { isEarlierEpoch, startsId } from '../rollback-evidence.ts';
import {
  type CoordinatorMachine,
  gather,
  lacksRecord,
  perform,
  type Replies,
  type Timeouts,
} from './gather.ts';
import { replyMatcher } from './match-reply.ts';

export interface AttemptOutcome extends Replies {
  /** The attempt's quorum certificate, or an empty list. The client needs it to confirm a success. */
  readonly votes: readonly Signed[];
}

type Vote = Extract<MemberRequest, { op: 'attempt-vote' }>;

/**
 * Runs both rounds of an attempt.
 * @param isFirstTry if true, only the voters are asked for answers, as long as they all answer in time. This
 *   saves work: an evaluation costs an HSM token as much as the rest of a recovery. A client that has too few
 *   right answers tries again.
 */
export function* coordinateAttempt(
  fleet: Fleet,
  verify: Verify,
  request: Vote,
  timeouts: Timeouts,
  isFirstTry = false,
): CoordinatorMachine<AttemptOutcome> {
  const members = fleet.nodes.map((node) => node.id);
  const { slot, attempt } = decodeMessage('client/request', request.request.bytes);
  const latest = yield* latestSequences(members);
  const isVote = replyMatcher(request, fleet, verify);
  // A vote from before its member's last restart would void the certificate (member/rollback.ts, rule 2).
  const isUsable = (signed: Signed, from: Id) =>
    isVote(signed, from) &&
    !isEarlierEpoch(decodeMessage('node/attempt-vote', signed.bytes).sequence, latest.get(from) ?? 0n);
  const isBehind = (reply: Reply) => lacksRecord(reply) || hasNotCounted(reply, attempt - 1);

  // First round: the members count the guess. More votes than a quorum are of no use, so do not wait for further
  // replies.
  const quorum = { enough: fleet.quorum, counts: isUsable, slot, isBehind };
  const voted = yield* gather(members, request, { ...timeouts, lingerMs: 0 }, quorum);
  const votes = voted.said.filter(({ node, signed }) => isUsable(signed, node)).slice(0, fleet.quorum);
  if (votes.length < fleet.quorum) return { said: [], refused: voted.refused, votes: [] };
  const certificate = votes.map(({ signed }) => signed);

  // Second round: with the certificate, the members evaluate the blinded element.
  const { shown: _, ...signedRequest } = request;
  const answerRequest = { ...signedRequest, op: 'answer', votes: certificate } as const;
  const threshold = { enough: fleet.threshold, counts: replyMatcher(answerRequest, fleet, verify), slot };
  const first = isFirstTry
    ? { members: votes.map(({ node }) => node), lateMs: yield* answersLateMs(timeouts) }
    : undefined;
  const answered = yield* gather(members, answerRequest, timeouts, { ...threshold, first });
  return { ...answered, votes: certificate };
}

/**
 * Returns the time after which the voters' answers count as late. It allows twice the duration of the first
 * round: distance and load slow both rounds alike, and an answer needs twice as many HSM calls as a vote.
 */
function* answersLateMs({ startMs, lingerMs }: Timeouts): CoordinatorMachine<number> {
  const now = yield* perform('clock', {});
  return now + 2 * (now - startMs) + lingerMs;
}

/** Returns the highest commit sequence that this node knows of each member, from a vote or a start. */
function* latestSequences(members: readonly Id[]): CoordinatorMachine<ReadonlyMap<Id, bigint>> {
  const latest = new Map<Id, bigint>();
  for (const node of members) {
    const vote = yield* perform('lastSequence', { node });
    const start = yield* perform('lastSequence', { node: startsId(node) });
    latest.set(node, vote > start ? vote : start);
  }
  return latest;
}

/**
 * Tells whether a member refused because it has not counted the previous number. If a quorum has, its
 * certificate brings the member up to date.
 */
function hasNotCounted(reply: Reply, attempt: number): boolean {
  return (
    isRefusal(reply) &&
    reply.refused === 'attempt-out-of-range' &&
    Number(reply.evidence?.['tried']) < attempt
  );
}
