/**
 * Locks a slot whose guesses are used up. A member signs a lock statement, and from then on accepts a confirmation
 * for the generation only if a quorum acknowledged it. The statements of a quorum are a lock's certificate. After
 * the grace time, members that hold it erase their shares. No member erases without that certificate, so shares are
 * never erased after a quorum has acknowledged a confirmation (invariant 8).
 */

import { dropShares } from '../../registration/registration.ts';
import { type SlotAddress, slotId } from '../../registration/slot.ts';
import { decodeMessage } from '../../statements/message.ts';
import type { Signed } from '../../statements/signed.ts';
import { weakQuorum } from '../certificate.ts';
import { afterCount, isExhausted } from '../counters.ts';
import { type Machine, perform, type SlotState } from '../effects.ts';
import { registrationOf, verifyLock } from '../proofs.ts';
import { isRefusal, type Member, type Reply, refuse } from '../requests.ts';
import { isUnproven } from '../resync/limits.ts';
import { isSameEpoch } from '../rollback-evidence.ts';
import { activeRegistration, activeRegistrationFor, lacksShare } from './active-registration.ts';
import { isAcknowledged } from './confirm.ts';
import { passedMs, startWaiting } from './cooling-off.ts';
import { refuseVote } from './not-voting.ts';
import { areFromLatestEpochs, recordVotes } from './rollback.ts';
import { signStatement, storedStatement } from './sign.ts';

/**
 * Signs a lock statement.
 * @param peersSynced number of other members whose proofs of this slot were just learned: a statement that
 *   comes too early could deny a success that q members have acknowledged (coordinator/lock.ts)
 */
export function* voteForLock(member: Member, address: SlotAddress, peersSynced: number): Machine<Reply> {
  const slot = slotId(address);
  const state = yield* perform('load', { slot });
  const registration = activeRegistration(member, state);
  if (isRefusal(registration)) return registration;
  const { counters, record } = state;
  const { generation, digest } = registration;
  const { cleared, tried } = counters;
  const lock = { slot, generation, digest, cleared, tried };
  const stored = storedStatement(member, 'node/lock-statement', record?.lockStatement, lock);
  // Reuse the stored statement only if it is from the current epoch. An earlier one would be refused (rule 2
  // of rollback.ts). The token remembers the lock, so the member may sign it again.
  if (
    stored !== undefined &&
    isSameEpoch(decodeMessage('node/lock-statement', stored.bytes).sequence, state.sequence)
  )
    return stored;
  if (state.membership !== 'full') return refuseVote(state.membership);
  if (!isExhausted(counters, registration.core.policy.guesses))
    return refuse('attempt-out-of-range', 'guesses are left', { tried, cleared });
  if (isUnproven(state)) return refuse('not-certified', 'no certificate shows that the guesses are used up');
  // Wait for a possible confirmation of the last guess, because a lying member may ask early to prevent it.
  // Require only half of the delay, because members count a guess at different moments.
  if (state.sinceCountedMs < member.lockDelayMs / 2)
    return refuse('cooling-off', 'a confirmation of the last guess may be on its way');
  const needed = weakQuorum(member.fleet);
  if (peersSynced < needed)
    return refuse('no-quorum', 'too few members reported their confirmations first', {
      heard: peersSynced,
      needed,
    });
  const sequence = yield* perform('commit', { slot, counters: { ...counters, locked: true } });
  const lockStatement = yield* signStatement(member, 'node/lock-statement', { ...lock, sequence });
  // Record the event without a time if this member saw none of the guesses, or signs its lock statement again. The
  // other members may have locked the slot long before.
  const isLate =
    counters.locked || !record?.history?.some((event) => event.kind === 'guess' && event.digest === digest);
  yield* perform('save', {
    slot,
    record: { place: address, ...record, lockStatement },
    event: { kind: 'locked', generation, digest, attempt: tried, isLate },
  });
  return lockStatement;
}

