/**
 * Delays guesses at a passcode. After some wrong guesses in a row, a member counts the next one only after
 * the tenant's delay, which grows with each further one. A guess that comes too soon is refused and costs
 * nothing. The refusal is signed, so that a client waits only if members say so. Recovery methods that cannot be
 * guessed have no delay.
 *
 * The length of a delay follows from the token's counters. Each member measures the time since its token counted the
 * last guess twice: in its process, and as a saved waiting time (cooling-off.ts) that outlives a restart. Neither
 * is more than has really passed, so the larger one counts (docs/spec/protocol.md, "Delays between guesses").
 */

import type { Registration } from '../../registration/registration.ts';
import type { Message } from '../../statements/message.ts';
import { type Counters, GUESSES_LEFT, isExhausted, isGuessable } from '../counters.ts';
import { type Machine, perform, type SlotState } from '../effects.ts';
import { eraOf } from '../eras.ts';
import type { Moment, SlotRecord, WaitProgress } from '../record.ts';
import { isRefusal, type Member, type MemberRequest, type Refusal, type Reply, refuse } from '../requests.ts';
import { verifyRequest } from '../verify-request.ts';
import { activeRegistration } from './active-registration.ts';
import { checkpoint, passedMs, startWaiting } from './cooling-off.ts';
import { signStatement } from './sign.ts';

/** What the delays of one slot depend on. */
export interface DelayedSlot {
  readonly guessDelaysMs: readonly number[];
  /** As the token holds them. */
  readonly counters: Counters;
  readonly record: SlotRecord | undefined;
  readonly registration: Registration;
}

/** @returns milliseconds until the attempt may be counted; 0 for now */
export function guessDelayMs(
  { guessDelaysMs, now }: Member,
  { counters, record, sinceCountedMs }: SlotState,
  registration: Registration,
  attempt: number,
): number {
  const saved = savedProgress(record, counters);
  const waitedMs = Math.max(sinceCountedMs, saved === undefined ? 0 : passedMs(saved, now));
  const delayMs = totalDelayMs({ guessDelaysMs, counters, record, registration }, attempt);
  return Math.max(0, Math.ceil(delayMs - waitedMs));
}

/**
 * Adds up the delays of all numbers from the member's next one to `attempt`. (Attack: a coordinator asks the members
 * in turn, so that each skips a number, and with it a delay.)
 */
function totalDelayMs(slot: DelayedSlot, attempt: number): number {
  const { place, policy } = slot.registration.core;
  if (place.method.kind !== 'passcode') return 0;
  // If guesses are unlimited, clients skip numbers freely.
  const first = isGuessable(policy.guesses) ? slot.counters.tried + 1 : attempt;
  let totalMs = 0;
  for (let number = first; number <= attempt; number += 1) totalMs += delayBeforeMs(slot, number);
  return totalMs;
}

/**
 * Every number since the last success counts as a wrong guess. That includes an attempt which ended without a quorum,
 * and the numbers that a readmission skipped: otherwise the last guesses could be used up in seconds.
 */
function delayBeforeMs(slot: DelayedSlot, attempt: number): number {
  const { guessDelaysMs, counters } = slot;
  const wrongGuesses = attempt - 1 - counters.cleared;
  if (wrongGuesses <= 0 || isFirstAfterReadmission(slot, attempt)) return 0;
  return guessDelaysMs[Math.min(wrongGuesses, guessDelaysMs.length) - 1] ?? 0;
}

/**
 * Tells whether an attempt is the first of those that a readmission has left. The later ones are never exempt, so
 * neither further readmissions nor an old disk can hurry the last guesses.
 */
function isFirstAfterReadmission({ counters, record, registration }: DelayedSlot, attempt: number): boolean {
  const { generation, core } = registration;
  const raised = record?.raised;
  if (raised?.generation !== generation || raised.entry <= eraOf(generation)) return false;
  const guessesLeft = counters.cleared + core.policy.guesses - raised.tried;
  return attempt === raised.tried + 1 && guessesLeft === GUESSES_LEFT;
}

/** Returns the saved progress if it is about the token's latest guess. That of an old disk is about an earlier one. */
function savedProgress(
  record: SlotRecord | undefined,
  { active, tried }: Counters,
): WaitProgress | undefined {
  const saved = record?.guessDelay;
  return saved?.generation === active && saved.tried === tried ? saved.waited : undefined;
}

