/** Helpers to throw and catch `record-lost`: the error for a registration whose record the nodes have lost. */
import { fail, HoldfastError } from './errors.ts';

/**
 * Returns the status unchanged.
 * @throws `record-lost` if the nodes have lost the record, so that no guess can be made
 */
export function requireRecord<T extends { readonly lost?: true }>(status: T): T {
  return status.lost ? fail('record-lost', RECORD_LOST) : status;
}

/**
 * Turns a `record-lost` error into undefined, for callers that can continue without the registration.
 * @throws every other error
 */
export function unlessLost(error: unknown): undefined {
  if (error instanceof HoldfastError && error.code === 'record-lost') return undefined;
  throw error;
}

export const RECORD_LOST =
  'the nodes that answer have lost the latest record of your backup key, so they cannot open it now';
