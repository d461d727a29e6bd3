/**
 * Uses a share that a client sealed, and decides whether a failure is the fault of the share or of the HSM.
 * The control (refusal.ts) is the test share: it is sealed to the same key, and opened by the same calls.
 * (Attack: register shares that make the HSM answer as if it were broken. Every node would take itself out of
 * service.)
 *
 * Nothing is remembered, so a share that was refused is tried anew each time.
 */
import { fail, HoldfastError } from '#protocol/base';
import type { Handle, Session } from '../binding/pkcs11.ts';
import { judge, type Verdict } from '../capabilities/refusal.ts';
import { evaluate, type OpenCall, requireOpens, type ShareCall, type ShareSuite } from './share.ts';
import { requireVector, TEST_ELEMENT, testCall, testCallThroughCopy } from './test-share.ts';

/** A sealing key in a session. */
export interface Opener {
  readonly session: Session;
  readonly suite: ShareSuite;
  readonly sealing: Handle;
  /** Its public point, 65 bytes. */
  readonly point: Uint8Array;
}

const controlFor = ({ point }: Opener, { sealed, copy }: ShareCall): OpenCall =>
  copy === undefined ? testCall(point, sealed.sealing) : testCallThroughCopy(point);

/** Opens the test share the same way as this call's share: directly, or through a copy. @throws `HsmError` */
export const openControl = (opener: Opener, call: ShareCall): void =>
  requireOpens(opener.session, opener.sealing, opener.suite, controlFor(opener, call));

/**
 * Whether all points are valid, and the share opens to a P-256 private key that fits the public share.
 * @throws `HsmError` if the HSM is at fault
 */
export function opens(opener: Opener, call: OpenCall): boolean {
  const { session, sealing, suite } = opener;
  try {
    accept(
      judge(
        () => requireOpens(session, sealing, suite, call),
        () => openControl(opener, call),
      ),
    );
    return true;
  } catch (error) {
    if (error instanceof HoldfastError && (error.code === 'malformed' || error.code === 'share-refused'))
      return false;
    throw error;
  }
}

/** As `evaluate`. @throws `share-refused` if the share does not open; `HsmError` only if the HSM is at fault */
export function evaluateShare(opener: Opener, call: ShareCall, element: Uint8Array): Uint8Array {
  const { session, sealing, suite } = opener;
  return accept(
    judge(
      () => evaluate(session, sealing, suite, call, element),
      () => requireVector(evaluate(session, sealing, suite, controlFor(opener, call), TEST_ELEMENT)),
    ),
  );
}

/**
 * Returns the value, or throws `share-refused`. The evidence names no `call`, because the pool would count
 * that as a failure of the HSM (pool/retry.ts).
 */
function accept<T>({ value, refusal }: Verdict<T>): T {
  if (refusal === undefined) return value;
  return fail('share-refused', 'the sealed share does not open', { answer: refusal.message }, refusal);
}
