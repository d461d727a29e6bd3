/**
 * ECDH in the token, and the two sealing suites that make an AES key of it (docs/spec/formats.md, "Registration"):
 *
 *   aes-cbc: ECDH1_DERIVE, CKD_NULL; then AES_CBC_ENCRYPT_DATA over the context, IV zero
 *   x963:    ECDH1_DERIVE, CKD_SHA256_KDF with the context as shared data
 *
 * The host's side of the same agreement is here too, for the test share and for readout.ts.
 */
import { createCipheriv, createECDH, createHash } from 'node:crypto';
import { publicProduct } from '#platform/openssl';
import type { SealingSuite } from '#protocol/fleet';
import { type CopyBinding, copyScalar } from '#protocol/registration';
import { type Handle, type Mechanism, P11, type Session, type Template } from '../binding/pkcs11.ts';

/** How an HSM wants the other party's point: plain SEC 1 bytes, or the same in a DER OCTET STRING. */
export type PointForm = 'raw' | 'der';

export const CONTEXT_BYTES = 32;

/** CKA_EC_PARAMS of P-256: the object identifier 1.2.840.10045.3.1.7 in DER. */
export const P256_PARAMS = Uint8Array.from([0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07]);

/** A session key that cannot leave the token. */
export const HIDDEN = {
  [P11.CKA_TOKEN]: false,
  [P11.CKA_PRIVATE]: true,
  [P11.CKA_SENSITIVE]: true,
  [P11.CKA_EXTRACTABLE]: false,
};
export const HIDDEN_AES = {
  ...HIDDEN,
  [P11.CKA_CLASS]: P11.CKO_SECRET_KEY,
  [P11.CKA_KEY_TYPE]: P11.CKK_AES,
  [P11.CKA_VALUE_LEN]: 32,
};

/** Called with each secret key that a computation makes, while it exists. */
export type KeyObserver = (key: Handle, what: string) => void;

export interface Agreement {
  readonly points: PointForm;
  readonly kdf?: number | undefined;
  readonly sealing: SealingSuite;
  /** The other party's public key, 65 bytes. */
  readonly point: Uint8Array;
  readonly context: Uint8Array;
}

/**
 * Derives an AES key that cannot leave the token.
 * @param use the attribute that says what it may do, such as CKA_UNWRAP
 */
export function deriveAesKey(
  session: Session,
  own: Handle,
  how: Agreement,
  use: number,
  observe?: KeyObserver,
): Handle {
  const template = { ...HIDDEN_AES, [use]: true };
  if (how.sealing === 'x963') return session.derive(agreement(how, how.point, how.context), own, template);
  return using(
    session,
    session.derive(agreement(how, how.point), own, { ...HIDDEN_AES, [P11.CKA_DERIVE]: true }),
    (agreed) => {
      observe?.(agreed, 'the result of ECDH with the sealing key');
      const parameter = { type: P11.CK_PARAMS_AES_CBC, iv: Buffer.alloc(16), data: Buffer.from(how.context) };
      return session.derive({ mechanism: P11.CKM_AES_CBC_ENCRYPT_DATA, parameter }, agreed, template);
    },
  );
}

/**
 * Derives the AES key under which a copy is wrapped (protocol/registration/copy.ts). The key cannot leave the
 * token.
 * @param peer which of the copy's two keys is the other party's
 * @throws `malformed` for a point off the curve
 */
export function deriveTransportKey(
  session: Session,
  own: Handle,
  how: Pick<Agreement, 'points'>,
  bound: CopyBinding,
  peer: 'from' | 'to',
  use: number,
): Handle {
  const point = publicProduct(bound[peer], copyScalar(bound));
  return session.derive(agreement(how, point), own, { ...HIDDEN_AES, [use]: true });
}

/**
 * The host's side of `deriveAesKey`, with a new key pair.
 * @param tokenKey the token's public key, 65 bytes
 * @returns the AES key, and the host's public key, compressed
 */
export function agreeOnHost(
  tokenKey: Uint8Array,
  sealing: SealingSuite,
  context: Uint8Array,
): { key: Buffer; publicKey: Uint8Array } {
  const own = createECDH('prime256v1');
  own.generateKeys();
  const shared = own.computeSecret(tokenKey);
  const key =
    sealing === 'aes-cbc'
      ? createCipheriv('aes-256-cbc', shared, new Uint8Array(16)).setAutoPadding(false).update(context)
      : createHash('sha256')
          .update(Buffer.concat([shared, Uint8Array.of(0, 0, 0, 1), context]))
          .digest();
  return { key, publicKey: new Uint8Array(own.getPublicKey(null, 'compressed')) };
}

/**
 * ECDH with this point, encoded as the HSM needs it.
 * @param point 65 bytes
 * @param sharedData for the key derivation function of X9.63; without it the result is the plain x coordinate
 */
export function agreement(
  { points, kdf: x963 = P11.CKD_SHA256_KDF }: Pick<Agreement, 'points' | 'kdf'>,
  point: Uint8Array,
  sharedData?: Uint8Array,
): Mechanism {
  const publicData = Buffer.from(points === 'raw' ? point : Uint8Array.of(0x04, point.length, ...point));
  const kdf =
    sharedData === undefined ? { kdf: P11.CKD_NULL } : { kdf: x963, sharedData: Buffer.from(sharedData) };
  return {
    mechanism: P11.CKM_ECDH1_DERIVE,
    parameter: { type: P11.CK_PARAMS_EC_DH, ...kdf, publicData } as never,
  };
}

/**
 * Makes a P-256 session key pair that lasts as long as `use`, which gets the private key and the 65-byte
 * point.
 */
export function withKeyPair<T>(
  session: Session,
  purpose: 'derive' | 'sign',
  use: (key: Handle, point: Uint8Array) => T,
): T {
  const signs = purpose === 'sign';
  // Omit CKA_PRIVATE: on a public key an nShield refuses true, and AWS CloudHSM refuses false.
  const publicHalf: Template = {
    [P11.CKA_TOKEN]: false,
    [P11.CKA_EC_PARAMS]: P256_PARAMS,
  };
  const pair = session.generateKeyPair(
    { mechanism: P11.CKM_EC_KEY_PAIR_GEN },
    { ...publicHalf, [P11.CKA_VERIFY]: signs },
    { ...HIDDEN, [P11.CKA_SIGN]: signs, [P11.CKA_DERIVE]: !signs },
  );
  // Destroy the public key first, because some HSMs destroy it together with the private key.
  return using(session, pair.privateKey, (key) =>
    using(session, pair.publicKey, (publicKey) =>
      use(key, session.read(publicKey, P11.CKA_EC_POINT).subarray(-65)),
    ),
  );
}

/** Destroys the object after its use. */
export function using<T>(session: Session, object: Handle, use: (object: Handle) => T): T {
  try {
    return use(object);
  } finally {
    session.destroy(object);
  }
}
