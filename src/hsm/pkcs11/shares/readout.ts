/**
 * Gets the result of ECDH, x(k*P), out of the token. It is the node's answer, and the only value that leaves.
 *
 * Some HSMs (Thales Luna, AWS CloudHSM) derive no readable keys. There the result is derived sensitive and
 * extractable, wrapped under a session key, and decrypted. Shares and private keys are not extractable, so no
 * session key wraps them.
 */
import {
  constants,
  createCipheriv,
  createDecipheriv,
  generateKeyPairSync,
  type KeyObject,
  privateDecrypt,
} from 'node:crypto';
import { uncompress } from '#platform/openssl';
import { concatBytes, fail } from '#protocol/base';
import type { SealingSuite } from '#protocol/fleet';
import { type Handle, HsmError, type Mechanism, P11, type Session } from '../binding/pkcs11.ts';
import {
  type Agreement,
  agreement,
  agreeOnHost,
  CONTEXT_BYTES,
  deriveAesKey,
  HIDDEN_AES,
  using,
  withKeyPair,
} from './key-agreement.ts';

/**
 * `read`: C_GetAttributeValue. The others call C_WrapKey with `mechanism`, and differ in who decrypts.
 * `agreed`: the host, with an AES key that it agreed on with the token as for a share.
 * `decrypt`: the token, with an AES key that it generated. `rsa-*`: the host, with its own RSA key (OAEP).
 */
export interface Readout {
  readonly by: 'read' | 'agreed' | 'decrypt' | 'rsa-sha256' | 'rsa-sha1';
  readonly mechanism: number;
  /** CKA_KEY_TYPE of the derived key. */
  readonly keyType: number;
}

/** The HSM-specific settings that `sharedX` needs. */
export interface ReadoutSuite extends Pick<Agreement, 'points' | 'kdf'> {
  readonly sealings: readonly [SealingSuite, ...SealingSuite[]];
  readonly readout: Readout;
}

export const PLAIN_READ: Readout = { by: 'read', mechanism: 0, keyType: P11.CKK_GENERIC_SECRET };

/** The initial value of AES-KWP (RFC 5649, section 3). */
export const KWP_IV = Uint8Array.fromHex('a65959a6');

/** AES-KWP on the host. */
export function wrapOnHost(key: Uint8Array, plain: Uint8Array): Uint8Array {
  const cipher = createCipheriv('id-aes256-wrap-pad', key, KWP_IV);
  return concatBytes(cipher.update(plain), cipher.final());
}

/** Lists the readout methods to try, those with the fewest calls first. @param kwp the HSM's number for AES-KWP */
export function readouts(has: ReadonlySet<number>, kwp: number): Readout[] {
  const decrypting = [
    P11.CKM_AES_CBC,
    kwp,
    P11.CKM_AES_KEY_WRAP,
    P11.CKM_LUNA_AES_KW,
    P11.CKM_AES_CBC_PAD,
    P11.CKM_AES_ECB,
  ];
  const wrapping = [
    { by: 'agreed', mechanism: kwp } as const,
    ...decrypting.map((mechanism) => ({ by: 'decrypt', mechanism }) as const),
    ...(['rsa-sha256', 'rsa-sha1'] as const).map((by) => ({ by, mechanism: P11.CKM_RSA_PKCS_OAEP })),
  ].filter(({ mechanism }) => has.has(mechanism));
  return [P11.CKK_GENERIC_SECRET, P11.CKK_AES].flatMap((keyType) =>
    [PLAIN_READ, ...wrapping].map((attempt) => ({ ...attempt, keyType })),
  );
}

/** Returns x(k*P), 32 bytes. @param point 65 bytes */
export function sharedX(session: Session, suite: ReadoutSuite, key: Handle, point: Uint8Array): Uint8Array {
  const { by, keyType } = suite.readout;
  const template = {
    ...HIDDEN_AES,
    [P11.CKA_KEY_TYPE]: keyType,
    [P11.CKA_SENSITIVE]: by !== 'read',
    [P11.CKA_EXTRACTABLE]: true,
  };
  const value = using(session, session.derive(agreement(suite, point), key, template), (product) =>
    by === 'read' ? session.read(product, P11.CKA_VALUE, 32) : wrapOut(session, suite, product),
  );
  if (value.length > 32)
    return fail('token-unsuitable', 'ECDH1_DERIVE returns more than an x coordinate', {
      bytes: value.length,
    });
  // Some HSMs drop leading zeros.
  const x = new Uint8Array(32);
  x.set(value, 32 - value.length);
  return x;
}

interface TransportKey {
  readonly handle: Handle;
  readonly mechanism: Mechanism;
  readonly decrypt: (wrapped: Uint8Array) => Uint8Array;
}

