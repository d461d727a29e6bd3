/**
 * Decides which attempt number a member accepts next (docs/spec/protocol.md, "Choosing numbers"). It votes for its
 * last number plus one if that last attempt was a success, or was certified by a quorum. Otherwise, and for every
 * larger step, the client must show statuses of n-q+1 members that have counted the previous number. At most n-q
 * members lie, so at least one honest member has counted it.
 *
 * Without this rule, a thief with the login could send one attempt with number 10, which would use up all guesses
 * at once and avoid every delay. A thief who also has one node could spread votes over the members, until no number
 * is left that a quorum would accept.
 *
 * A recovery code has more numbers than anybody can use up, so for it a member accepts any number within a limited
 * step above its own.
 */

import type { Registration } from '../../registration/registration.ts';
import { decodeMessage } from '../../statements/message.ts';
import { matches, type Signed, tryVerify } from '../../statements/signed.ts';
import { maxFaulty, verifyAttemptCertificate, verifyNodeStatement } from '../certificate.ts';
import { maxStep } from '../counters.ts';
import type { SlotState } from '../effects.ts';
import { storedAttempt } from '../proofs.ts';
import type { Member } from '../requests.ts';

/** Tells whether the member accepts this attempt number without seeing statuses of other members. */
export function followsOwnNumber(
  member: Member,
  state: SlotState,
  registration: Registration,
  attempt: number,
): boolean {
  const step = maxStep(registration.core.policy.guesses);
  return attempt <= state.counters.tried + step && (step > 1 || isSettled(member, state, registration));
}

/** Tells whether the last number that this member counted was a success, or was certified by a quorum. */
function isSettled(
  member: Member,
  { counters: { tried, cleared }, record }: SlotState,
  { slot, generation, digest }: Registration,
): boolean {
  if (tried <= cleared) return true;
  const attempt = storedAttempt(record)?.attempt;
  if (attempt === undefined || attempt < tried) return false;
  // Do not trust the disk: only a valid certificate settles a number.
  const votes = record?.attempt?.votes ?? [];
  const check = () =>
    verifyAttemptCertificate(votes, { slot, generation, digest, attempt }, member.fleet, member.verify);
  return tryVerify(check) !== undefined;
}

/**
 * Tells whether more than `maxFaulty` members signed that they have counted this number. Counters only rise, so an
 * old status proves it as well.
 * @param statuses node/status statements from anybody; those that do not verify are ignored
 */
export function statusesProveCounted(
  member: Member,
  { slot, generation, digest }: Registration,
  attempt: number,
  statuses: readonly Signed[],
): boolean {
  const signers = verifiedStatuses(member, statuses)
    .map(({ bytes }) => decodeMessage('node/status', bytes))
    .filter((status) => matches(status, { slot, generation, digest }) && status.tried >= attempt)
    .map(({ signer }) => signer);
  return new Set(signers).size > maxFaulty(member.fleet);
}

export function verifiedStatuses({ fleet, verify }: Member, statuses: readonly Signed[]): Signed[] {
  return statuses
    .slice(0, fleet.nodes.length)
    .filter((signed) => tryVerify(() => verifyNodeStatement('node/status', signed, fleet, verify)));
}
