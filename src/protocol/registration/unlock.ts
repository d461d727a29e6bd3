/**
 * The unlock key: a P-256 key pair that only the correct passcode yields (hardening.ts). It signs
 * activations, confirmations and cancellations. The registration has its public key.
 *
 * Signatures are ECDSA with SHA-256 (FIPS 186-5, section 6), as r and s of 32 bytes each. Nonces are
 * deterministic (RFC 6979), so a repeated statement has the same signature, and bad randomness on a device
 * does not reveal the key. Signatures with a high s are valid, because tokens make them and PKCS#11 has no
 * other form. A second valid signature for the same bytes gains an attacker nothing: each statement names its
 * slot, generation and attempt.
 */
import '../base/text-encoder.ts';
import { p256 } from '@noble/curves/nist.js';
import type { Secret } from '../base/secret.ts';
import { decodePoint, encodePoint, GENERATOR, multiply } from '../oprf/point.ts';
import { decodeScalar } from '../oprf/scalar.ts';

const SIGNATURE_BYTES = 64;

const OPTIONS = { prehash: true, lowS: false, format: 'compact' } as const;

let signer: Pick<typeof p256, 'sign'> = p256;

/**
 * Replaces the arithmetic of `signWithUnlock` by a faster one with the same results, for the whole process. Only
 * device/native-primitives.ts calls this.
 */
export function setSigner(faster: typeof signer): void {
  signer = faster;
}

/**
 * @returns the public key of a scalar, 33 bytes
 * @throws `malformed` unless `scalar` has 32 bytes in 1..n-1
 */
export function publicKeyOf(scalar: Secret<Uint8Array>): Uint8Array {
  return encodePoint(multiply(GENERATOR, decodeScalar(scalar.reveal())));
}

/**
 * Signs SHA-256 of `bytes`.
 * @returns r and s, 64 bytes
 * @throws `malformed` unless `scalar` has 32 bytes in 1..n-1
 */
export function signWithUnlock(scalar: Secret<Uint8Array>, bytes: Uint8Array): Uint8Array {
  decodeScalar(scalar.reveal());
  return signer.sign(bytes, scalar.reveal(), OPTIONS);
}

/**
 * Verifies an ECDSA signature over SHA-256 of `bytes`, in Node and in browsers.
 * @param publicKey 33 bytes, from a verified entry or registration
 * @param bytes the message, not hashed
 * @param signature r and s, 64 bytes
 * @returns whether the signature is valid; false for anything that is no signature
 * @throws `malformed` unless `publicKey` is a point
 * @example
 * if (!verifyP256(node.identityKey, bytes, signature)) throw new Error('this node did not sign');
 */
export function verifyP256(publicKey: Uint8Array, bytes: Uint8Array, signature: Uint8Array): boolean {
  decodePoint(publicKey);
  return signature.length === SIGNATURE_BYTES && p256.verify(signature, bytes, publicKey, OPTIONS);
}
