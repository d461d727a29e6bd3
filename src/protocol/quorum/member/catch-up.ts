/**
 * Applies another member's proof of a slot during catch-up. Each part is verified as untrusted input. A part that
 * does not verify is refused and changes nothing.
 */
import { HoldfastError } from '../../base/errors.ts';
import { slotId } from '../../registration/slot.ts';
import { decodeMessage, type Message } from '../../statements/message.ts';
import { verifyAttemptCertificate } from '../certificate.ts';
import { afterCount, mustCount } from '../counters.ts';
import { type Machine, perform } from '../effects.ts';
import { storedAttempt, verifyLock } from '../proofs.ts';
import type { Cancelled, Certified, Proof, SlotRecord } from '../record.ts';
import { isRefusal, type Member } from '../requests.ts';
import { activate } from './activate.ts';
import { activeRegistrationFor } from './active-registration.ts';
import { cancel } from './cancel.ts';
import { confirm } from './confirm.ts';
import { learnLock } from './lock.ts';
import { areFromLatestEpochs, recordVotes } from './rollback.ts';

/** @throws `malformed`, `not-certified`, `not-signed`, `wrong-fleet` if the sender is faulty or lies */
export function* learn(member: Member, proof: Proof, mayLackShare = false): Machine<void> {
  // A proof does not say when its events happened, so the slot's history records them with an unknown time.
  const machine = learnParts(member, proof, mayLackShare);
  let step = machine.next();
  while (!step.done) {
    const effect = step.value;
    let result: unknown;
    try {
      result = yield effect.kind === 'save' && effect.event
        ? { ...effect, event: { ...effect.event, isLate: true } }
        : effect;
    } catch (error) {
      step = machine.throw(error);
      continue;
    }
    step = machine.next(result);
  }
}

function* learnParts(member: Member, proof: Proof, mayLackShare: boolean): Machine<void> {
  if (proof.activeRegistration !== undefined)
    yield* activate(member, proof.activeRegistration, mayLackShare || isLocked(member, proof), proof.copies);
  if (proof.confirmation !== undefined) yield* confirm(member, proof.confirmation);
  if (proof.attempt !== undefined) yield* learnAttempt(member, proof.attempt);
  if (proof.lock !== undefined) yield* learnLock(member, proof.lock);
  for (const cancelled of proof.cancels ?? []) yield* learnCancel(member, cancelled);
}

/**
 * Learns a cancellation, and skips it if its signature does not verify. A member that missed it while its
 * signing key was active cannot verify it any more, and a quorum has it anyway. If the member refused the
 * whole proof, the sender would never count as answering, and no lock could ever be certified.
 */
function* learnCancel(member: Member, cancelled: Cancelled): Machine<void> {
  const { slot } = decodeMessage('unlock/cancel', cancelled.cancel.bytes);
  const { record } = yield* perform('load', { slot });
  if (record === undefined || slotId(record.place) !== slot) return;
  try {
    yield* cancel(member, record.place, cancelled);
  } catch (error) {
    if (!(error instanceof HoldfastError && error.code === 'not-signed')) throw error;
  }
}

/** Counts a certified attempt here as well. Counters only rise, so a replay has no effect. */
function* learnAttempt(member: Member, { votes }: Certified): Machine<void> {
  const certified = verifyAttemptCertificate(votes, {}, member.fleet, member.verify);
  const voters = votes.map(({ bytes }) => decodeMessage('node/attempt-vote', bytes));
  const sinceRestart = yield* areFromLatestEpochs(member, voters);
  // Remember the votes first, whether or not the attempt counts here: rule 1 of rollback.ts needs them.
  // A member that has lost its store may have counted this attempt already. If it skipped the votes for that
  // reason, it would later vouch for a token that was rolled back to before them.
  yield* recordVotes(votes);
  const state = yield* perform('load', { slot: certified.slot });
  const registration = activeRegistrationFor(member, state, certified);
  if (isRefusal(registration)) return;
  const { slot, attempt } = certified;
  const { counters, record } = state;
  // A number beyond the allowed guesses means that this member has missed a success. It must learn that
  // confirmation first.
  if (attempt > counters.cleared + registration.core.policy.guesses) return;
  if (mustCount(counters, attempt, registration.core.policy.guesses))
    yield* perform('commit', { slot, counters: afterCount(counters, attempt) });
  // Rule 2 of rollback.ts: votes from before a restart may raise the number, but their certificate must not
  // be kept, because a kept one may be answered.
  if (!sinceRestart || attempt < counters.tried || hasCertificate(record, certified)) return;
  yield* perform('save', { slot, record: { place: registration.core.place, ...record, attempt: { votes } } });
}

/** Tells whether the certificate of this attempt, or of a later one, is stored here already. */
function hasCertificate(
  record: SlotRecord | undefined,
  { generation, attempt }: Message<'node/attempt-vote'>,
): boolean {
  const stored = storedAttempt(record);
  return stored?.generation === generation && stored.attempt >= attempt;
}

/**
 * Tells whether the proof has a lock certificate for its active registration.
 * @throws if its lock is not a valid certificate
 */
export function isLocked(
  member: Pick<Member, 'fleet' | 'verify'>,
  { activeRegistration, lock }: Proof,
): boolean {
  if (activeRegistration === undefined || lock === undefined) return false;
  return (
    verifyLock(member, lock).digest ===
    decodeMessage('unlock/activate', activeRegistration.activation.bytes).digest
  );
}
