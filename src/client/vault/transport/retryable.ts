/** Distinguishes transient faults from errors that a retry alone cannot fix. */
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

/** Tells whether an error is a transient network or server fault, which the SDK may retry automatically. */
export const isRemoteFault = (error: unknown): boolean =>
  error instanceof HoldfastError && PASSING.includes(error.code);

/**
 * Tells whether the same call of a vault or a history may succeed later.
 * @param error what the call threw
 * @returns true for a transient fault of the network, of a server, or of this device's storage
 * @example
 * await vault.status().catch((error) => (isRetryable(error) ? tryAgainLater() : Promise.reject(error)));
 */
export function isRetryable(error: unknown): boolean {
  if (!(error instanceof HoldfastError)) return false;
  return isRemoteFault(error) || error.code === 'device-storage' || error.evidence['unconfirmed'] === true;
}
