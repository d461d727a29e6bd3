/**
 * Checks Ed25519's verification equation in JavaScript (the second rule of ed25519.ts). It is a separate
 * file, so that a page loads the curve only where WebCrypto has no Ed25519.
 */
import '../base/text-encoder.ts';
import { ed25519 } from '@noble/curves/ed25519.js';
import { bytesToNumberLE } from '@noble/curves/utils.js';
import { sha512 } from '@noble/hashes/sha2.js';
import { concatBytes } from '../base/bytes.ts';
import { L, POINT_BYTES } from './ed25519-points.ts';

/**
 * Checks [S]B = R + [k]A. `ed25519.verify` cannot be used, because it multiplies by the cofactor.
 * @throws unless the key and the signature are well-formed
 */
export function holdsEquation(key: Uint8Array, message: Uint8Array, signature: Uint8Array): boolean {
  const { Point } = ed25519;
  const r = signature.subarray(0, POINT_BYTES);
  const s = bytesToNumberLE(signature.subarray(POINT_BYTES));
  const k = bytesToNumberLE(sha512(concatBytes(r, key, message))) % L;
  return Point.BASE.multiplyUnsafe(s).equals(Point.fromBytes(r).add(Point.fromBytes(key).multiplyUnsafe(k)));
}