function withWaited(record: SlotRecord, { active, tried }: Counters, waited: WaitProgress): SlotRecord {
  return { ...record, guessDelay: { generation: active, tried, waited } };
}

/**
 * Starts, advances or drops the saved progress of the slot's delay.
 * @returns the same record if nothing has to be saved
 */
export function withGuessDelay(slot: DelayedSlot & { readonly record: SlotRecord }, now: Moment): SlotRecord {
  const { record, counters } = slot;
  const saved = savedProgress(record, counters);
  if (saved !== undefined && counters.tried > counters.cleared) {
    const waited = unfinishedDelay(slot) ? checkpoint(saved, now) : saved;
    return waited === saved ? record : withWaited(record, counters, waited);
  }
  if (delayOfNextMs(slot, 1) > 0) return withWaited(record, counters, startWaiting(now));
  const { guessDelay, ...rest } = record;
  return guessDelay === undefined ? record : rest;
}

/**
 * Returns the saved progress of a delay as long as saving more can matter. It covers several guesses, because this
 * member may miss some that end without a certificate.
 */
export function unfinishedDelay(slot: DelayedSlot): WaitProgress | undefined {
  const saved = savedProgress(slot.record, slot.counters);
  return saved !== undefined && saved.passedMs < delayOfNextMs(slot, GUESSES_LEFT) ? saved : undefined;
}

/** Returns the total delay of the next `count` guesses, or of as many as are left. */
function delayOfNextMs(slot: DelayedSlot, count: number): number {
  const { counters, registration } = slot;
  if (registration.generation !== counters.active) return 0;
  const last = counters.cleared + registration.core.policy.guesses;
  return totalDelayMs(slot, Math.min(counters.tried + count, last));
}

/**
 * Starts to save the progress of a delay for a member that has missed a guess. Its own next number may have no
 * delay, and then the driver has saved none.
 */
export function* noteMissedGuess(
  { now }: Member,
  { counters, record }: SlotState,
  { slot, attempt }: Pick<WaitSubject, 'slot' | 'attempt'>,
): Machine<void> {
  const hasMissed = counters.tried > counters.cleared && attempt > counters.tried + 1;
  if (hasMissed && record !== undefined && savedProgress(record, counters) === undefined)
    yield* perform('save', { slot, record: withWaited(record, counters, startWaiting(now)) });
}

type WaitSubject = Pick<Message<'node/wait'>, 'slot' | 'generation' | 'digest' | 'attempt' | 'nonce'>;

/** Returns the signed refusal of a guess that comes too soon. Like every refusal it changes nothing. */
export function* refuseTooSoon(
  member: Member,
  { slot, generation, digest, attempt, nonce }: WaitSubject,
  leftMs: number,
): Machine<Refusal> {
  const statement = yield* signStatement(member, 'node/wait', {
    slot,
    generation,
    digest,
    attempt,
    nonce,
    waitMs: leftMs,
  });
  const refusal = refuse('rate-limited', 'it is too soon for the next guess', {
    secondsLeft: Math.ceil(leftMs / 1000),
  });
  return { ...refusal, statement };
}

/**
 * Returns the time until this member may sign a lock statement. Until then, the confirmation of the last
 * guess can still arrive.
 */
function untilLockMs({ lockDelayMs }: Member, { sinceCountedMs }: SlotState): number {
  return Math.max(0, Math.ceil(lockDelayMs - sinceCountedMs));
}

/** Tells a client how long the next guess has to wait, before it guesses. */
export function* reportWait(member: Member, request: MemberRequest & { op: 'wait' }): Machine<Reply> {
  const { slot, nonce } = verifyRequest(member, request, 'wait');
  const state = yield* perform('load', { slot });
  const registration = activeRegistration(member, state);
  if (isRefusal(registration)) return registration;
  const { generation, digest } = registration;
  const attempt = state.counters.tried + 1;
  const leftMs = isExhausted(state.counters, registration.core.policy.guesses)
    ? untilLockMs(member, state)
    : guessDelayMs(member, state, registration, attempt);
  return yield* signStatement(member, 'node/wait', {
    slot,
    generation,
    digest,
    attempt,
    nonce,
    waitMs: leftMs,
  });
}
