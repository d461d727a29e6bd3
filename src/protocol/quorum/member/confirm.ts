/**
 * Restores the full number of guesses after a correct one. The unlock key, which only the right passcode opens,
 * signs the confirmation of one certified attempt.
 */

import { decodeMessage, type Message } from '../../statements/message.ts';
import { type Signed, tryVerify } from '../../statements/signed.ts';
import { verifyAttemptCertificate, verifyCertificate } from '../certificate.ts';
import { afterConfirmation, afterUnlock } from '../counters.ts';
import { type Machine, perform } from '../effects.ts';
import { verifyByUnlockKey } from '../proofs.ts';
import type { Confirmed, SlotRecord } from '../record.ts';
import { isRefusal, type Member, type Reply, refuse } from '../requests.ts';
import { sideOfRestore } from '../restore-order.ts';
import { activeRegistrationFor } from './active-registration.ts';
import { type Raised, raiseAgain } from './readmission.ts';
import { signStatement } from './sign.ts';

export function* confirm(member: Member, { confirm, votes, acks: given }: Confirmed): Machine<Reply> {
  const claimed = decodeMessage('unlock/confirm', confirm.bytes);
  const { slot, generation, digest, attempt } = claimed;
  const state = yield* perform('load', { slot });
  const registration = activeRegistrationFor(member, state, { generation, digest });
  if (isRefusal(registration)) return registration;
  verifyByUnlockKey('unlock/confirm', confirm, registration, member);
  // Require the quorum certificate of exactly this attempt. Otherwise the holder of the unlock key could
  // confirm numbers in advance.
  verifyAttemptCertificate(votes, { slot, generation, digest, attempt }, member.fleet, member.verify);
  const acks = given !== undefined && isAcknowledged(member, claimed, given) ? given : undefined;
  const { counters, record } = state;
  const { place } = registration.core;
  const stored = record?.confirmation && decodeMessage('unlock/confirm', record.confirmation.confirm.bytes);
  const isStored = stored !== undefined && stored.generation === generation && stored.attempt >= attempt;
  const addsAcks =
    acks !== undefined && stored?.attempt === attempt && record?.confirmation?.acks === undefined;
  const isNew = !isStored || addsAcks;
  const endsLock = acks !== undefined && contradicts(record?.lock, attempt);
  let { sequence } = state;
  let raised: Raised | undefined;
  if (counters.cleared < attempt) {
    // Invariant 8: a member that has signed a lock statement accepts a confirmation only if a quorum has
    // acknowledged it. That exception is safe: a lock certificate would need a member of that quorum, and
    // none of them will sign a lock statement with these counters. So this member's statement can no longer
    // lead to an erasure.
    if (counters.locked && acks === undefined) {
      return refuse(
        'locked',
        'this member signed a lock statement, so a confirmation needs the acknowledgements of a quorum',
      );
    }
    const next = counters.locked ? afterUnlock(counters, attempt) : afterConfirmation(counters, attempt);
    if (isFromBeforeRestore(member, votes))
      raised = raiseAgain(member.readmission?.recorded ?? 0, next, record, registration);
    sequence = yield* perform('commit', { slot, counters: raised?.counters ?? next });
  }
  if (isNew || endsLock) {
    const confirmation = { confirm, votes, ...(acks && { acks }) };
    const event = { kind: 'success', generation, digest, attempt } as const;
    const kept = endsLock && record ? withoutLock(record) : record;
    const saved = { place, ...kept, ...raised?.record, ...(isNew && { confirmation }) };
    yield* perform('save', { slot, record: saved, ...(!isStored && { event }) });
  }
  return yield* signStatement(member, 'node/confirmation-ack', {
    slot,
    generation,
    digest,
    attempt,
    sequence,
  });
}

/**
 * Tells whether a lock certificate was signed without knowledge of this success. If a quorum has acknowledged the
 * success, the lock is dropped. The two can coexist only if a member lied or was rolled back: it acknowledged the
 * owner's last guess, and also signed a lock statement. If the lock stayed, the members that saw it first would
 * erase the owner's shares.
 */
function contradicts([first]: readonly Signed[] = [], attempt: number): boolean {
  return first !== undefined && decodeMessage('node/lock-statement', first.bytes).cleared < attempt;
}

function withoutLock({ lock: _lock, grace: _grace, erased: _erased, ...rest }: SlotRecord): SlotRecord {
  return rest;
}

/**
 * Tells whether a success is from before the fleet was restored. The old tokens may have answered ten guesses
 * since, so the readmission must raise the count again. Otherwise a hostile server could keep a confirmation that
 * the fleet snapshot lacks, and replay it in the restored fleet to refill the guesses.
 */
function isFromBeforeRestore({ restore }: Member, votes: readonly Signed[]): boolean {
  return restore !== undefined && sideOfRestore(restore, { votes }, 'node/attempt-vote') === 'before';
}

/** Tells whether a quorum acknowledged this success. */
export function isAcknowledged(
  member: Pick<Member, 'fleet' | 'verify'>,
  { slot, generation, digest, attempt }: Message<'unlock/confirm'>,
  acks: readonly Signed[],
): boolean {
  const success = { slot, generation, digest, attempt };
  const check = () => verifyCertificate('node/confirmation-ack', acks, success, member.fleet, member.verify);
  return tryVerify(check) !== undefined;
}
