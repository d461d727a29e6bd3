/**
 * Accepts the owner's cancellation of an announced registration. It is signed by the unlock key of any recovery method of
 * the account, or by the owner key.
 */

import { fail } from '../../base/errors.ts';
import { type SlotAddress, slotId } from '../../registration/slot.ts';
import { decodeMessage, type Message } from '../../statements/message.ts';
import { type Machine, perform, type SlotState } from '../effects.ts';
import { verifyByOwner } from '../proofs.ts';
import type { Cancelled } from '../record.ts';
import { isRefusal, type Member, type Refusal, refuse } from '../requests.ts';
import { activeRegistration } from './active-registration.ts';
import { givesAuthority } from './authority.ts';
import { storedStatement } from './sign.ts';

/**
 * Maximum number of cancellations in a slot. The oldest are dropped first; the registrations that they cancel are
 * long outdated by then.
 */
const CANCELS_MAX = 32;

/**
 * Records the cancellation. The driver locks all slots of the account during this.
 * @returns true once the cancellation is recorded
 */
export function* cancel(
  member: Member,
  address: SlotAddress,
  { by, cancel: signed }: Cancelled,
): Machine<boolean | Refusal> {
  if (by.account !== address.account || by.tenant !== address.tenant)
    fail('not-allowed', 'that recovery method belongs to another account');
  if (!givesAuthority(by)) return refuse('not-allowed', 'that slot gives no right to cancel');
  const authority = yield* perform('load', { slot: slotId(by) });
  const registration = activeRegistration(member, authority);
  if (isRefusal(registration)) return registration;
  if (registration.core.tombstone) return refuse('not-allowed', 'that recovery method was deleted');
  const { slot, digest, generation, bySlot } = verifyByOwner('unlock/cancel', signed, registration, member);
  if (slot !== slotId(address) || bySlot !== slotId(by))
    fail('malformed', 'the cancellation names other slots');
  const { record, counters } = yield* perform('load', { slot });
  if (generation <= counters.active)
    return refuse('stale-generation', 'that generation, or a later one, is active', {
      active: counters.active,
    });
  // Refuse if this member may have voted for the registration, because a vote cannot be withdrawn. (Attack: a
  // quorum confirms the owner's cancellation, but votes from before the cancellation and votes of members
  // that it did not reach form a quorum for the registration.)
  if (mayHaveVotedFor(member, { record, counters }, { slot, generation, digest })) {
    return refuse('stale-generation', 'this member may have voted for that registration before', {
      voted: counters.voted,
    });
  }
  const stored = record?.cancels ?? [];
  if (stored.some((earlier) => decodeMessage('unlock/cancel', earlier.cancel.bytes).digest === digest))
    return true;
  const cancels = [...stored, { by, cancel: signed }].slice(-CANCELS_MAX);
  const announcements = record?.announcements?.filter((waiting) => waiting.digest !== digest);
  yield* perform('save', {
    slot,
    record: { place: address, ...record, cancels, ...(announcements && { announcements }) },
    event: { kind: 'cancelled', generation, digest, attempt: 0 },
  });
  return true;
}

/** Tells whether this member may have voted for an announced registration. */
export function mayHaveVotedFor(
  member: Member,
  { record, counters }: Pick<SlotState, 'record' | 'counters'>,
  { slot, generation, digest }: Pick<Message<'unlock/cancel'>, 'slot' | 'generation' | 'digest'>,
): boolean {
  // A recovery by contacts needs no register vote, so a vote for another registration must not block its
  // cancellation.
  const isRecovery =
    record?.place.method.kind === 'contacts' &&
    record.announcements?.some((announcement) => announcement.digest === digest);
  if (counters.voted < generation || isRecovery) return false;
  // A member votes only once in a generation, so a vote for another registration rules this one out.
  const vote = storedStatement(member, 'node/register-vote', record?.registerVote, { slot, generation });
  return vote === undefined || decodeMessage('node/register-vote', vote.bytes).digest === digest;
}
