/**
 * Protects against the rollback of tokens. Tokens of class `host` are files on a disk, and a disk can be
 * rolled back: then the token forgets votes that it gave. Three rules make such a member harmless (after
 * ROTE, USENIX Security 2017; proof in docs/spec/protocol.md, "Rollback"):
 *
 * 1. A commit sequence counts every change of a token. Its upper half, the *epoch*, rises with every start.
 *    The other members remember the latest vote of this member that was used, with the statement that proves
 *    it. After a start the member asks them (coordinator/rejoin.ts). If any of them shows a vote that the token
 *    does not know, the member is quarantined. The token stores the sequence at which the others last vouched
 *    for it, and keeps it over several starts: otherwise a second start would hide what the first one found
 *    missing.
 * 2. The others also remember the latest start, separately from the votes, so that neither hides the other. A
 *    member accepts a new quorum certificate (of an attempt or a lock) only if no vote in it is from an
 *    earlier epoch than the latest known one of its signer. So a vote that was held back while its signer's
 *    token was rolled back is worthless.
 * 3. In quarantine, a member votes only on generations that began afterwards: every register vote in their
 *    quorum certificate is later than its signer's sequence at the beginning of the quarantine. Any two
 *    quorums have a common member, and no member votes twice in a generation. So no earlier certificate of
 *    this generation exists, and the token cannot have forgotten anything about it.
 */

import type { Registration } from '../../registration/registration.ts';
import { incarnationOf } from '../../statements/chain.ts';
import { decodeMessage, type Message, typeOf } from '../../statements/message.ts';
import type { Signed } from '../../statements/signed.ts';
import { verifyNodeStatement } from '../certificate.ts';
import { type Machine, perform, type SlotState } from '../effects.ts';
import { registrationOf } from '../proofs.ts';
import type { Evidence } from '../record.ts';
import type { HelloReply, Member, MemberRequest } from '../requests.ts';
import { isFenced } from '../resync/limits.ts';
import {
  answerNonce,
  decodeEvidence,
  isEarlierEpoch,
  startsId,
  verifyEvidence,
} from '../rollback-evidence.ts';
import { signStatement } from './sign.ts';

/** For rule 1: remembers verified votes that are used from here on. */
export function* recordVotes(votes: readonly Signed[]): Machine<void> {
  yield* perform('saveEvidence', { evidence: votes.flatMap((vote) => decodeEvidence(vote) ?? []) });
}

/**
 * Stores the rollback evidence that another member sent, if it is newer than the stored evidence. Of two starts
 * with the same epoch, the first one stays. Members exchange these statements with every hello, so one with an
 * empty store has them before it vouches.
 *
 * Only a member's own signature is evidence about it. Otherwise one lying member could claim a false sequence in
 * each answer to a hello, and so put every member that restarts into quarantine.
 */
export function* mergeEvidence(member: Member, statements: readonly Signed[]): Machine<void> {
  const newer: Evidence[] = [];
  for (const evidence of verifyEvidence(member, statements)) {
    const { node, kind, sequence } = evidence;
    const lastSequence = yield* perform('lastSequence', { node });
    if (kind === 'vote' && sequence > lastSequence) newer.push(evidence);
    if (
      kind === 'start' &&
      isEarlierEpoch(lastSequence, sequence) &&
      !hasForgottenReadmission(evidence.by, yield* perform('memory', {}))
    )
      newer.push(evidence);
  }
  if (newer.length > 0) yield* perform('saveEvidence', { evidence: newer });
}

/**
 * Tells whether a remembered hello of the same token states a later readmission than this one. That hello must not
 * be replaced. Otherwise a host could roll its token back to before the readmission, and restart it until its epoch
 * is the latest. The others would forget that it has used the readmission, and it could use it again.
 */
function hasForgottenReadmission(hello: Signed, memory: readonly Signed[]): boolean {
  const { signer, readmitted } = decodeMessage('node/hello', hello.bytes);
  return memory
    .filter(
      (statement) =>
        typeOf(statement.bytes) === 'node/hello' && incarnationOf(statement) === incarnationOf(hello),
    )
    .map(({ bytes }) => decodeMessage('node/hello', bytes))
    .some((earlier) => earlier.signer === signer && earlier.readmitted > readmitted);
}

/** Checks rule 2: no vote is from an earlier epoch than the latest known one of its signer. */
export function* areFromLatestEpochs(
  member: Member,
  votes: readonly Pick<Message<'node/attempt-vote'>, 'signer' | 'sequence'>[],
): Machine<boolean> {
  for (const { signer, sequence } of votes) {
    if (isFenced(member, { signer, sequence })) return false;
    if (isEarlierEpoch(sequence, yield* perform('lastSequence', { node: signer }))) return false;
    if (isEarlierEpoch(sequence, yield* perform('lastSequence', { node: startsId(signer) }))) return false;
  }
  return true;
}

/** Checks rule 3: whether this member may vote on attempts at the active registration. */
export function mayVoteOn(
  member: Member,
  { membership, record }: SlotState,
  registration: Registration,
): boolean {
  if (membership === 'full') return true;
  if (membership === 'none' || record?.activeRegistration === undefined) return false;
  if (registrationOf(record.activeRegistration, member.fleet).digest !== registration.digest) return false;
  return record.activeRegistration.votes.every(({ bytes }) => {
    const { signer, sequence } = decodeMessage('node/register-vote', bytes);
    const since = membership.newSince.get(signer);
    return since !== undefined && sequence > since;
  });
}

/**
 * Answers another member that has just started, with all statements that this member remembers. Before that,
 * it durably remembers the other's start.
 * @param merged true if this member has received the rollback evidence of enough other members since its own start;
 *   before that, it vouches for nobody
 */
export function* answerHello(
  member: Member,
  { hello, memory }: MemberRequest & { op: 'hello' },
  { sequence, merged }: Pick<SlotState, 'sequence'> & { readonly merged: boolean },
): Machine<HelloReply> {
  const { signer, nonce } = verifyNodeStatement('node/hello', hello, member.fleet, member.verify);
  yield* mergeEvidence(member, [hello, ...memory]);
  const remembered = yield* perform('memory', {});
  const answer = yield* signStatement(member, 'node/hello-answer', {
    subject: signer,
    nonce: answerNonce(nonce, remembered),
    vouches: merged && !hasForgottenReadmission(hello, remembered),
    sequence,
  });
  return { ...answer, memory: remembered };
}
