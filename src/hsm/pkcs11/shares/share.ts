/**
 * Opens and uses sealed shares inside the token (docs/spec/token.md):
 *
 *   sealing key x ephemeral key, with the 32-byte context --a sealing suite (key-agreement.ts)--> key-encryption key
 *   key-encryption key --C_UnwrapKey, AES-KWP (RFC 5649)--> the share k, a P-256 private key as PKCS#8
 *     --ECDH1_DERIVE, CKD_NULL--> x(k*B)
 *
 * A successor gets the key-encryption key from a copy instead (copy.ts).
 *
 * All intermediate results are sensitive, non-extractable session objects. Only the last value leaves
 * (readout.ts). They are destroyed before the answer leaves. ECDH returns only x, but RFC 9497 needs the
 * point. So the node also derives with a second point that the client made. With that the client finds the
 * sign, and verifies that the share belongs to K (oprf/checked.ts).
 *
 * Only the thread that owns the session calls this. Points off the curve are refused before they reach the
 * token. The elements K, -K, G and -G need no special treatment, because their multiples are public.
 */

import { GENERATOR, uncompress } from '#platform/openssl';
import { concatBytes, equalBytes, fail, HoldfastError } from '#protocol/base';
import { checkIn, elementIn } from '#protocol/curve';
import { type Copy, type SealedShare, WRAPPED_BYTES } from '#protocol/registration';
import { answerOf } from '../binding/failure.ts';
import { type Handle, HsmError, P11, type Session, type Template } from '../binding/pkcs11.ts';
import {
  CONTEXT_BYTES,
  deriveAesKey,
  deriveTransportKey,
  HIDDEN,
  HIDDEN_AES,
  type KeyObserver,
  P256_PARAMS,
  using,
} from './key-agreement.ts';
import { type ReadoutSuite, sharedX } from './readout.ts';

export interface ShareCall {
  readonly sealed: SealedShare;
  /** 32 bytes. */
  readonly context: Uint8Array;
  /** Opens the share through this copy. The context and the share's sealing suite then do not matter. */
  readonly copy?: Copy | undefined;
  /** Which key of the copy is the other token's. By default `from`. */
  readonly peer?: 'to';
}

/** Adds K, the public share (33 bytes) that the share must fit. */
export interface OpenCall extends ShareCall {
  readonly publicShare: Uint8Array;
}

/** How this HSM opens shares and hands out results, and the sealing suites that it can do (probe.ts). */
export interface ShareSuite extends ReadoutSuite {
  /** Its number for AES-KWP. */
  readonly wrapping: number;
  /** Attributes of a share that this HSM requires in addition to the standard ones. */
  readonly shareExtra?: Template | undefined;
  /**
   * Set if C_UnwrapKey ignores CKA_SENSITIVE and CKA_EXTRACTABLE, as in openCryptoki. They are then set at
   * once.
   */
  readonly protectsAfterUnwrap?: true;
  /** Its answer for an invalid wrapped key, besides the usual ones (profiles.ts). */
  readonly invalidKeyAnswer?: number | undefined;
}

/** What HSMs answer if the wrapped key is invalid. SoftHSM returns the last two. */
const NOT_A_KEY: ReadonlySet<number> = new Set([
  P11.CKR_WRAPPED_KEY_INVALID,
  P11.CKR_WRAPPED_KEY_LEN_RANGE,
  // A depositor's copy may hold a key of 25 to 31 bytes.
  P11.CKR_KEY_SIZE_RANGE,
  P11.CKR_UNWRAPPING_KEY_SIZE_RANGE,
  P11.CKR_ENCRYPTED_DATA_INVALID,
  P11.CKR_ENCRYPTED_DATA_LEN_RANGE,
  P11.CKR_TEMPLATE_INCONSISTENT,
  P11.CKR_ATTRIBUTE_VALUE_INVALID,
  // A key of another type has no curve.
  P11.CKR_ATTRIBUTE_TYPE_INVALID,
  P11.CKR_DATA_INVALID,
  P11.CKR_FUNCTION_FAILED,
  P11.CKR_GENERAL_ERROR,
]);

const SHARE = {
  ...HIDDEN,
  [P11.CKA_CLASS]: P11.CKO_PRIVATE_KEY,
  [P11.CKA_KEY_TYPE]: P11.CKK_EC,
  [P11.CKA_DERIVE]: true,
  [P11.CKA_SIGN]: false,
};

/**
 * Whether all points are valid, and the share opens to a P-256 private key k with the public share k*G.
 * Compares x only.
 */
export function opens(session: Session, sealing: Handle, suite: ShareSuite, call: OpenCall): boolean {
  try {
    const expected = uncompress(call.publicShare).subarray(1, 33);
    return equalBytes(
      withShare(session, sealing, suite, call, (share) => sharedX(session, suite, share, GENERATOR)),
      expected,
    );
  } catch (error) {
    if (error instanceof HoldfastError && (error.code === 'malformed' || error.code === 'share-refused'))
      return false;
    throw error;
  }
}

/**
 * Evaluates a blinded element. The client verifies the result (oprf/checked.ts).
 * @param element B and B', 33 bytes each
 * @returns x(k*B) and x(k*B'), 64 bytes
 * @throws `share-refused` if the share does not open; `malformed` for points off the curve
 */
export function evaluate(
  session: Session,
  sealing: Handle,
  suite: ShareSuite,
  call: ShareCall,
  element: Uint8Array,
): Uint8Array {
  const points = [elementIn(element), checkIn(element)].map(uncompress);
  return withShare(session, sealing, suite, call, (share) =>
    concatBytes(...points.map((point) => sharedX(session, suite, share, point))),
  );
}

