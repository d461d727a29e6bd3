/**
 * Checks that an Ed25519 key and signature are well-formed (the first rule of ed25519.ts). This needs neither
 * the curve's code nor SHA-512.
 */
import { mod, pow } from '@noble/curves/abstract/modular.js';
import { bytesToNumberLE } from '@noble/curves/utils.js';

/**
 * RFC 8032, section 5.1: the prime of the field, d of the curve -x² + y² = 1 + dx²y², and the order of the
 * group.
 */
const P = 2n ** 255n - 19n;
const D = 0x52036cee2b6ffe738cc740797779e89800700a4d4141d8ab75eb4dca135978a3n;
export const L = 2n ** 252n + 0x14def9dea2f79cd65812631a5cf5d3edn;
export const POINT_BYTES = 32;

/**
 * Whether `bytes` is the canonical encoding of a point that does not have small order. With a key of small
 * order, one signature verifies for many messages.
 */
export function isStrongPoint(bytes: Uint8Array): boolean {
  // The top bit is the sign of x, and both signs are valid.
  const y = BigInt.asUintN(255, bytesToNumberLE(bytes));
  if (bytes.length !== POINT_BYTES || y >= P) return false;
  // x² = u / v (section 5.1.3). Euler's criterion gives 1 if there is such an x, and 0 for x = 0 (orders 1
  // and 2).
  const u = y * y - 1n;
  const v = D * y * y + 1n;
  if (pow(mod(u * v, P), (P - 1n) / 2n, P) !== 1n) return false;
  // Points of order 4 have y = 0. Points of order 8 double to those, so they have x² + y² = 0.
  return y !== 0n && mod(u + v * y * y, P) !== 0n;
}

export function isWellFormed(key: Uint8Array, signature: Uint8Array): boolean {
  const r = signature.subarray(0, POINT_BYTES);
  const s = signature.subarray(POINT_BYTES);
  return (
    signature.length === 2 * POINT_BYTES && bytesToNumberLE(s) < L && isStrongPoint(key) && isStrongPoint(r)
  );
}