/**
 * Stores a lock's certificate.
 * @returns false if nothing was new
 * @throws if the votes are not a lock's certificate
 */
export function* learnLock(member: Member, votes: readonly Signed[]): Machine<boolean> {
  const { statements, slot, generation, digest, cleared, tried } = verifyLock(member, votes);
  const sinceRestart = yield* areFromLatestEpochs(member, statements);
  yield* recordVotes(votes);
  const state = yield* perform('load', { slot });
  const registration = activeRegistrationFor(member, state, { generation, digest });
  if (isRefusal(registration)) return false;
  // A token that already counts a later success must not store this lock, because only a new success would
  // clear it. (Attack: a liar completes the lock certificate between the success and its acknowledgements,
  // which then cannot end the lock.)
  const isBehind = cleared < state.counters.cleared;
  // Skip a lock that is already stored. If a power cut removed it from the token, learn it again.
  if ((state.counters.locked || isBehind) && state.record?.lock !== undefined) return false;
  // Ignore a lock with statements from before a restart, or one that a later success contradicts. (Attack:
  // somebody holds back a lock statement while its member's token is rolled back. The member then accepts a
  // confirmation, and the lock would contradict it.)
  if (!sinceRestart || isOutdated(member, state, { generation, cleared })) return false;
  const { counters, record } = state;
  const locked = { ...afterCount(counters, tried), cleared, locked: true };
  const isInToken = counters.locked && locked.tried === counters.tried && locked.cleared === counters.cleared;
  if (!isBehind && !isInToken) yield* perform('commit', { slot, counters: locked });
  yield* perform('save', {
    slot,
    record: {
      place: registration.core.place,
      ...record,
      lock: votes,
      grace: record?.grace ?? startWaiting(member.now),
    },
  });
  return true;
}

/**
 * Tells whether a quorum acknowledged a success that is later than the lock statements. Then no quorum of
 * honest members signs this lock. (Attack: a lying member adds its statement to that of the only honest
 * member that signed one, and so gets the owner's shares erased.)
 */
function isOutdated(
  member: Member,
  { record }: SlotState,
  lock: { readonly generation: number; readonly cleared: number },
): boolean {
  const { confirm, acks } = record?.confirmation ?? {};
  if (confirm === undefined || acks === undefined) return false;
  const success = decodeMessage('unlock/confirm', confirm.bytes);
  return (
    success.generation === lock.generation &&
    success.attempt > lock.cleared &&
    isAcknowledged(member, success, acks)
  );
}

/**
 * Erases this member's copies of all sealed shares, once the grace time after the lock's certificate is over.
 * @returns whether it erased them now
 */
export function* erase(member: Member, address: SlotAddress): Machine<boolean> {
  const slot = slotId(address);
  const state = yield* perform('load', { slot });
  const active = activeRegistration(member, state);
  const { record } = state;
  if (
    isRefusal(active) ||
    record?.lock === undefined ||
    record.activeRegistration === undefined ||
    record.erased
  )
    return false;
  // Do not trust the disk: only a valid certificate for exactly this registration erases anything.
  const lock = verifyLock(member, record.lock);
  if (lock.generation !== active.generation || lock.digest !== active.digest || lock.slot !== slot)
    return false;
  const graceMs = active.core.policy.graceSeconds * 1000;
  if (record.grace === undefined || passedMs(record.grace, member.now) < graceMs) return false;
  const { copies: _, ...kept } = record;
  // If this member's record has no share, other members had already erased the shares when it received the record.
  const isLate = lacksShare(member, active);
  const registration = dropShares(
    registrationOf(record.activeRegistration, member.fleet),
    member.fleet,
  ).bytes;
  yield* perform('save', {
    slot,
    record: { ...kept, activeRegistration: { ...record.activeRegistration, registration }, erased: true },
    event: { kind: 'erased', generation: lock.generation, digest: lock.digest, attempt: lock.tried, isLate },
  });
  return true;
}
