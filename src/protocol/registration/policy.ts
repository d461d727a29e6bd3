/**
 * The policy of a registration. All nodes have the same bounds, so that no node refuses what another one
 * certified.
 */
import { fail } from '../base/errors.ts';
import type { MethodKind } from './slot.ts';

/**
 * Ten guesses at a six-digit PIN succeed in one of 100,000 accounts. Apple, Google and Meta chose the same
 * number.
 */
export const PASSCODE_GUESSES_MAX = 10;
/**
 * For recovery methods of at least 128 random bits, which nobody can guess. Nodes limit their rate and never
 * erase them.
 */
export const UNLIMITED_GUESSES = 0x7fff_ffff;
const YEAR_SECONDS = 365 * 86_400;
/**
 * The default waiting times of a tenant. People choose a wait of up to a month. An announcement expires a month
 * after its wait, which is long enough for a user who is on a long holiday.
 */
export const DEFAULT_COOLING_OFF = { minSeconds: 0, maxSeconds: 30 * 86_400, expirySeconds: 30 * 86_400 };

function within(name: string, got: number, min: number, max: number): void {
  if (got < min || got > max) fail('malformed', `${name}: expected ${min} to ${max}`, { got });
}

/** The limits that nodes enforce for a registration. */
export interface Policy {
  /** Number of wrong guesses after which the registration is locked. At most 10 for a passcode. */
  readonly guesses: number;
  /** How long a replacement that the owner key did not approve waits, so that the owner can cancel it. */
  readonly coolingOffSeconds: number;
  /** How long nodes keep the shares after a lock. */
  readonly graceSeconds: number;
}

/** @throws `malformed` */
export function checkPolicy(kind: MethodKind, policy: Policy): void {
  within('guesses', policy.guesses, 1, kind === 'passcode' ? PASSCODE_GUESSES_MAX : UNLIMITED_GUESSES);
  within('cooling-off seconds', policy.coolingOffSeconds, 0, YEAR_SECONDS);
  within('grace seconds', policy.graceSeconds, 0, YEAR_SECONDS);
}
