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
 *
 * An `HsmError` from here may be the fault of the share or of the HSM. client-share.ts finds out which.
 */

import { GENERATOR, uncompress } from '#platform/openssl';
import { concatBytes, equalBytes, fail } from '#protocol/base';
import { checkIn, elementIn } from '#protocol/curve';
import { type Copy, type SealedShare, WRAPPED_BYTES } from '#protocol/registration';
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
  /** The HSM's mechanism number for AES-KWP. */
  readonly wrapping: number;
  /** Attributes of a share that this HSM requires in addition to the standard ones. */
  readonly shareExtra?: Template | undefined;
  /**
   * Set if C_UnwrapKey ignores CKA_SENSITIVE and CKA_EXTRACTABLE, as in openCryptoki. The two attributes are then
   * set right after the unwrap.
   */
  readonly protectsAfterUnwrap?: true;
}

const SHARE = {
  ...HIDDEN,
  [P11.CKA_CLASS]: P11.CKO_PRIVATE_KEY,
  [P11.CKA_KEY_TYPE]: P11.CKK_EC,
  [P11.CKA_DERIVE]: true,
  [P11.CKA_SIGN]: false,
};

/**
 * Opens the share to a P-256 private key k, and compares the x of k*G with that of the public share.
 * @throws as `withShare`
 */
export function requireOpens(session: Session, sealing: Handle, suite: ShareSuite, call: OpenCall): void {
  const expected = uncompress(call.publicShare).subarray(1, 33);
  const found = withShare(session, sealing, suite, call, (share) =>
    sharedX(session, suite, share, GENERATOR),
  );
  if (!equalBytes(found, expected)) throw wrongResult('C_DeriveKey', 'it does not fit the public share');
}

/**
 * Reports a wrong result as an `HsmError`. A broken HSM may give one in place of an error, so both are judged
 * alike.
 */
export const wrongResult = (call: string, message: string): HsmError =>
  new HsmError(call, { message }, 'a share');

/**
 * Evaluates a blinded element. The client verifies the result (oprf/checked.ts).
 * @param element B and B', 33 bytes each
 * @returns x(k*B) and x(k*B'), 64 bytes
 * @throws as `withShare`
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
 * @throws `HsmError` unless it opens to a P-256 private key; `share-refused` or `malformed` if a check on the host
 *   already rejects it
 */
export function withShare<T>(
  session: Session,
  sealing: Handle,
  suite: ShareSuite,
  call: ShareCall,
  use: (share: Handle) => T,
  observe?: KeyObserver,
): T {
  if (call.context.length !== CONTEXT_BYTES || call.sealed.wrapped.length !== WRAPPED_BYTES)
    fail('share-refused', 'a sealed share has the wrong length');
  return withUnwrapped(session, sealing, suite, call, use, observe);
}

/** As `withShare`, but for a wrapped key of any length. So never pass it what a client sent. */
export function withUnwrapped<T>(
  session: Session,
  sealing: Handle,
  suite: ShareSuite,
  call: ShareCall,
  use: (share: Handle) => T,
  observe?: KeyObserver,
): T {
  const { wrapped } = call.sealed;
  const kek = keyEncryptionKey(session, sealing, suite, call, P11.CKA_UNWRAP, observe);
  return using(session, kek, (wrapping) => {
    observe?.(wrapping, 'the key that unwraps a share');
    const template = { ...SHARE, ...suite.shareExtra };
    return using(
      session,
      session.unwrap({ mechanism: suite.wrapping }, wrapping, wrapped, template),
      (key) => {
        if (suite.protectsAfterUnwrap) protect(session, key, false);
        if (!isP256(session, key)) throw wrongResult('C_UnwrapKey', 'it is not a P-256 key');
        return use(key);
      },
    );
  });
}

/**
 * Unwraps an AES key, first without CKA_VALUE_LEN and then with it. Most HSMs refuse that attribute here, but
 * a Luna before firmware 7.9.3 demands it.
 */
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
    if (!(error instanceof HsmError) || error.isTimeout) throw error;
    return session.unwrap({ mechanism }, key, wrapped, template);
  }
}

/**
 * Makes the key that unwraps the share. It is sensitive, and the caller destroys it.
 * @param use CKA_UNWRAP, or CKA_EXTRACTABLE to copy it
 * @throws as `withShare`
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
      const key = unwrapAesKey(session, suite, wrapping, copy.wrapped, template);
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
