/**
 * Error classes that callers handle when an account change fails. Each copies its fields into `evidence` for apps.
 */
import { type Code, type Evidence, fail, HoldfastError } from '../../base/errors.ts';

/** The change may have reached the nodes, although its call failed. */
export class InDoubt extends HoldfastError {}

/**
 * Throws the error again as `InDoubt`, with the evidence `mayBeInForce`.
 * @param advice is added to the message
 */
export function failInDoubt(error: unknown, advice?: string): never {
  if (!(error instanceof HoldfastError)) throw error;
  const message = advice === undefined ? error.message : `${error.message}. ${advice}`;
  throw new InDoubt(error.code, message, { ...error.evidence, mayBeInForce: true }, error);
}

interface Wait {
  readonly secondsLeft: number;
  /** Set if the change was not announced, and must just be retried later, as after a fleet restore. */
  readonly onHold?: true;
}

/** It is too early for the call. */
export class TooEarly extends HoldfastError {
  readonly wait: Wait;

  constructor(code: Code, message: string, evidence: Evidence & Wait) {
    super(code, message, evidence);
    this.wait = evidence;
  }
}

/** Throws the error that nodes have sent. */
export function failAsReported(code: Code, message: string, evidence: Evidence = {}): never {
  const { secondsLeft } = evidence;
  // With `request-expired`, the number describes the device's clock, and is not a waiting time.
  if (code === 'request-expired' || typeof secondsLeft !== 'number') fail(code, message, evidence);
  throw new TooEarly(code, message, { ...evidence, secondsLeft });
}

/**
 * The error for something that the person has typed or chosen, and can correct.
 */
export class RefusedInput extends HoldfastError {
  /** Why the input was refused, such as `too-short`. */
  readonly reason: string;

  /** @internal */
  constructor(code: Code, message: string, evidence: Evidence & { readonly reason: string }) {
    super(code, message, evidence);
    this.reason = evidence.reason;
  }
}

export function refuseInput(...error: ConstructorParameters<typeof RefusedInput>): never {
  throw new RefusedInput(...error);
}
