/**
 * Opens and uses sealed shares inside the token (docs/design.md, "The token"):
 *
 *   sealing key x ephemeral key, with the 32-byte context --one of two suites--> key-encryption key
 *     aes-cbc: ECDH1_DERIVE, CKD_NULL; then AES_CBC_ENCRYPT_DATA over the context, IV zero
 *     x963:    ECDH1_DERIVE, CKD_SHA256_KDF with the context as shared data
 *   key-encryption key --C_UnwrapKey, AES-KWP (RFC 5649)--> the share k, a P-256 private key as PKCS#8
 *     --ECDH1_DERIVE, CKD_NULL--> x(k*B)
 *
 * All intermediate results are sensitive, non-extractable session objects. Only the last value is read. All objects
 * are destroyed before the answer leaves. ECDH returns only x, but RFC 9497 needs the point. So the node also derives
 * with a second point that the client made. With that the client finds the sign, and verifies that the share belongs
 * to K (oprf/checked.ts).
 *
 * Only the thread that owns the session calls this. Points off the curve are refused before they reach the token. The
 * elements K, -K, G and -G need no special treatment, because their multiples are public.
 */
import { concatBytes, equalBytes } from '../../protocol/base/bytes.ts';
import { fail, HoldfastError } from '../../protocol/base/errors.ts';
import type { SealingSuite } from '../../protocol/fleet/fleet.ts';
import { checkIn, elementIn } from '../../protocol/oprf/element.ts';
import { type SealedShare, WRAPPED_BYTES } from '../../protocol/registration/sealed-share.ts';
import { GENERATOR, uncompress } from '../openssl/curve.ts';
import { answerOf } from './failure.ts';
import { type Handle, HsmError, type Mechanism, P11, type Session, type Template } from './pkcs11.ts';

export interface ShareCall {
  readonly sealed: SealedShare;
  /** 32 bytes. */
  readonly context: Uint8Array;
}

/** Adds K, the public share (33 bytes) that the share must fit. */
export interface OpenCall extends ShareCall {
  readonly publicShare: Uint8Array;
}

/** The mechanism and the point form that this HSM needs, and the sealing suites that it can do (probe.ts). */
export interface ShareSuite {
  readonly wrapping: number;
  readonly points: 'raw' | 'der';
  readonly sealings: readonly [SealingSuite, ...SealingSuite[]];
  /** Attributes of a share that this HSM requires in addition to the standard ones. */
  readonly shareExtra?: Template | undefined;
}

export const CONTEXT_BYTES = 32;

/** CKA_EC_PARAMS of P-256: the object identifier 1.2.840.10045.3.1.7 in DER. */
export const P256_PARAMS = Uint8Array.from([0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07]);

/** What HSMs answer if the wrapped key is invalid. SoftHSM returns the last two. */
const NOT_A_KEY: ReadonlySet<number> = new Set([
  P11.CKR_WRAPPED_KEY_INVALID,
  P11.CKR_WRAPPED_KEY_LEN_RANGE,
  P11.CKR_ENCRYPTED_DATA_INVALID,
  P11.CKR_ENCRYPTED_DATA_LEN_RANGE,
  P11.CKR_TEMPLATE_INCONSISTENT,
  P11.CKR_ATTRIBUTE_VALUE_INVALID,
  P11.CKR_DATA_INVALID,
  P11.CKR_FUNCTION_FAILED,
  P11.CKR_GENERAL_ERROR,
]);

const hidden = {
  [P11.CKA_TOKEN]: false,
  [P11.CKA_PRIVATE]: true,
  [P11.CKA_SENSITIVE]: true,
  [P11.CKA_EXTRACTABLE]: false,
};
/** The plain result of ECDH, as an AES key that stays inside. */
export const AGREED = {
  ...hidden,
  [P11.CKA_CLASS]: P11.CKO_SECRET_KEY,
  [P11.CKA_KEY_TYPE]: P11.CKK_AES,
  [P11.CKA_VALUE_LEN]: 32,
  [P11.CKA_DERIVE]: true,
};
const WRAPPING = {
  ...hidden,
  [P11.CKA_CLASS]: P11.CKO_SECRET_KEY,
  [P11.CKA_KEY_TYPE]: P11.CKK_AES,
  [P11.CKA_VALUE_LEN]: 32,
  [P11.CKA_UNWRAP]: true,
};
const SHARE = {
  ...hidden,
  [P11.CKA_CLASS]: P11.CKO_PRIVATE_KEY,
  [P11.CKA_KEY_TYPE]: P11.CKK_EC,
  [P11.CKA_DERIVE]: true,
  [P11.CKA_SIGN]: false,
};
/** The only value that leaves the token: x(k*B). */
export const READABLE = {
  [P11.CKA_TOKEN]: false,
  [P11.CKA_PRIVATE]: true,
  [P11.CKA_SENSITIVE]: false,
  [P11.CKA_EXTRACTABLE]: true,
  [P11.CKA_CLASS]: P11.CKO_SECRET_KEY,
  [P11.CKA_KEY_TYPE]: P11.CKK_GENERIC_SECRET,
  [P11.CKA_VALUE_LEN]: 32,
};

/**
 * Whether all points are valid, and the share opens to a P-256 private key k with the public share k*G. Compares x
 * only.
 */
export function opens(session: Session, sealing: Handle, suite: ShareSuite, call: OpenCall): boolean {
  try {
    const expected = uncompress(call.publicShare).subarray(1, 33);
    return equalBytes(
      withShare(session, sealing, suite, call, (share) => multiply(session, suite, share, GENERATOR)),
      expected,
    );
  } catch (error) {
    if (error instanceof HoldfastError && (error.code === 'malformed' || error.code === 'share-refused')) return false;
    throw error;
  }
}

