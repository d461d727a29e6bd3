/**
 * Converts P-256 points between compressed and uncompressed form with OpenSSL. Accepts and refuses the same points
 * as src/protocol/oprf/point.ts, in less time, and without arithmetic in JavaScript, which takes memory in each
 * thread.
 */
import { ECDH } from 'node:crypto';
import { fail } from '#protocol/base';

/**
 * @returns 65 bytes @throws `malformed` unless `bytes` is a 33-byte compressed point other than the identity
 */
export function uncompress(bytes: Uint8Array): Uint8Array {
  // OpenSSL accepts all forms of SEC 1, but a point must have only one encoding here.
  const compressed = bytes.length === 33 && (bytes[0] === 2 || bytes[0] === 3);
  return compressed
    ? convert(bytes, 'uncompressed')
    : fail('malformed', 'expected a compressed point', { got: bytes.length });
}

/**
 * @returns 33 bytes @throws `malformed` unless `bytes` is the 65-byte form of a point other than the identity
 */
export function compress(bytes: Uint8Array): Uint8Array {
  const uncompressed = bytes.length === 65 && bytes[0] === 4;
  return uncompressed
    ? convert(bytes, 'compressed')
    : fail('malformed', 'expected an uncompressed point', { got: bytes.length });
}

function convert(bytes: Uint8Array, form: 'compressed' | 'uncompressed'): Uint8Array {
  try {
    return new Uint8Array(ECDH.convertKey(bytes, 'prime256v1', undefined, undefined, form) as Buffer);
  } catch (cause) {
    return fail('malformed', 'not a point of P-256 in its canonical form', {}, cause);
  }
}

/** The base point G (SEC 2, section 2.4.2), 65 bytes. */
export const GENERATOR = uncompress(
  Uint8Array.fromHex('036b17d1f2e12c4247f8bce6e563a440f277037d812deb33a0f4a13945d898c296'),
);
