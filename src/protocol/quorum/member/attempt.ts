/**
 * Handles an attempt: counts it, then answers. First, each member counts the attempt in its token and votes.
 * With the votes of a quorum, each member answers, and answering counts the attempt as well. No member learns
 * here whether the guess was right.
 */

import type { Id } from '../../base/bytes.ts';
import type { Registration } from '../../registration/registration.ts';
import { isDataSlot } from '../../registration/slot.ts';
import { decodeMessage, type Message } from '../../statements/message.ts';
import { hash, type Signed, tryVerify } from '../../statements/signed.ts';
import { verifyCertificate } from '../certificate.ts';
import {
  afterCount,
  afterGuess,
  isExhausted,
  isGuessable,
  mayAnswer,
  mayVote,
  mustCount,
} from '../counters.ts';
import { type Machine, perform, type SlotState } from '../effects.ts';
import { storedAttempt, verifyByUnlockKey } from '../proofs.ts';
import { isRefusal, type Member, type MemberRequest, type Refusal, type Reply, refuse } from '../requests.ts';
import { isSameEpoch } from '../rollback-evidence.ts';
import { requireProven, signedElementHash, verifyRequest } from '../verify-request.ts';
import { activeRegistrationFor, lacksShare } from './active-registration.ts';
import { checkCoolingOff } from './announce.ts';
import { accountOfOne } from './authority.ts';
import { guessDelayMs, noteMissedGuess, refuseTooSoon } from './guess-delay.ts';
import { followsOwnNumber, statusesProveCounted, verifiedStatuses } from './next-number.ts';
import { refuseVote } from './not-voting.ts';
import { awaitsReadmission } from './readmission.ts';
import { areFromLatestEpochs, mayVoteOn, recordVotes } from './rollback.ts';
import { signStatement, storedStatement } from './sign.ts';
import { guessEvent } from './slot-events.ts';

/** The fields that identify one guess. Votes, answers and refusals all name them. */
type Attempt = Pick<Message<'node/attempt-vote'>, 'slot' | 'generation' | 'digest' | 'attempt' | 'element'>;

/** First round: counts the guess in the token, and votes for it. */
export function* voteForAttempt(
  member: Member,
  request: MemberRequest & { op: 'attempt-vote' },
): Machine<Reply> {
  const { guess, nonce } = verifyAttemptRequest(member, request);
  const { slot, generation, digest, attempt, element } = guess;
  const state = yield* perform('load', { slot });
  const registration = guessableRegistration(member, state, guess);
  if (isRefusal(registration)) return registration;
  const waiting = yield* awaitObjection(member, state, registration, request.element);
  if (waiting !== undefined) return waiting;
  const { counters, record } = state;

  const stored = storedStatement(member, 'node/attempt-vote', record?.attemptVote, guess);
  // A vote from before the last start would make the certificate invalid (rule 2 of rollback.ts), so sign a
  // new one.
  if (
    stored !== undefined &&
    isSameEpoch(decodeMessage('node/attempt-vote', stored.bytes).sequence, state.sequence)
  )
    return stored;
  if (!mayVoteOn(member, state, registration)) return refuseVote(state.membership);
  const mark = yield* perform('mark', { slot, element });
  if (counters.tried === attempt && counters.guess === mark)
    return yield* voteAgain(member, guess, state, stored === undefined);

  const { guesses } = registration.core.policy;
  const shown = followsOwnNumber(member, state, registration, attempt) ? undefined : request.shown;
  const isInRange =
    mayVote(counters, attempt, guesses) &&
    (shown === undefined || statusesProveCounted(member, registration, attempt - 1, shown));
  if (!isInRange) return yield* refuseNumber(member, state, guesses, guess, nonce);
  if (awaitsReadmission(member, counters, registration, attempt))
    return refuse('no-quorum', 'this member has yet to follow the latest readmission', { starting: true });
  const isPasscode = registration.core.place.method.kind === 'passcode';
  const leftMs = isPasscode
    ? guessDelayMs(member, state, registration, attempt)
    : yield* perform('rateLimit', { slot, device: request.caller.clientKeyId });
  if (leftMs > 0) {
    if (isPasscode) yield* noteMissedGuess(member, state, guess);
    return yield* refuseTooSoon(member, { ...guess, nonce }, leftMs);
  }
  // Check the element before counting anything: an invalid element, or one that hides a second guess, must
  // not cost the owner a guess. Members that answer need not check it again. The certificate names these
  // bytes, and at least one of its voters has checked them.
  requireProven(member, request.element);

  // Store the statuses in the record. Without a certificate, only they can prove the count to a successor
  // token (resync/merge.ts).
  const { shown: _, ...before } = { place: request.caller.place, ...record };
  const kept = shown === undefined ? before : { ...before, shown: verifiedStatuses(member, shown) };
  if (shown !== undefined) yield* perform('save', { slot, record: kept });

  // Invariants 1 and 3: count the guess in the token before any message about it leaves the node.
  let { sequence } = state;
  if (mustCount(counters, attempt, guesses)) {
    const counted = afterGuess(counters, attempt, { element: request.element, mark });
    sequence = yield* perform('commit', { slot, counters: counted });
  }
  const vote = yield* signStatement(member, 'node/attempt-vote', { ...guess, sequence });
  yield* perform('save', {
    slot,
    record: { ...kept, attemptVote: vote },
    event: guessEvent(generation, digest, counters, attempt, record),
  });
  return vote;
}

