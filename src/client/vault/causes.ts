/** Finds the cause of a failed change. A page that only recovers does not load this file. */
import { InDoubt, TooEarly } from '#protocol/client';

/** Returns the error that `failInDoubt` has wrapped, or else the error itself. */
export const withoutDoubt = (error: unknown): unknown =>
  error instanceof InDoubt ? withoutDoubt(error.cause) : error;

/** Returns the waiting time that a `TooEarly` error asks for, or undefined for any other error. */
export function waitIn(error: unknown): TooEarly['wait'] | undefined {
  const cause = withoutDoubt(error);
  if (!(cause instanceof TooEarly)) return undefined;
  const { secondsLeft, onHold } = cause.wait;
  return { secondsLeft, ...(onHold && { onHold }) };
}
