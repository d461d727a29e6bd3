/** Marks the error of a change that may have reached the nodes. */
import { fail, HoldfastError } from '../../base/errors.ts';

/**
 * Throws the error again, with the evidence `mayBeInForce`.
 * @param advice is added to the message
 */
export function failInDoubt(error: unknown, advice?: string): never {
  if (!(error instanceof HoldfastError)) throw error;
  const message = advice === undefined ? error.message : `${error.message}. ${advice}`;
  return fail(error.code, message, { ...error.evidence, mayBeInForce: true }, error);
}
