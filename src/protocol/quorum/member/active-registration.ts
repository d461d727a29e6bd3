/** Reads the active registration at a member. It counts only if token, record and signatures agree. */

import { shareIndex } from '../../fleet/fleet.ts';
import type { Registration } from '../../registration/registration.ts';
import type { SlotState } from '../effects.ts';
import { registrationOf } from '../proofs.ts';
import { isRefusal, type Member, type Refusal, refuse } from '../requests.ts';

/** Returns the active registration, or a refusal that says why there is none. */
export function activeRegistration(member: Member, state: SlotState): Registration | Refusal {
  const { counters, record } = state;
  if (counters.active === 0) return refuse('not-found', 'no registration is active in this slot');
  if (record?.activeRegistration === undefined)
    return refuse('unknown-generation', 'the store has no record of the active generation');
  const registration = registrationOf(record.activeRegistration, member.fleet);
  // The disk may have been rolled back. The token decides which generation is active.
  if (registration.generation !== counters.active) {
    return refuse('unknown-generation', 'the store is behind the token', {
      active: counters.active,
      stored: registration.generation,
    });
  }
  return registration;
}

/** Returns the active registration if it is the one that the request names, otherwise a refusal. */
export function activeRegistrationFor(
  member: Member,
  state: SlotState,
  requested: { generation: number; digest: string },
): Registration | Refusal {
  const registration = activeRegistration(member, state);
  const { active } = state.counters;
  const isBehind = active < requested.generation;
  // If the request names a generation and the slot is empty here, this member may have missed the activation. So it
  // reports that it is behind, and not that nothing is registered.
  if (isRefusal(registration) && !(isBehind && registration.refused === 'not-found')) return registration;
  if (isBehind || isRefusal(registration))
    return refuse('unknown-generation', 'that generation is not active here yet', { active });
  if (registration.generation !== requested.generation)
    return refuse('stale-generation', 'a later generation is active', { active: registration.generation });
  if (registration.digest !== requested.digest)
    return refuse('stale-generation', 'another registration is active under this generation');
  return registration;
}

/**
 * Tells whether this member's sealed share is missing from the registration, which then contains only its
 * hash: the sender left it out, or it was erased. A tombstone has no shares, so none is missing.
 */
export function lacksShare(member: Member, registration: Registration): boolean {
  const share = registration.shares[shareIndex(member.fleet, member.self) - 1];
  return share !== undefined && 'hash' in share;
}
