/** The error for a status whose record the nodes have lost, as the SDK and apps raise and handle it. */
import { fail, HoldfastError } from './errors.ts';

/** @throws `record-lost` if no guess can be made for that reason */
export function requireRecord<T extends { readonly lost?: true }>(status: T): T {
  return status.lost ? fail('record-lost', RECORD_LOST) : status;
}

/** For callers that go on without a registration if its record is lost. @throws every other error */
export function unlessLost(error: unknown): undefined {
  if (error instanceof HoldfastError && error.code === 'record-lost') return undefined;
  throw error;
}

export const RECORD_LOST =
  'the nodes that answer have lost the latest record of your backup key, so they cannot open it now';
