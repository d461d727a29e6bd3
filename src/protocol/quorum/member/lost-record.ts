/** Compares a record with the token (docs/spec/protocol.md, "Lost records"). */
import type { Registration } from '../../registration/registration.ts';
import { decodeMessage } from '../../statements/message.ts';
import { type Counters, isExhausted, isGuessable } from '../counters.ts';
import type { Proof } from '../record.ts';

/**
 * Tells whether a record is so far behind the token that this member votes on no guess: it lacks the
 * active generation, or the success that the next guess needs (attempt.ts).
 * @param registration the record's registration, if it has one
 */
export function isBehindToken(
  counters: Counters,
  { confirmation }: Proof,
  registration: Registration | undefined,
): boolean {
  if (registration?.generation !== counters.active) return counters.active > (registration?.generation ?? 0);
  const { guesses } = registration.core.policy;
  if (counters.cleared === 0 || !isGuessable(guesses) || isExhausted(counters, guesses)) return false;
  const cleared = confirmation ? decodeMessage('unlock/confirm', confirmation.confirm.bytes).attempt : 0;
  return isExhausted({ tried: counters.tried, cleared }, guesses);
}
