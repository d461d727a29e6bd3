/**
 * Verifies ECDSA P-256 with SHA-256 through OpenSSL. It takes 0.07 ms, a thirtieth of the time in JavaScript,
 * and every request needs several verifications. It gives the same results as registration/unlock.ts, which
 * browsers use.
 */
import { createPublicKey, hash, type KeyObject, type VerifyKeyObjectInput, verify } from 'node:crypto';
import { promisify } from 'node:util';
import { fail, LruCache } from '#protocol/base';
import { tryVerify, type Verify } from '#protocol/statements';

/** SubjectPublicKeyInfo of a compressed P-256 point (RFC 5480, section 2.2) without the point. */
const SPKI = Uint8Array.fromHex('3039301306072a8648ce3d020106082a8648ce3d030107032200');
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
  /** Verifies on Node's thread pool, so that a later call finds a valid signature in the cache. It never rejects. */
  ahead(publicKey: Uint8Array, bytes: Uint8Array, signature: Uint8Array): Promise<void>;
}

/** @returns a function that throws `malformed` unless the public key is a point of 33 bytes */
export function fastVerify(): FastVerify {
  const keys = new LruCache<string, KeyObject>(KEY_CACHE_SIZE);
  const verified = new LruCache<string, true | undefined>(SIGNATURE_CACHE_SIZE);
  const cacheKey = (publicKey: Uint8Array, bytes: Uint8Array, signature: Uint8Array): string =>
    hash('sha256', Buffer.concat([publicKey, signature, bytes]), 'base64');
  const keyFor = (publicKey: Uint8Array): VerifyKeyObjectInput => ({
    key: keys.get(Buffer.from(publicKey).toString('latin1'), () => readKey(publicKey)),
    dsaEncoding: 'ieee-p1363',
  });
  const fast: Verify = (publicKey, bytes, signature) => {
    const verifies = (): boolean => verify('sha256', bytes, keyFor(publicKey), signature);
    if (!isCacheable(publicKey, signature)) return verifies();
    // Invalid signatures are not cached, because a sender of garbage could then displace the useful ones.
    return verified.get(cacheKey(publicKey, bytes, signature), () => verifies() || undefined) ?? false;
  };
  const know: FastVerify['know'] = (publicKey, bytes, signature) =>
    verified.keep(cacheKey(publicKey, bytes, signature), true);
  const ahead: FastVerify['ahead'] = async (publicKey, bytes, signature) => {
    if (!isCacheable(publicKey, signature)) return;
    const name = cacheKey(publicKey, bytes, signature);
    const key = verified.find(name) ? undefined : tryVerify(() => keyFor(publicKey));
    if (key && (await verifyInPool('sha256', bytes, key, signature).catch(() => false)))
      verified.keep(name, true);
  };
  return Object.assign(fast, { know, ahead });
}

const verifyInPool = promisify(verify);

/**
 * Whether key and signature have the standard lengths. With other lengths, two different inputs could have
 * the same cache key.
 */
const isCacheable = (publicKey: Uint8Array, signature: Uint8Array): boolean =>
  publicKey.length === POINT_BYTES && signature.length === SIGNATURE_BYTES;

function readKey(publicKey: Uint8Array): KeyObject {
  if (publicKey.length !== POINT_BYTES)
    fail('malformed', `expected a point of ${POINT_BYTES} bytes`, { got: publicKey.length });
  try {
    return createPublicKey({ key: Buffer.concat([SPKI, publicKey]), format: 'der', type: 'spki' });
  } catch {
    return fail('malformed', 'the point is not on the curve');
  }
}