/**
 * Opens the share for one use.
 * @throws `share-refused` with the HSM's answer, unless it contains a P-256 private key
 */
export function withShare<T>(
  session: Session,
  sealing: Handle,
  suite: ShareSuite,
  call: ShareCall,
  use: (share: Handle) => T,
  observe?: KeyObserver,
): T {
  const { wrapped } = call.sealed;
  if (call.context.length !== CONTEXT_BYTES || wrapped.length !== WRAPPED_BYTES)
    fail('share-refused', 'a sealed share has the wrong length');
  const kek = keyEncryptionKey(session, sealing, suite, call, P11.CKA_UNWRAP, observe);
  return using(session, kek, (wrapping) => {
    observe?.(wrapping, 'the key that unwraps a share');
    const unwrap = () =>
      session.unwrap({ mechanism: suite.wrapping }, wrapping, wrapped, { ...SHARE, ...suite.shareExtra });
    const share = chosenByClient(session, sealing, suite, unwrap);
    return using(session, share, (key) => {
      if (suite.protectsAfterUnwrap) protect(session, key, false);
      return chosenByClient(session, sealing, suite, () =>
        isP256(session, key) ? use(key) : fail('share-refused', 'a sealed share is not a P-256 key'),
      );
    });
  });
}

/** Most HSMs refuse a template that names the length. A Luna before firmware 7.9.3 demands it. */
function unwrapAesKey(
  session: Session,
  { wrapping: mechanism }: ShareSuite,
  key: Handle,
  wrapped: Uint8Array,
  template: Template,
): Handle {
  const { [P11.CKA_VALUE_LEN]: _, ...withoutLength } = template;
  try {
    return session.unwrap({ mechanism }, key, wrapped, withoutLength);
  } catch (error) {
    const aboutTemplate: number[] = [
      P11.CKR_TEMPLATE_INCOMPLETE,
      P11.CKR_TEMPLATE_INCONSISTENT,
      P11.CKR_ATTRIBUTE_TYPE_INVALID,
    ];
    if (!(error instanceof HsmError && aboutTemplate.includes(error.returned))) throw error;
    return session.unwrap({ mechanism }, key, wrapped, template);
  }
}

/**
 * Makes the key that unwraps the share. It is sensitive, and the caller destroys it.
 * @param use CKA_UNWRAP, or CKA_EXTRACTABLE to copy it
 * @throws `share-refused`
 */
export function keyEncryptionKey(
  session: Session,
  sealing: Handle,
  suite: ShareSuite,
  { sealed, context, copy, peer }: ShareCall,
  use: number,
  observe?: KeyObserver,
): Handle {
  if (copy !== undefined) {
    // openCryptoki makes every unwrapped key extractable, and refuses a template that asks for it.
    const isImplied = suite.protectsAfterUnwrap && use === P11.CKA_EXTRACTABLE;
    const template = { ...HIDDEN_AES, [use]: !isImplied };
    const transport = deriveTransportKey(session, sealing, suite, copy, peer ?? 'from', P11.CKA_UNWRAP);
    return using(session, transport, (wrapping) => {
      const unwrap = () => unwrapAesKey(session, suite, wrapping, copy.wrapped, template);
      const key = chosenByClient(session, sealing, suite, unwrap);
      if (suite.protectsAfterUnwrap) protect(session, key, use === P11.CKA_EXTRACTABLE);
      return key;
    });
  }
  if (!suite.sealings.includes(sealed.sealing))
    fail('share-refused', 'the share is sealed with a suite that this token does not support', {
      suite: sealed.sealing,
      can: suite.sealings.join(' '),
    });
  const how = {
    points: suite.points,
    kdf: suite.kdf,
    sealing: sealed.sealing,
    point: uncompress(sealed.ephemeralKey),
    context,
  };
  return deriveAesKey(session, sealing, how, use, observe);
}

function protect(session: Session, key: Handle, isExtractable: boolean): void {
  session.change(key, { [P11.CKA_SENSITIVE]: true, ...(!isExtractable && { [P11.CKA_EXTRACTABLE]: false }) });
}

/**
 * Runs a call that depends on bytes that a client chose. HSMs return CKR_GENERAL_ERROR for invalid bytes, and also
 * if they are broken, and some at random. So this reads the sealing key afterwards, and tries once more, to tell
 * the cases apart. Otherwise a client could register an invalid share, such as zero, and the node would take its
 * token for broken and serve nobody.
 */
function chosenByClient<T>(
  session: Session,
  sealing: Handle,
  suite: ShareSuite,
  run: () => T,
  again = true,
): T {
  try {
    return run();
  } catch (error) {
    if (!(error instanceof HsmError)) throw error;
    if (!NOT_A_KEY.has(error.returned) && error.returned !== suite.invalidKeyAnswer) throw error;
    session.read(sealing, P11.CKA_KEY_TYPE);
    if (again) return chosenByClient(session, sealing, suite, run, false);
    return fail('share-refused', 'the sealed share does not open', answerOf(error), error);
  }
}

/** The template of an unwrap only claims a type. This checks that the key really is a P-256 key. */
function isP256(session: Session, share: Handle): boolean {
  const [type, params] = session.readAll(
    share,
    [P11.CKA_KEY_TYPE, P11.CKA_EC_PARAMS],
    [8, P256_PARAMS.length],
  );
  return (
    type?.[0] === P11.CKK_EC &&
    type.subarray(1).every((byte) => byte === 0) &&
    params !== undefined &&
    equalBytes(params, P256_PARAMS)
  );
}