/**
 * Signs the vote again for the guess that the token counted last. That guess is already counted, so the delay
 * between guesses does not apply. Without this, each restart of a member during an attempt would cost the owner
 * another number.
 * @param isUnrecorded whether the store lacks the vote. The member may have died after its token counted the
 *   guess and before the disk had it, and then the slot's history lacks the guess.
 */
function* voteAgain(
  member: Member,
  guess: Attempt,
  { counters, record, sequence }: SlotState,
  isUnrecorded: boolean,
): Machine<Signed> {
  const { slot, generation, digest, attempt } = guess;
  const vote = yield* signStatement(member, 'node/attempt-vote', { ...guess, sequence });
  const event = isUnrecorded && { event: guessEvent(generation, digest, counters, attempt, record) };
  if (record !== undefined)
    yield* perform('save', { slot, record: { ...record, attemptVote: vote }, ...event });
  return vote;
}

/** Second round: verifies the quorum's votes, and evaluates the blinded element with this member's share. */
export function* answerAttempt(member: Member, request: MemberRequest & { op: 'answer' }): Machine<Reply> {
  const { guess, nonce } = verifyAttemptRequest(member, request);
  const { slot, attempt } = guess;
  const votes = verifyCertificate('node/attempt-vote', request.votes, guess, member.fleet, member.verify);
  const state = yield* perform('load', { slot });
  const registration = guessableRegistration(member, state, guess);
  if (isRefusal(registration)) return registration;
  // Check again, because votes cannot be withdrawn: the owner may have cancelled a recovery by contacts since the
  // members voted for it.
  const waiting = yield* awaitObjection(member, state, registration, request.element);
  if (waiting !== undefined) return waiting;
  const { counters, record } = state;
  const { guesses } = registration.core.policy;
  if (!mayAnswer(counters, attempt, guesses))
    return yield* refuseNumber(member, state, guesses, guess, nonce);
  // Refuse before counting anything: a refusal must not cost a guess.
  if (lacksShare(member, registration)) {
    if (isExhausted(counters, guesses)) return yield* refuseNumber(member, state, guesses, guess, nonce);
    return refuse('share-refused', 'this member has no share of that registration: send it with its shares');
  }

  let { sequence } = state;
  if (counters.tried < attempt || !wasCertified(state, guess)) {
    if (!(yield* areFromLatestEpochs(member, votes))) {
      return refuse('not-certified', 'a vote of this quorum certificate is from before its member restarted');
    }
    yield* recordVotes(request.votes);
    // Answering counts the attempt too, because this member may not have been asked for its vote.
    if (mustCount(counters, attempt, guesses))
      sequence = yield* perform('commit', { slot, counters: afterCount(counters, attempt) });
    // Store the certificate of the latest attempt number, which other members need to catch up.
    if (counters.tried <= attempt)
      yield* perform('save', {
        slot,
        record: { place: request.caller.place, ...record, attempt: { votes: request.votes } },
      });
  }
  const evaluated = yield* perform('evaluate', { registration, element: request.element });
  return yield* signStatement(member, 'node/answer', { ...guess, nonce, evaluated, sequence });
}

