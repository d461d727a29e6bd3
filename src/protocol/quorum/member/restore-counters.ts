/**
 * Restores counters that a member's token lost and its record still proves. A power cut can take the latest commits
 * from a token, and an operator can let a node start again without counters. Peers send a member only the proofs
 * that its record lacks, so the token must catch up from the record. Otherwise the account would look empty to this
 * member, and it would vote at once for a thief's registration.
 */

import type { Registration } from '../../registration/registration.ts';
import { decodeMessage } from '../../statements/message.ts';
import { type Signed, tryVerify } from '../../statements/signed.ts';
import { verifyAttemptCertificate } from '../certificate.ts';
import { afterActivation, afterConfirmation, afterCount, type Counters, mustCount } from '../counters.ts';
import { storedAttempt, verifyByUnlockKey, verifyLock } from '../proofs.ts';
import type { SlotRecord } from '../record.ts';
import type { Member } from '../requests.ts';

/**
 * @param record from the disk, which may be forged: only a proof that verifies changes a counter
 * @param registration the registration of the record, whose proof was verified
 * @returns the same object if the record proves no more than the token holds
 */
export function restoreCounters(
  member: Pick<Member, 'fleet' | 'verify'>,
  inToken: Counters,
  record: SlotRecord,
  registration: Registration,
): Counters {
  const { slot, generation, digest } = registration;
  if (generation < inToken.active) return inToken;
  let counters = generation > inToken.active ? afterActivation(inToken, generation) : inToken;
  const { confirmation, lock } = record;
  const verifyAttempt = (votes: readonly Signed[], attempt: number) =>
    verifyAttemptCertificate(votes, { slot, generation, digest, attempt }, member.fleet, member.verify);

  const success = confirmation && decodeMessage('unlock/confirm', confirmation.confirm.bytes);
  const isNewSuccess = success?.generation === generation && success.attempt > counters.cleared;
  // After signing a lock statement, a member accepts a success only with a quorum's acknowledgements, which
  // confirm.ts checks.
  if (confirmation && isNewSuccess && !counters.locked) {
    const proven = tryVerify(() => {
      verifyByUnlockKey('unlock/confirm', confirmation.confirm, registration, member);
      return verifyAttempt(confirmation.votes, success.attempt);
    });
    if (proven) counters = afterConfirmation(counters, success.attempt);
  }

  const guess = storedAttempt(record);
  if (
    guess?.generation === generation &&
    mustCount(counters, guess.attempt, registration.core.policy.guesses)
  ) {
    const proven = tryVerify(() => verifyAttempt(record.attempt?.votes ?? [], guess.attempt));
    if (proven) counters = afterCount(counters, guess.attempt);
  }

  if (generation === inToken.active || lock === undefined) return counters;
  return tryVerify(() => verifyLock(member, lock))?.digest === digest
    ? { ...counters, locked: true }
    : counters;
}
