/**
 * Destroys the superseded objects that a counter store finds when it is opened. An abandoned call may still
 * reach the HSM later, which limits when destroying them is safe (docs/spec/token.md, "Late writes").
 */
import { isFull } from '../pkcs11/binding/failure.ts';
import type { Claim } from './owner.ts';
import type { Found, TokenStorage } from './token-objects.ts';

/**
 * How long an abandoned call may take to reach the HSM. It is longer than Linux retransmits on a TCP
 * connection, which is about 15 minutes.
 */
export const LATE_CALL_MS = 20 * 60_000;
/**
 * Maximum number of leftover objects whose destruction is postponed. An HSM that keeps failing must not fill
 * up with them.
 */
const POSTPONED_MAX = 128;

export interface CleanUpOptions extends Claim {
  /**
   * Runs the function once no abandoned call can arrive any more, unless the store is closed by then. By
   * default it runs at once.
   */
  readonly postpone?: (cleanUp: () => void) => void;
}

/**
 * Records the new start, and then destroys the leftover objects.
 * @param start records the new start. Until then, a root that arrives late could need the leftovers again
 */
export function startAndCleanUp(
  storage: TokenStorage,
  leftovers: readonly Found[],
  { knownSequence = 0n, resumes, postpone }: CleanUpOptions,
  start: () => void,
): void {
  const cleanUp = (): void => {
    for (const object of leftovers) storage.discard(object);
  };
  try {
    start();
  } catch (error) {
    // If the token is full, clean up anyway. Otherwise it could never be opened again.
    if (isFull(error)) cleanUp();
    throw error;
  }
  // After a failure, postpone the clean-up. A late C_DestroyObject may name a leftover's handle, and if that
  // handle were free, a new counter object might have it by then.
  const followsFailure = knownSequence > 0n && resumes !== true;
  if (postpone !== undefined && followsFailure && leftovers.length <= POSTPONED_MAX) postpone(cleanUp);
  else cleanUp();
}
