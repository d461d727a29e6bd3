/** Verifies the registrations that a member reads from its store. */
import { HoldfastError, type Id } from '#protocol/base';
import type { ProvenRegistration } from '#protocol/member';
import type { Registration } from '#protocol/registration';
import { verifyProvenRegistration } from '#protocol/votes';
import type { MemberDependencies } from './dependencies.ts';

/**
 * Returns a function that verifies a stored registration: a quorum voted for it, its depositor activated it,
 * and it belongs to this slot. Otherwise the function returns undefined. (Attack: somebody who can write to
 * the disk activates their own unlock key, confirms wrong guesses with it, and then restores the row.)
 */
export function storedRegistrations(
  dependencies: MemberDependencies,
): (slot: Id, activeRegistration: ProvenRegistration) => Registration | undefined {
  // Cache by object identity. The store returns the same object for an unchanged row, and one operation reads
  // it several times.
  const proven = new WeakMap<ProvenRegistration, Registration>();
  return (slot, activeRegistration) => {
    try {
      const registration =
        proven.get(activeRegistration) ?? verifyProvenRegistration(dependencies, activeRegistration);
      if (registration.slot !== slot)
        throw new HoldfastError('malformed', 'the stored registration is of another slot');
      proven.set(activeRegistration, registration);
      return registration;
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      dependencies.logEvent('store-not-believed', { slot, code: error.code, why: error.message });
      return undefined;
    }
  };
}
