/**
 * Delays guesses at a passcode. After some wrong guesses in a row, a member counts the next one only after
 * the tenant's delay, which grows with each further one. A guess that comes too soon is refused and costs
 * nothing. The refusal is signed, so that a client waits only if members say so. Recovery methods that cannot be
 * guessed have no delay.
 *
 * Each member measures the time since the last guess that it counted, with the steady clock of its process.
 * So neither a coordinator, nor somebody who sets the machine's clock or rolls back its disk, can shorten the
 * delay. A restarted process begins the delay again, once (docs/spec/protocol.md, "Delays between guesses").
 */

import type { Registration } from '../../registration/registration.ts';
import type { Message } from '../../statements/message.ts';
import { isExhausted } from '../counters.ts';
import { type Machine, perform, type SlotState } from '../effects.ts';
import { isRefusal, type Member, type MemberRequest, type Refusal, type Reply, refuse } from '../requests.ts';
import { activeRegistration } from './active-registration.ts';
import { skippedIn } from './readmission.ts';
import { signStatement } from './sign.ts';
import { verifyRequest } from './verify-request.ts';

/** @returns milliseconds until the attempt may be counted; 0 for now */
export function guessDelayMs(
  { guessDelaysMs }: Member,
  { counters, record, sinceCountedMs }: SlotState,
  registration: Registration,
  attempt: number,
): number {
  // Count each attempt since the last success as a wrong guess, except the numbers that a readmission skipped.
  // This member cannot tell whether an attempt ended without a quorum.
  const wrongGuesses =
    attempt - 1 - counters.cleared - (record === undefined ? 0 : skippedIn(record, counters));
  if (registration.core.place.method.kind !== 'passcode' || wrongGuesses <= 0) return 0;
  const delayMs = guessDelaysMs[Math.min(wrongGuesses, guessDelaysMs.length) - 1] ?? 0;
  return Math.max(0, Math.ceil(delayMs - sinceCountedMs));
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
