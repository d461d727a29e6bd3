/** Verifies ML-DSA-44 (FIPS 204) through OpenSSL, so that a node's core loads no package for it. */
import { createPublicKey, verify } from 'node:crypto';
import { toBase64url } from '#protocol/base';

export function verifyMlDsa44(key: Uint8Array, message: Uint8Array, signature: Uint8Array): boolean {
  try {
    const jwk = { kty: 'AKP', alg: 'ML-DSA-44', pub: toBase64url(key) };
    return verify(null, message, createPublicKey({ key: jwk, format: 'jwk' }), signature);
  } catch {
    return false;
  }
}
