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

/** A passing fault of the network or of a server, which the SDK may wait out by itself. */
export const isRemoteFault = (error: unknown): boolean =>
  error instanceof HoldfastError && PASSING.includes(error.code);

/**
 * Says whether the same call of a vault or a history may succeed later.
 * @param error what the call threw
 * @returns true for a passing fault of the network, of a server, or of this device's storage
 * @example
 * await vault.status().catch((error) => (isRetryable(error) ? tryAgainLater() : Promise.reject(error)));
 */
export function isRetryable(error: unknown): boolean {
  if (!(error instanceof HoldfastError)) return false;
  return isRemoteFault(error) || error.code === 'device-storage' || error.evidence['unconfirmed'] === true;
}
