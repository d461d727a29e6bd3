/** Distinguishes failures of one fleet from errors that must end the whole call. */
import { HoldfastError } from '#protocol/base';

/** Tells whether an error concerns only one fleet, so that a call can go on with the others. */
export const isFleetFailure = (error: unknown): error is HoldfastError =>
  error instanceof HoldfastError &&
  !['alarm', 'aborted', 'device-storage', 'device-storage-damaged'].includes(error.code);

/**
 * Ignores a failure of the fleet, for a call that can continue without the answer. @throws every other error
 */
export function ignoreFleetFailure(error: unknown): undefined {
  if (isFleetFailure(error)) return undefined;
  throw error;
}

/** Thrown if no node answered before the request's time limit. */
export class TimedOut extends HoldfastError {}
