/**
 * Replaces the JavaScript P-256 and SHA-256 with a platform's native ones. It needs only functions that
 * CryptoKit, Java and OpenSSL all have. Signing stays in JavaScript, because those libraries use random
 * nonces, and unlock.ts promises the deterministic ones of RFC 6979.
 */
import '../base/text-encoder.ts';
import { ecdsa } from '@noble/curves/abstract/weierstrass.js';
import { p256 } from '@noble/curves/nist.js';
import { sha256 } from '@noble/hashes/sha2.js';
import { idFromBytes, toHex } from '../base/bytes.ts';
import { type Ecdh, multiplyByEcdh } from '../oprf/ecdh.ts';
import {
  decodePoint,
  encodeUncompressed,
  GENERATOR,
  multiply,
  type Point,
  setMultiply,
} from '../oprf/point.ts';
import { setSigner } from '../registration/unlock.ts';
import { setHash, type Verify } from '../statements/signed.ts';
import { checkVaultPrimitives, isAccepted, type VaultPrimitives } from './primitive-vectors.ts';

/** Size of the cache of decompressed public keys: enough for several fleets and one account. */
const CACHED_KEYS_MAX = 256;

/**
 * Makes signing use the native multiplication. @noble/curves multiplies the base point of the class that its
 * ECDSA is given.
 */
class SigningPoint extends p256.Point {
  static override get BASE(): Point {
    return new SigningPoint(GENERATOR.X, GENERATOR.Y, GENERATOR.Z);
  }

  override multiply(scalar: bigint): Point {
    return multiply(this, scalar);
  }
}

/**
 * Returns a native signature verifier. It caches decompressed keys, because decompressing one takes longer
 * than the verification.
 */
function verifyWith(native: VaultPrimitives): Verify {
  const points = new Map<string, Uint8Array>();
  return (publicKey, bytes, signature) => {
    const name = toHex(publicKey);
    const point = points.get(name) ?? encodeUncompressed(decodePoint(publicKey));
    if (points.size === CACHED_KEYS_MAX) points.clear();
    points.set(name, point);
    return signature.length === 64 && isAccepted(native, point, bytes, signature);
  };
}

const inUse = new WeakMap<VaultPrimitives, Verify>();

/**
 * Checks the primitives, and then uses them in the whole process.
 * @returns their verification of signatures
 * @throws `configuration`
 */
export function usePrimitives(native: VaultPrimitives): Verify {
  const cached = inUse.get(native);
  if (cached !== undefined) return cached;
  checkVaultPrimitives(native);
  const ecdh: Ecdh = (wiped) => {
    const scalar = wiped.slice();
    return { publicKey: native.publicKey(scalar), sharedX: (point) => native.ecdh(scalar, point) };
  };
  setMultiply((point, scalar) => multiplyByEcdh(ecdh, point, scalar));
  setHash((bytes) => idFromBytes(native.sha256(bytes)));
  setSigner(ecdsa(SigningPoint, sha256));
  const verify = verifyWith(native);
  inUse.set(native, verify);
  return verify;
}
