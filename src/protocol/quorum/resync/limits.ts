/**
 * The voting limits that a resynchronisation stores in the participating tokens (docs/spec/resync.md). The *floor*
 * is a generation up to which a member votes for no registration in any slot. A *fence* is the epoch at which a
 * member resynchronised: its votes from earlier epochs no longer count.
 */
import type { Message } from '../../statements/message.ts';
import { type Counters, UNPROVEN } from '../counters.ts';
import type { SlotState } from '../effects.ts';
import { eraOf, inEra, serialOf } from '../eras.ts';
import { storedAttempt } from '../proofs.ts';
import type { Member } from '../requests.ts';
import { epochOf } from '../rollback-evidence.ts';

/** Returns the generation up to which this member casts no register vote. The floor applies in every era. */
export function votedUpTo({ limits }: Member, { voted }: Counters): number {
  return Math.max(voted, inEra(serialOf(limits?.floor ?? 0), eraOf(voted)));
}

/** Tells whether a vote is from before its member resynchronised. */
export function isFenced(
  { limits }: Member,
  { signer, sequence }: Pick<Message<'node/attempt-vote'>, 'signer' | 'sequence'>,
): boolean {
  return epochOf(sequence) < (limits?.fences.get(signer) ?? 0);
}

/**
 * Tells whether the `tried` counter came from so few members' reports that all of them may be false. The member
 * then signs no lock statement. Otherwise, in a fleet of three, one liar could report that all guesses are used up,
 * and certify a lock together with this member.
 */
export function isUnproven({ counters, record }: SlotState): boolean {
  const certified = storedAttempt(record);
  const isCertified = certified?.generation === counters.active && certified.attempt >= counters.tried;
  return counters.guess === UNPROVEN && !isCertified;
}
