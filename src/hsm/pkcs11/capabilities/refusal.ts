/**
 * Tells an HSM that refuses something from one that is failing. Return codes cannot: HSMs answer bad input and
 * their own faults with the same ones, vendors add their own, and some appear at random. So an error counts as a
 * refusal only if it occurs both before and after a control, which is a similar call that must succeed
 * (docs/spec/token.md, "Refusals").
 */
import { type Handle, HsmError, P11, type Session } from '../binding/pkcs11.ts';

export type Verdict<T> =
  | { readonly value: T; readonly refusal?: undefined }
  | { readonly value?: undefined; readonly refusal: HsmError };

/** Maximum number of attempts: one more than a refusal needs, so that one random error changes no verdict. */
const ATTEMPTS = 3;

/**
 * Runs `attempt`, and returns its value, or the HSM's refusal if that repeats after `control` has passed.
 * Both functions report a failure of the HSM as `HsmError`. Their other errors pass through.
 * @throws `HsmError` if the HSM is at fault: a time-out, or the first failure if three attempts give no
 * verdict
 */
export function judge<T>(attempt: () => T, control: () => unknown): Verdict<T> {
  const failures: HsmError[] = [];
  let hasControlPassed = false;
  for (;;) {
    const outcome = outcomeOf(attempt);
    const { refusal } = outcome;
    if (refusal === undefined) return outcome;
    const hasRepeated = hasControlPassed && failures.some(({ call }) => call === refusal.call);
    // A failed C_DestroyObject is not a refusal: the clean-up may fail after the HSM has done what it was
    // asked.
    if (hasRepeated && refusal.call !== 'C_DestroyObject') return outcome;
    failures.push(refusal);
    if (failures.length === ATTEMPTS) throw failures[0];
    hasControlPassed = outcomeOf(control).refusal === undefined;
  }
}

function outcomeOf<T>(run: () => T): Verdict<T> {
  try {
    return { value: run() };
  } catch (error) {
    if (error instanceof HsmError && !error.isTimeout) return { refusal: error };
    throw error;
  }
}

/** @returns undefined if the HSM refuses to return this attribute of the object */
export function readOptional(session: Session, object: Handle, type: number): Uint8Array | undefined {
  return judge(
    () => session.read(object, type),
    () => session.read(object, P11.CKA_CLASS, 8),
  ).value;
}

/** Whether the attribute can be read, and has a byte other than zero. */
export const isSet = (session: Session, key: Handle, type: number): boolean =>
  readOptional(session, key, type)?.some((byte) => byte !== 0) ?? false;