/**
 * Returns the active registration if it can be guessed. A deletion cannot: the guess would be counted and
 * never answered.
 */
function guessableRegistration(
  member: Member,
  state: SlotState,
  requested: { generation: number; digest: Id; attempt: number },
): Registration | Refusal {
  const registration = activeRegistrationFor(member, state, requested);
  if (isRefusal(registration)) return registration;
  if (registration.core.tombstone) return refuse('not-found', 'what was registered here is deleted');
  if (lacksConfirmation(member, state, registration, requested.attempt))
    return refuse('unknown-generation', 'the store lacks the last success that the token counts');
  // Refuse guesses at a passkey's slot. Otherwise somebody with the login and a passkey's leaked value could
  // send it as a guess, and would get the key without the authenticator.
  const { method } = registration.core.place;
  if (method.kind === 'passkey') return refuse('not-allowed', 'a passkey needs an assertion, not a guess');
  return isDataSlot(method) ? refuse('not-allowed', 'this slot is no recovery method') : registration;
}

/**
 * Makes a recovery by contacts wait for a cancellation, as an announced change does (docs/spec/protocol.md, "Recovery
 * contacts"). The announcement names the blinded element, which only somebody with the contacts' codes can make.
 * Otherwise a thief could let the waiting time pass first, and ask the contacts when the owner has stopped looking.
 * The announcement is stored under the next generation, so that a new registration removes it.
 */
function* awaitObjection(
  member: Member,
  state: SlotState,
  current: Registration,
  element: Uint8Array,
): Machine<Refusal | undefined> {
  const { slot, generation, core } = current;
  if (core.place.method.kind !== 'contacts') return undefined;
  requireProven(member, element);
  const request = { slot, generation: generation + 1, digest: hash(element), change: 'recovery' } as const;
  const record = { place: core.place, ...state.record };
  return yield* checkCoolingOff(member, state, record, accountOfOne(current), request);
}

/**
 * Tells whether an attempt relies on a success that the token has counted, but that the registration's record does
 * not prove. The token stores only the generation number, and a vote of a compromised or old token can certify two
 * registrations for one generation. A hostile server could then load the thief's registration to confirm a success,
 * and switch to the owner's, at which the thief would have ten new guesses each time.
 */
function lacksConfirmation(
  member: Member,
  { counters, record }: SlotState,
  registration: Registration,
  attempt: number,
): boolean {
  const { guesses } = registration.core.policy;
  if (!isGuessable(guesses)) return false;
  if (attempt <= guesses || attempt > counters.cleared + guesses) return false;
  const confirm = record?.confirmation?.confirm;
  if (confirm === undefined) return true;
  const success = tryVerify(() => verifyByUnlockKey('unlock/confirm', confirm, registration, member));
  return success?.digest !== registration.digest || attempt > success.attempt + guesses;
}

/** @throws the errors of `verifyRequest` and `signedElementHash` */
function verifyAttemptRequest(
  member: Member,
  request: MemberRequest & { op: 'attempt-vote' | 'answer' },
): { readonly guess: Attempt; readonly nonce: Uint8Array } {
  const requested = verifyRequest(member, request, 'attempt');
  const { slot, generation, digest, attempt, nonce } = requested;
  const element = signedElementHash(requested, request.element);
  return { guess: { slot, generation, digest, attempt, element }, nonce };
}

/**
 * Tells whether this member accepted this very attempt before. It may answer it again, so a lost reply costs
 * no guess.
 */
function wasCertified({ record }: SlotState, { attempt, element }: Attempt): boolean {
  const stored = storedAttempt(record);
  return stored?.attempt === attempt && stored.element === element;
}

/** Refuses an attempt number, with a signature: a client gives a number up only for signed refusals. */
function* refuseNumber(
  member: Member,
  { counters }: SlotState,
  guesses: number,
  guess: Attempt,
  nonce: Uint8Array,
): Machine<Refusal> {
  const { tried, cleared } = counters;
  const statement = yield* signStatement(member, 'node/refusal', { ...guess, nonce, tried, cleared });
  const evidence = { tried, cleared, guesses };
  return isExhausted(counters, guesses)
    ? { ...refuse('locked', 'all guesses are used up', evidence), statement }
    : { ...refuse('attempt-out-of-range', 'expected the next attempt number', evidence), statement };
}
