/** Tells passing faults from the errors that need a change first. */
import { type Code, HoldfastError } from '#protocol/base';

const PASSING: readonly Code[] = [
  'account-service-away',
  'no-quorum',
  'overloaded',
  'quarantined',
  'rate-limited',
  'store-unavailable',
  'timeout',
  'token-unavailable',
  'unknown-generation',
  'unreachable',
];

/**
 * Says whether the same call of a vault or a history may succeed later, with nothing changed on this device.
 * @param error what the call threw
 * @returns true for a passing fault of the network or of a server
 * @example
 * await vault.status().catch((error) => (isRetryable(error) ? tryAgainLater() : Promise.reject(error)));
 */
export function isRetryable(error: unknown): boolean {
  return error instanceof HoldfastError && PASSING.includes(error.code);
}