/** Each session's cached transport key. Making one takes more calls than an evaluation. */
const transportKeys = new WeakMap<Session, TransportKey>();

function wrapOut(session: Session, suite: ReadoutSuite, product: Handle): Uint8Array {
  const transport = transportKeys.get(session) ?? makeTransportKey(session, suite);
  transportKeys.set(session, transport);
  try {
    return transport.decrypt(session.wrap(transport.mechanism, transport.handle, product));
  } catch (error) {
    // The HSM may have lost the key, as in a failover. The next call makes another.
    dropTransportKey(session);
    throw error instanceof HsmError
      ? error
      : fail('token-unsuitable', 'what C_WrapKey returns does not decrypt', {}, error);
  }
}

/** Destroys the session's transport key, if it has one. Call it before the session uses another readout. */
export function dropTransportKey(session: Session): void {
  const transport = transportKeys.get(session);
  transportKeys.delete(session);
  try {
    if (transport !== undefined) session.destroy(transport.handle);
  } catch (error) {
    // Ignore an HSM error, because the key is destroyed with the session anyway.
    if (!(error instanceof HsmError)) throw error;
  }
}

function makeTransportKey(session: Session, suite: ReadoutSuite): TransportKey {
  const { by, mechanism } = suite.readout;
  if (by === 'agreed') return agreedKey(session, suite);
  return by === 'decrypt'
    ? generatedKey(session, mechanism)
    : rsaKey(session, by === 'rsa-sha1' ? 'sha1' : 'sha256');
}

function agreedKey(session: Session, { sealings: [sealing], readout, ...how }: ReadoutSuite): TransportKey {
  return withKeyPair(session, 'derive', (own, ownPoint) => {
    const context = new Uint8Array(CONTEXT_BYTES).fill(2);
    const { key, publicKey } = agreeOnHost(ownPoint, sealing, context);
    return {
      handle: deriveAesKey(
        session,
        own,
        { ...how, sealing, point: uncompress(publicKey), context },
        P11.CKA_WRAP,
      ),
      mechanism: { mechanism: readout.mechanism },
      decrypt: (wrapped) => {
        const cipher = createDecipheriv('id-aes256-wrap-pad', key, KWP_IV);
        return Buffer.concat([cipher.update(wrapped), cipher.final()]);
      },
    };
  });
}

function generatedKey(session: Session, number: number): TransportKey {
  // The wrapped value is not secret, so a fixed IV does no harm.
  const hasIv = number === P11.CKM_AES_CBC || number === P11.CKM_AES_CBC_PAD;
  const mechanism = { mechanism: number, ...(hasIv && { parameter: Buffer.alloc(16) }) };
  const handle = session.generateKey(
    { mechanism: P11.CKM_AES_KEY_GEN },
    { ...HIDDEN_AES, [P11.CKA_WRAP]: true, [P11.CKA_DECRYPT]: true },
  );
  return { handle, mechanism, decrypt: (wrapped) => session.decrypt(mechanism, handle, wrapped) };
}

let hostRsa: Record<'publicKey' | 'privateKey', KeyObject> | undefined;

function rsaKey(session: Session, oaepHash: 'sha1' | 'sha256'): TransportKey {
  hostRsa ??= generateKeyPairSync('rsa', { modulusLength: 2048 });
  const { publicKey, privateKey } = hostRsa;
  const { n = '', e = '' } = publicKey.export({ format: 'jwk' });
  const handle = session.create({
    [P11.CKA_CLASS]: P11.CKO_PUBLIC_KEY,
    [P11.CKA_KEY_TYPE]: P11.CKK_RSA,
    [P11.CKA_TOKEN]: false,
    [P11.CKA_WRAP]: true,
    [P11.CKA_MODULUS]: Buffer.from(n, 'base64url'),
    [P11.CKA_PUBLIC_EXPONENT]: Buffer.from(e, 'base64url'),
  });
  const [hashAlg, mgf] =
    oaepHash === 'sha1' ? [P11.CKM_SHA_1, P11.CKG_MGF1_SHA1] : [P11.CKM_SHA256, P11.CKG_MGF1_SHA256];
  const parameter = { type: P11.CK_PARAMS_RSA_OAEP, hashAlg, mgf, source: P11.CKZ_DATA_SPECIFIED };
  return {
    handle,
    mechanism: { mechanism: P11.CKM_RSA_PKCS_OAEP, parameter },
    decrypt: (wrapped) =>
      privateDecrypt({ key: privateKey, padding: constants.RSA_PKCS1_OAEP_PADDING, oaepHash }, wrapped),
  };
}
