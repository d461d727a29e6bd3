/** Multiplies points with a platform's ECDH, which is ten times as fast as JavaScript but returns only x. */
import '../base/text-encoder.ts';
import { p256 } from '@noble/curves/nist.js';
import { bytesToNumberBE } from '@noble/curves/utils.js';
import { decodeUncompressed, encodeUncompressed, GENERATOR, type Point } from './point.ts';
import { encodeScalar } from './scalar.ts';

/** For a scalar k (32 bytes): k * G (65 bytes), and a function from P (65 bytes) to x(k * P) (32 bytes). */
export type Ecdh = (k: Uint8Array) => { publicKey: Uint8Array; sharedX(point: Uint8Array): Uint8Array };

/** @returns scalar * point @throws `malformed` unless the scalar is in 1..n-1 */
export function multiplyByEcdh(ecdh: Ecdh, point: Point, scalar: bigint): Point {
  const bytes = encodeScalar(scalar);
  const { publicKey, sharedX } = ecdh(bytes);
  bytes.fill(0);
  const Q = decodeUncompressed(publicKey);
  if (point.is0()) return point;
  if (point.equals(GENERATOR)) return Q;
  if (point.equals(GENERATOR.negate())) return Q.negate();
  const xOf = (point: Point) => bytesToNumberBE(sharedX(encodeUncompressed(point)));
  return recoverY(xOf(point), Q, xOf(point.add(GENERATOR)));
}

/**
 * Returns the point R = (x, y) from x, a point Q other than R and -R, and sumX = x(R + Q). The addition law
 * and y^2 = x^3 + ax + b give 2 y yQ = 2b + (a + x xQ) (x + xQ) - sumX (x - xQ)^2.
 */
function recoverY(x: bigint, Q: Point, sumX: bigint): Point {
  const { Fp } = p256.Point;
  const { a, b } = p256.Point.CURVE();
  const { x: xQ, y: yQ } = Q.toAffine();
  const Y = Fp.create(2n * b + (a + x * xQ) * (x + xQ) - sumX * (x - xQ) ** 2n);
  // Projective coordinates save the division.
  const Z = Fp.add(yQ, yQ);
  return new p256.Point(Fp.mul(x, Z), Y, Z);
}
