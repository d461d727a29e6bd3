/**
 * After its start, a member asks the others whether its token was rolled back (member/rollback.ts).
 *
 * The hello contains the token's sequence when the others last vouched for it (`found`). With the verdict
 * `rejoined` they vouch again, and the driver stores that in the token before the member votes. Only the member's
 * own signed statements can prove a rollback. The other members store them, and include them in their replies.
 *
 * The member votes again if enough others vouch that they know no vote of it that its token has lost. Every
 * vote that was used is remembered by q members, so any n-q+1 others include one that remembers it. It does
 * not matter whether those who answer vote themselves.
 */

import { equalBytes, type Id } from '../../base/bytes.ts';
import type { Fleet } from '../../fleet/fleet.ts';
import { decodeMessage } from '../../statements/message.ts';
import type { Signed, Verify } from '../../statements/signed.ts';
import { tryVerifyFrom, weakQuorum } from '../certificate.ts';
import type { Evidence } from '../record.ts';
import { type HelloReply, isRefusal, type Reply } from '../requests.ts';
import { answerNonce, isEarlierEpoch, verifyEvidence } from '../rollback-evidence.ts';
import { type CoordinatorMachine, gather, type Timeouts } from './gather.ts';

/**
 * Returns how many other members must vouch, unless the fleet entry asks for more. Fewer could all have
 * missed a vote that was used.
 */
export function answersToRejoin(fleet: Fleet): number {
  return weakQuorum(fleet);
}

export interface RejoinOptions {
  /** Id of this member. */
  readonly self: Id;
  readonly hello: Signed;
  /** All signed statements of the other members that this member remembers. */
  readonly memory: readonly Signed[];
  /** Number of other members that must vouch. */
  readonly answers: number;
  /**
   * Tells whether this process itself made this commit sequence. That can happen because a token of class
   * `device` votes while the others are still being asked.
   */
  isOwn(sequence: bigint): boolean;
}

/** The fields that all results of `rejoin` have. */
interface VerdictBase {
  /**
   * Sequences of the members that answered. A token that was rolled back votes only on generations that got
   * their votes after these.
   */
  readonly newSince: ReadonlyMap<Id, bigint>;
  /** The rollback evidence that the other members sent. The driver must store it before it does anything else. */
  readonly memory: readonly Signed[];
  /**
   * Sequence of the latest fleet entry that readmitted this member, from its own earlier statements: its
   * token may have forgotten it.
   */
  readonly readmitted: number;
}

export type RejoinVerdict = VerdictBase &
  (
    | { readonly kind: 'rejoined' }
    /**
     * The member signed this vote, a quorum used it, and the token does not know it. If `above` is given, the
     * next epoch must be above it.
     */
    | { readonly kind: 'rolled-back'; readonly vote: Evidence; readonly above?: bigint }
    /**
     * The token lost only its last start, as it can after a power cut if the device does not sync. The next
     * epoch must be above that start's: then nobody accepts votes from the lost start (rule 2).
     */
    | { readonly kind: 'start-lost'; readonly above: bigint }
    | { readonly kind: 'undecided'; readonly vouching: number }
  );

export function* rejoin(
  fleet: Fleet,
  verify: Verify,
  options: RejoinOptions,
  timeouts: Timeouts,
): CoordinatorMachine<RejoinVerdict> {
  const { self, hello, memory, answers, isOwn } = options;
  const { nonce, found, started } = decodeMessage('node/hello', hello.bytes);
  const others = fleet.nodes.map((node) => node.id).filter((node) => node !== self);
  const helloReplies: HelloReply[] = [];
  const counts = (signed: Signed, from: Id) =>
    tryVerifyFrom('node/hello-answer', signed, from, fleet, verify) !== undefined;
  const { said: replies } = yield* gather(others, { op: 'hello', hello, memory }, timeouts, {
    enough: others.length,
    counts,
  });
  const fresh = replies.flatMap(({ node, signed }) => {
    const answer = tryVerifyFrom('node/hello-answer', signed, node, fleet, verify);
    const expected = answerNonce(nonce, isHelloReply(signed) ? signed.memory : []);
    if (answer?.subject !== self || !equalBytes(answer.nonce, expected)) return [];
    if (isHelloReply(signed)) helloReplies.push(signed);
    return [answer];
  });
  const newSince = new Map(fresh.map((answer) => [answer.signer, answer.sequence]));
  const theirMemory = helloReplies.flatMap((reply) => reply.memory);
  // Include what this member's own store remembers: the store may be newer than the token.
  const own = verifyEvidence({ fleet, verify }, [...memory, ...theirMemory]).filter(
    ({ signer, sequence }) => signer === self && !isOwn(sequence),
  );
  const starts = own
    .filter(({ kind }) => kind === 'start')
    .map(({ by }) => decodeMessage('node/hello', by.bytes).readmitted);
  const common = { newSince, memory: theirMemory, readmitted: Math.max(0, ...starts) };
  const lost = own
    .filter(({ sequence }) => !isEarlierEpoch(sequence, started))
    .map(({ sequence }) => sequence);
  const above = lost.length === 0 ? undefined : lost.reduce((a, b) => (a > b ? a : b));
  const vote = own.find(({ kind, sequence }) => kind === 'vote' && sequence > found);
  if (vote !== undefined)
    return { ...common, kind: 'rolled-back', vote, ...(above !== undefined && { above }) };
  if (above !== undefined) return { ...common, kind: 'start-lost', above };
  const vouching = fresh.filter((answer) => answer.vouches).length;
  return vouching >= answers ? { ...common, kind: 'rejoined' } : { ...common, kind: 'undecided', vouching };
}

function isHelloReply(reply: Reply): reply is HelloReply {
  return !isRefusal(reply) && 'memory' in reply;
}
