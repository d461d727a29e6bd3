/**
 * A person's signing key, for transcripts and for the agents of appliances. It is Ed25519 (RFC 8032), or ECDSA P-256
 * over SHA-256, 64 bytes r||s with the lower of the two possible values of s, so that each signature has only one encoding.
 */
import { createPrivateKey, createPublicKey, type KeyObject, sign, verify } from 'node:crypto';
import { spkiOf } from '#platform/system';
import { concatBytes, fail, fromBase64url, toBase64url } from '#protocol/base';
import { decodeUncompressed, encodePoint } from '#protocol/curve';

/** The order of P-256's group. */
const ORDER = BigInt('0xffffffff00000000ffffffffffffffffbce6faada7179e84f3b9cac2fc632551');
/** The SubjectPublicKeyInfo of an Ed25519 key (RFC 8410, section 4) without the key. */
const ED25519_SPKI_PREFIX = Uint8Array.fromHex('302a300506032b6570032100');
const IEEE = 'ieee-p1363' as const;

const sOf = (signature: Uint8Array): bigint => BigInt(`0x${signature.subarray(32).toHex()}`);
const isLowS = (signature: Uint8Array): boolean => sOf(signature) <= ORDER / 2n;

/** Normalises an ECDSA signature to its low-s form. HSMs may return either form. */
export function toLowS(signature: Uint8Array): Uint8Array {
  if (isLowS(signature)) return signature;
  const s = (ORDER - sOf(signature)).toString(16).padStart(64, '0');
  return concatBytes(signature.subarray(0, 32), Uint8Array.fromHex(s));
}

/**
 * Converts a person's public key to a `KeyObject`.
 * @param key a person's public key: 32 or 33 bytes in base64url
 */
export function keyObjectOf(key: string): KeyObject {
  const raw = fromBase64url(key);
  const der = raw.length === 32 ? Buffer.concat([ED25519_SPKI_PREFIX, raw]) : Buffer.from(spkiOf(raw));
  return createPublicKey({ key: der, format: 'der', type: 'spki' });
}

export function isSignedBy(key: string, bytes: Uint8Array, signature: Uint8Array): boolean {
  if (signature.length !== 64) return false;
  const publicKey = keyObjectOf(key);
  if (publicKey.asymmetricKeyType === 'ed25519') return verify(null, bytes, publicKey, signature);
  return isLowS(signature) && verify('sha256', bytes, { key: publicKey, dsaEncoding: IEEE }, signature);
}

/** A person's signing key. */
export interface Signer {
  /** The public key, as the ceremony's parameters encode it. */
  readonly key: string;
  sign(bytes: Uint8Array): Promise<Uint8Array>;
}

/**
 * Reads a signing key from a PEM file of OpenSSL or `holdfast ceremony key`.
 * @param passphrase if the key is encrypted
 * @throws `configuration`
 */
export function signerFromPem(pem: string, passphrase?: string): Signer {
  const key = readPem(pem, passphrase);
  const publicKey = createPublicKey(key).export({ format: 'der', type: 'spki' });
  if (key.asymmetricKeyType === 'ed25519')
    return {
      key: toBase64url(publicKey.subarray(-32)),
      sign: async (bytes) => new Uint8Array(sign(null, bytes, key)),
    };
  if (key.asymmetricKeyType === 'ec' && key.asymmetricKeyDetails?.namedCurve === 'prime256v1') {
    return {
      key: toBase64url(encodePoint(decodeUncompressed(publicKey.subarray(-65)))),
      sign: async (bytes) => toLowS(new Uint8Array(sign('sha256', bytes, { key, dsaEncoding: IEEE }))),
    };
  }
  return fail('configuration', 'a signing key is Ed25519 or P-256', {
    got: key.asymmetricKeyType ?? 'unknown',
  });
}

function readPem(pem: string, passphrase: string | undefined): KeyObject {
  try {
    return createPrivateKey({ key: pem, format: 'pem', ...(passphrase !== undefined && { passphrase }) });
  } catch (error) {
    return fail('configuration', 'this is not a private key in PEM, or the passphrase is wrong', {}, error);
  }
}