/**
 * Evaluates a blinded element. The client verifies the result (oprf/checked.ts).
 * @param element B and B', 33 bytes each
 * @returns x(k*B) and x(k*B'), 64 bytes
 * @throws `share-refused` if the share does not open; `malformed` for points off the curve
 */
export function evaluate(session: Session, sealing: Handle, suite: ShareSuite, call: ShareCall, element: Uint8Array): Uint8Array {
  const points = [elementIn(element), checkIn(element)].map(uncompress);
  return withShare(session, sealing, suite, call, (share) => concatBytes(...points.map((point) => multiply(session, suite, share, point))));
}

/**
 * Opens the share for one use.
 * @throws `share-refused` with the HSM's answer, unless it contains a P-256 private key
 */
function withShare<T>(session: Session, sealing: Handle, suite: ShareSuite, call: ShareCall, use: (share: Handle) => T): T {
  const { sealing: sealedBy, ephemeralKey, wrapped } = call.sealed;
  if (call.context.length !== CONTEXT_BYTES || wrapped.length !== WRAPPED_BYTES)
    fail('share-refused', 'a sealed share has the wrong length');
  if (!suite.sealings.includes(sealedBy))
    fail('share-refused', 'the share is sealed with a suite that this token does not support', {
      suite: sealedBy,
      can: suite.sealings.join(' '),
    });
  return using(session, wrappingKey(session, sealing, suite, sealedBy, uncompress(ephemeralKey), call.context), (wrapping) => {
    const unwrap = () => session.unwrap({ mechanism: suite.wrapping }, wrapping, wrapped, { ...SHARE, ...suite.shareExtra });
    const share = chosenByClient(session, sealing, unwrap);
    return using(session, share, (key) =>
      chosenByClient(session, sealing, () =>
        isP256(session, key) ? use(key) : fail('share-refused', 'a sealed share is not a P-256 key'),
      ),
    );
  });
}

/** Makes the key-encryption key of a share. It stays inside. */
function wrappingKey(
  session: Session,
  sealing: Handle,
  suite: ShareSuite,
  sealedBy: SealingSuite,
  ephemeral: Uint8Array,
  context: Uint8Array,
): Handle {
  if (sealedBy === 'x963') return session.derive(agreement(suite, ephemeral, context), sealing, WRAPPING);
  return using(session, session.derive(agreement(suite, ephemeral), sealing, AGREED), (agreed) =>
    session.derive(expansion(context), agreed, WRAPPING),
  );
}

/**
 * Runs a call that depends on bytes that a client chose. HSMs return CKR_GENERAL_ERROR for invalid bytes, and also
 * if they are broken. So this reads the sealing key afterwards to tell the two cases apart. (Attack: one registration
 * with a share of zero makes the token look broken, and nobody is served.)
 */
function chosenByClient<T>(session: Session, sealing: Handle, run: () => T): T {
  try {
    return run();
  } catch (error) {
    if (!(error instanceof HsmError && NOT_A_KEY.has(error.returned))) throw error;
    session.read(sealing, P11.CKA_KEY_TYPE);
    return fail('share-refused', 'the sealed share does not open', answerOf(error), error);
  }
}

/** The template of an unwrap only claims a type. This checks that the key really is a P-256 key. */
function isP256(session: Session, share: Handle): boolean {
  const type = session.read(share, P11.CKA_KEY_TYPE);
  return (
    type[0] === P11.CKK_EC &&
    type.subarray(1).every((byte) => byte === 0) &&
    equalBytes(session.read(share, P11.CKA_EC_PARAMS), P256_PARAMS)
  );
}

/** Returns x(k*P), 32 bytes. Some HSMs drop leading zeros, so pad on the left. */
function multiply(session: Session, suite: ShareSuite, share: Handle, point: Uint8Array): Uint8Array {
  return using(session, session.derive(agreement(suite, point), share, READABLE), (product) => {
    const value = session.read(product, P11.CKA_VALUE);
    if (value.length > 32) return fail('token-unsuitable', 'ECDH1_DERIVE returns more than an x coordinate', { bytes: value.length });
    const x = new Uint8Array(32);
    x.set(value, 32 - value.length);
    return x;
  });
}

/**
 * ECDH with this point, encoded as the HSM needs it.
 * @param point 65 bytes
 * @param sharedData for the key derivation function of X9.63; without it the result is the plain x coordinate
 */
export function agreement(suite: Pick<ShareSuite, 'points'>, point: Uint8Array, sharedData?: Uint8Array): Mechanism {
  const publicData = Buffer.from(suite.points === 'raw' ? point : Uint8Array.of(0x04, point.length, ...point));
  const kdf = sharedData === undefined ? { kdf: P11.CKD_NULL } : { kdf: P11.CKD_SHA256_KDF, sharedData: Buffer.from(sharedData) };
  return { mechanism: P11.CKM_ECDH1_DERIVE, parameter: { type: P11.CK_PARAMS_EC_DH, ...kdf, publicData } as never };
}

function expansion(context: Uint8Array): Mechanism {
  const parameter = { type: P11.CK_PARAMS_AES_CBC, iv: Buffer.alloc(16), data: Buffer.from(context) };
  return { mechanism: P11.CKM_AES_CBC_ENCRYPT_DATA, parameter };
}

function using<T>(session: Session, object: Handle, use: (object: Handle) => T): T {
  try {
    return use(object);
  } finally {
    session.destroy(object);
  }
}
