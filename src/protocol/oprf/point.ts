/**
 * Points of P-256. On the wire, in records and in signed statements a point has 33 bytes (SEC 1 version 2,
 * section 2.3.3, compressed). Tokens take the uncompressed form (65 bytes) and return x coordinates (32
 * bytes), so these two forms occur only at the border to PKCS#11.
 *
 * Refused with `malformed`:
 *
 * - points off the curve (the invalid-curve attack: k*B on a weak curve reveals k)
 * - the identity: all its multiples are the identity, so the OPRF output would be a constant
 * - coordinates that are not below p, and the hybrid form: a second spelling of the same point would give one
 *   guess two different signed messages
 *
 * P-256 has cofactor 1, so every point on the curve is in the group.
 */
import '../base/text-encoder.ts';
import { p256 } from '@noble/curves/nist.js';
import { fail } from '../base/errors.ts';

/** A point on the curve. Results of arithmetic may be the identity. Only this folder uses its methods. */
export type Point = InstanceType<typeof p256.Point>;

const POINT_BYTES = 33;
const UNCOMPRESSED_BYTES = 65;
const COORDINATE_BYTES = 32;

/** The base point G (SEC 2, section 2.4.2). */
export const GENERATOR: Point = p256.Point.BASE;
export const IDENTITY: Point = p256.Point.ZERO;

/** @throws `malformed` unless `bytes` is the 33-byte compressed form of a point other than the identity. */
export function decodePoint(bytes: Uint8Array): Point {
  return decode(bytes, POINT_BYTES);
}

/** @throws `malformed` unless `bytes` is the 65-byte form (0x04, x, y) of a point other than the identity. */
export function decodeUncompressed(bytes: Uint8Array): Point {
  return decode(bytes, UNCOMPRESSED_BYTES);
}

/**
 * Of the two points with this x coordinate (32 bytes), returns the one with even y. The other one is its
 * negative. The ECDH of a token returns x only.
 * @throws `malformed` if no point has this x
 */
export function pointWithX(x: Uint8Array): Point {
  if (x.length !== COORDINATE_BYTES)
    return fail('malformed', 'expected an x coordinate of 32 bytes', { got: x.length });
  return decode(Uint8Array.of(2, ...x), POINT_BYTES);
}

function decode(bytes: Uint8Array, length: number): Point {
  if (bytes.length !== length)
    return fail('malformed', 'a point has the wrong length', { got: bytes.length, expected: length });
  try {
    return p256.Point.fromBytes(bytes);
  } catch (cause) {
    return fail('malformed', 'not a point of P-256 in its canonical form', { length }, cause);
  }
}

/**
 * @returns 33 bytes
 * @throws `malformed` for the identity, which has no compressed form
 */
export function encodePoint(point: Point): Uint8Array {
  return present(point).toBytes(true);
}

/**
 * @returns 65 bytes: 0x04, x, y
 * @throws `malformed` for the identity
 */
export function encodeUncompressed(point: Point): Uint8Array {
  return present(point).toBytes(false);
}

/**
 * @returns 32 bytes with leading zeros
 * @throws `malformed` for the identity
 */
export function xCoordinate(point: Point): Uint8Array {
  return encodePoint(point).subarray(1);
}

export function isIdentity(point: Point): boolean {
  return point.is0();
}

export function add(a: Point, b: Point): Point {
  return a.add(b);
}

export function subtract(a: Point, b: Point): Point {
  return a.subtract(b);
}

export function negate(a: Point): Point {
  return a.negate();
}

let implementation = (point: Point, scalar: bigint): Point => point.multiply(scalar);

/**
 * Replaces the arithmetic of `multiply` by a faster one with the same results (ecdh.ts), for the whole process.
 * Only platform/openssl/multiply.ts and device/native-primitives.ts call this.
 */
export function setMultiply(faster: typeof implementation): void {
  implementation = faster;
}

/** Computes scalar * point in constant time. The scalar is in 1..n-1. */
export function multiply(point: Point, scalar: bigint): Point {
  return implementation(point, scalar);
}

/**
 * Computes scalar * point for a public scalar in 0..n-1. It is faster, and its time depends on the scalar.
 */
export function multiplyPublic(point: Point, scalar: bigint): Point {
  return point.multiplyUnsafe(scalar);
}

function present(point: Point): Point {
  return isIdentity(point) ? fail('malformed', 'the point at infinity is not allowed') : point;
}
