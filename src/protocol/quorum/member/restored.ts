/** The rules that members follow after a restore from a fleet snapshot (docs/spec/restore.md). */

import type { Id } from '../../base/bytes.ts';
import type { SlotAddress } from '../../registration/slot.ts';
import { decodeMessage } from '../../statements/message.ts';
import { maxFaulty, verifyAttemptCertificate } from '../certificate.ts';
import { afterActivation, afterCount } from '../counters.ts';
import { type Machine, perform } from '../effects.ts';
import { registrationOf, storedAttempt, verifyByUnlockKey, verifyLock } from '../proofs.ts';
import type { Confirmed, LostSlot, Proof, SlotRecord } from '../record.ts';
import { isRefusal, type Member } from '../requests.ts';
import { isByLaterTokens, sideOfRestore } from '../restore-order.ts';
import { type Account, loadAccount } from './authority.ts';
import { learn } from './catch-up.ts';

/**
 * Returns how much longer this member refuses approvals by the account's owner keys after a restore. (Attack:
 * the owner replaced a stolen key after the snapshot. The thief takes the account before a device brings that
 * record back.)
 */
export function* restoreLeftMs(
  { fleet, restore, coolingOff }: Member,
  { current, others }: Account,
): Machine<number> {
  if (restore === undefined) return 0;
  let seconds = 0;
  for (const { slot } of current ? [current, ...others] : others) {
    const activeRegistration = (yield* perform('load', { slot })).record?.activeRegistration;
    if (activeRegistration && sideOfRestore(restore, activeRegistration) !== 'after')
      seconds = Math.max(seconds, registrationOf(activeRegistration, fleet).core.policy.coolingOffSeconds);
  }
  return 1000 * Math.min(seconds, coolingOff.maxSeconds) - restore.passedMs;
}

/**
 * Tells whether approvals by the account's owner keys are still on hold after a restore. Only the tokens that
 * the restore names know that.
 */
export function* isOnHold(member: Member, place: SlotAddress): Machine<boolean> {
  const account = yield* loadAccount(member, place, 0);
  return !isRefusal(account) && (yield* restoreLeftMs(member, account)) > 0;
}

/**
 * Tells whether a success in the restored fleet came after the guesses of a record, although its attempt
 * number is lower.
 * @throws if the confirmation is by later tokens, but does not verify
 */
export function voidsGuesses(
  member: Pick<Member, 'fleet' | 'verify'>,
  { confirm, votes }: Confirmed,
  record: SlotRecord,
): boolean {
  const { activeRegistration, attempt: certified } = record;
  if (activeRegistration === undefined || certified === undefined) return false;
  const registration = registrationOf(activeRegistration, member.fleet);
  const { slot, generation, digest, attempt } = decodeMessage('unlock/confirm', confirm.bytes);
  if (digest !== registration.digest || !isByLaterTokens({ votes }, certified, 'node/attempt-vote'))
    return false;
  verifyByUnlockKey('unlock/confirm', confirm, registration, member);
  verifyAttemptCertificate(votes, { slot, generation, digest, attempt }, member.fleet, member.verify);
  return attempt <= (storedAttempt(record)?.attempt ?? 0);
}

/** Applies one slot's proof from a fleet snapshot. @throws as `learn` */
export function* importProof(member: Member, proof: Proof): Machine<void> {
  // Even without its own share, a member must know who owns the account.
  yield* learn(member, proof, true);
  if (proof.lock === undefined) return;
  // Count the guesses of a lock separately. Rule 2 of rollback.ts refuses the lock statements of replaced
  // tokens, but their guesses must stay used.
  const { slot, generation, tried } = verifyLock(member, proof.lock);
  const { counters } = yield* perform('load', { slot });
  if (counters.active === generation && counters.tried < tried)
    yield* perform('commit', { slot, counters: afterCount(counters, tried) });
}

/**
 * Imports the counters of a slot whose record the fleet snapshot lacks, so that the account does not look
 * empty.
 * @param reports one from each node that has lost the record
 */
export function* importLostSlot({ fleet }: Member, slot: Id, reports: readonly LostSlot[]): Machine<void> {
  const descending = reports.toSorted(
    (a, b) => b.generation - a.generation || b.wrongGuesses - a.wrongGuesses,
  );
  // Skip the n-q highest reports, which may be lies. If none is left, use generation 1, which neither
  // displaces nor blocks any record.
  const { generation, wrongGuesses } = descending[maxFaulty(fleet)] ?? { generation: 1, wrongGuesses: 0 };
  const { counters } = yield* perform('load', { slot });
  if (generation < counters.active) return;
  const current = generation > counters.active ? afterActivation(counters, generation) : counters;
  yield* perform('commit', { slot, counters: afterCount(current, current.cleared + wrongGuesses) });
}
