/**
 * Quorum certificates: votes of q different members for the same statement. Anyone who knows the fleet can
 * verify one, so it does not matter who sent it.
 */
import type { Id } from '../base/bytes.ts';
import { fail } from '../base/errors.ts';
import { type Fleet, nodeOf } from '../fleet/fleet.ts';
import { followChain, INCARNATION_SHIFT, incarnationOf } from '../statements/chain.ts';
import type { Message, MessageType } from '../statements/message.ts';
import { matches, type Signed, tryVerify, type Verify, verifySigned } from '../statements/signed.ts';

type VoteType =
  | 'node/register-vote'
  | 'node/attempt-vote'
  | 'node/lock-statement'
  | 'node/withdrawal'
  | 'node/activation-ack'
  | 'node/confirmation-ack';

/** The fields in which a statement can name its signer's incarnation. */
type Claims = Partial<Message<'node/hello'> & Message<'node/live'> & Message<'node/spare'>>;

/**
 * Returns n-q: how many members may lie without harm. If more members than this say the same, at least one of
 * them is honest.
 */
export function maxFaulty({ nodes, quorum }: Fleet): number {
  return nodes.length - quorum;
}

/**
 * Returns n-q+1 (n nodes, quorum q): one more than the number of members that may lie. Any set of this size has an
 * honest member, and a member of every quorum. So if n-q+1 members know of no newer state, no quorum has stored
 * one. If n-q+1 refuse a request, no quorum accepts it.
 */
export function weakQuorum(fleet: Fleet): number {
  return maxFaulty(fleet) + 1;
}

/**
 * Verifies a statement that a member of this fleet signed, with any of its successive HSM tokens.
 * @throws `malformed`, `wrong-fleet`, `not-signed`
 */
export function verifyNodeStatement<T extends MessageType>(
  type: T,
  signed: Signed,
  fleet: Fleet,
  verify: Verify,
): Message<T> {
  const { bytes, signature, chain } = signed;
  const keyOf = (signer: Id) => {
    const node = nodeOf(fleet, signer);
    return node && followChain(fleet, node, chain, verify);
  };
  const message = verifySigned(type, { bytes, signature }, fleet.id, keyOf, verify);
  // The incarnation is the top byte of a sequence. If a replaced token could claim any, it could state a later
  // epoch than its successor's, and its votes would count again.
  const { started, sequence = started, incarnation } = message as Claims;
  const claimed = sequence === undefined ? incarnation : Number(sequence >> INCARNATION_SHIFT);
  if (claimed !== undefined && claimed !== incarnationOf(signed))
    fail('not-signed', `this ${type} names another incarnation than the one that signed it`);
  // Anybody can show a spare's chain. Only a statement that the spare itself signed proves that it has taken over.
  if (chain) fleet.successors.noteInForce(message.signer, incarnationOf(signed));
  return message;
}

/** Verifies a statement of the member `from`. Returns undefined if it fails: the member counts as unreachable. */
export function tryVerifyFrom<T extends MessageType>(
  type: T,
  signed: Signed,
  from: Id,
  fleet: Fleet,
  verify: Verify,
): Message<T> | undefined {
  const statement = tryVerify(() => verifyNodeStatement(type, signed, fleet, verify));
  return statement?.signer === from ? statement : undefined;
}

/**
 * Verifies a quorum certificate.
 * @param expected what all votes must say; other fields, such as the sequence, may differ
 * @returns the votes, at least q, each of another member
 * @throws `not-certified`, and the errors of `verifySigned`
 */
export function verifyCertificate<T extends VoteType>(
  type: T,
  votes: readonly Signed[],
  expected: Partial<Message<T>>,
  fleet: Fleet,
  verify: Verify,
): readonly Message<T>[] {
  // Check the number first, so that nobody can make this node verify thousands of signatures.
  if (votes.length < fleet.quorum || votes.length > fleet.nodes.length) {
    fail('not-certified', `expected ${fleet.quorum} to ${fleet.nodes.length} votes`, { got: votes.length });
  }
  const read = votes.map((vote) => verifyNodeStatement(type, vote, fleet, verify));
  const signers = new Set<Id>(read.map((vote) => vote.signer));
  if (signers.size !== votes.length) fail('not-certified', 'the same member votes twice');
  for (const vote of read) {
    for (const [field, value] of Object.entries(expected)) {
      if (vote[field as keyof Message<T>] !== value)
        fail('not-certified', `a ${type} has a different ${field}`);
    }
  }
  return read;
}

/**
 * Verifies the quorum certificate of one attempt. All votes must name the same blinded element.
 * @throws the errors of `verifyCertificate`
 */
export function verifyAttemptCertificate(
  votes: readonly Signed[],
  expected: Partial<Message<'node/attempt-vote'>>,
  fleet: Fleet,
  verify: Verify,
): Message<'node/attempt-vote'> {
  const [first, ...others] = verifyCertificate('node/attempt-vote', votes, expected, fleet, verify);
  if (first === undefined) return fail('not-certified', 'no votes');
  const { slot, generation, digest, attempt, element } = first;
  const same = (vote: Message<'node/attempt-vote'>) =>
    matches(vote, { slot, generation, digest, attempt, element });
  return others.every(same) ? first : fail('not-certified', 'the votes are for different attempts');
}
