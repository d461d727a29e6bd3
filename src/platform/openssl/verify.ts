/**
 * Verifies ECDSA P-256 with SHA-256 through OpenSSL. It takes 0.07 ms, a thirtieth of the time in JavaScript,
 * and every request needs several verifications. It gives the same results as registration/unlock.ts, which
 * browsers use.
 */
import { createPublicKey, hash, type KeyObject, verify } from 'node:crypto';
import { fail, LruCache } from '#protocol/base';
import type { Verify } from '#protocol/statements';

/** SubjectPublicKeyInfo of a compressed P-256 point (RFC 5480, section 2.2) without the point. */
const SPKI = Buffer.from('3039301306072a8648ce3d020106082a8648ce3d030107032200', 'hex');
const POINT_BYTES = 33;

/**
 * Number of cached keys. Parsing a key costs as much as a verification, and every request uses those of the
 * nodes.
 */
const KEY_CACHE_SIZE = 4096;

/**
 * Number of cached signatures. In one attempt a member sees the same votes as coordinator, in the quorum
 * certificate, and with the confirmation.
 */
const SIGNATURE_CACHE_SIZE = 8192;
const SIGNATURE_BYTES = 64;

export interface FastVerify extends Verify {
  /**
   * Marks a signature as verified. A node calls it for its own signatures, which come back in certificates.
   */
  know(publicKey: Uint8Array, bytes: Uint8Array, signature: Uint8Array): void;
}

/** @returns a function that throws `malformed` unless the public key is a point of 33 bytes */
export function fastVerify(): FastVerify {
  const keys = new LruCache<string, KeyObject>(KEY_CACHE_SIZE);
  const verified = new LruCache<string, true | undefined>(SIGNATURE_CACHE_SIZE);
  const cacheKey = (publicKey: Uint8Array, bytes: Uint8Array, signature: Uint8Array): string =>
    hash('sha256', Buffer.concat([publicKey, signature, bytes]), 'base64');
  const fast: Verify = (publicKey, bytes, signature) => {
    const verifies = (): boolean => {
      const key = keys.get(Buffer.from(publicKey).toString('latin1'), () => readKey(publicKey));
      return verify('sha256', bytes, { key, dsaEncoding: 'ieee-p1363' }, signature);
    };
    // Cache only values of these lengths. Otherwise two different triples could have the same concatenation.
    if (publicKey.length !== POINT_BYTES || signature.length !== SIGNATURE_BYTES) return verifies();
    // Invalid signatures are not cached, because a sender of garbage could then displace the useful ones.
    return verified.get(cacheKey(publicKey, bytes, signature), () => verifies() || undefined) ?? false;
  };
  return Object.assign(fast, {
    know: (publicKey: Uint8Array, bytes: Uint8Array, signature: Uint8Array): void => {
      verified.get(cacheKey(publicKey, bytes, signature), () => true);
    },
  });
}

function readKey(publicKey: Uint8Array): KeyObject {
  if (publicKey.length !== POINT_BYTES)
    fail('malformed', `expected a point of ${POINT_BYTES} bytes`, { got: publicKey.length });
  try {
    return createPublicKey({ key: Buffer.concat([SPKI, publicKey]), format: 'der', type: 'spki' });
  } catch {
    return fail('malformed', 'the point is not on the curve');
  }
}
