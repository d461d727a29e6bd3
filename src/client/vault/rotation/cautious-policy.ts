/** Chooses the policy of the passcode that a rotation registers (docs/spec/rotation.md, step 3). */
import type { Policy, Registration } from '#protocol/registration';
import type { Account } from '../account.ts';
import { DEFAULT_POLICY } from '../low-level/options.ts';

/**
 * Returns the policy of the new passcode. Unless the app sets them, its waiting times are at least the
 * defaults. (Attack: the thief sets the waiting time to zero. Then a login alone deletes the new key at
 * once.)
 */
export function cautiousPolicy(
  { policy: { pinDigits: _, ...asked } }: Account,
  before: Registration | undefined,
): Policy {
  const { coolingOffSeconds = 0, graceSeconds = 0 } = before?.core.policy ?? {};
  return {
    guesses: DEFAULT_POLICY.guesses,
    coolingOffSeconds: Math.max(coolingOffSeconds, DEFAULT_POLICY.coolingOffSeconds),
    graceSeconds: Math.max(graceSeconds, DEFAULT_POLICY.graceSeconds),
    ...asked,
  };
}
