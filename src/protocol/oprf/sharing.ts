/**
 * Shamir's secret sharing over the order of P-256, in the exponent. A key k is the value at 0 of a random
 * polynomial f of degree t-1. Node x = 1..n gets the share k_x = f(x), and K_x = k_x * G is public. From any
 * t points Z_x = k_x * B the client interpolates Z = k * B without ever seeing a share.
 *
 * The client checks each answer with checked.ts before it combines them, because any t answers give some Z.
 * Only `split` must run in constant time. All else here works on values that the network has seen.
 *
 * Indices are at most 7, which keeps the arithmetic small: every Lagrange denominator is a product of some of
 * the distinct factors of (x-1)! * (7-x)!, which divides 6! = 720. Times 720, all coefficients are small
 * integers, and small multiples of points are cheap.
 */
import { fail } from '../base/errors.ts';
import type { Random } from '../base/ports.ts';
import { Secret } from '../base/secret.ts';
import {
  add,
  decodePoint,
  encodePoint,
  GENERATOR,
  IDENTITY,
  multiply,
  multiplyPublic,
  negate,
  type Point,
} from './point.ts';
import {
  addScalars,
  decodeScalar,
  encodeScalar,
  invertScalar,
  multiplyScalars,
  randomScalar,
} from './scalar.ts';

/** The largest fleet (docs/spec/protocol.md, "The quorum"). The number 720 depends on it. */
const SHARES_MAX = 7;
const DENOMINATOR = 720n;

export interface Sharing {
  /** k_1..k_n: 32 bytes each, at positions 0..n-1. */
  readonly shares: readonly Secret<Uint8Array>[];
  /** K_1..K_n: 33 bytes each. */
  readonly publicShares: readonly Uint8Array[];
}

/** One node's evaluation of the blinded element, with the number of its share. */
export interface PartialEvaluation {
  /** 1..7, as in the order of nodes in the fleet's entry. */
  readonly index: number;
  /** Z_index: 33 bytes. */
  readonly element: Uint8Array;
}

/**
 * Splits `key` (32 bytes) into n shares. Any t of them determine it, and fewer tell nothing.
 * @throws `malformed` unless 1 <= t <= n <= 7 and `key` is a scalar
 */
export function split(key: Secret<Uint8Array>, t: number, n: number, random: Random): Sharing {
  if (!Number.isInteger(t) || !Number.isInteger(n) || t < 1 || n < t || n > SHARES_MAX) {
    return fail('malformed', 'expected 1 <= t <= n <= 7', { t, n });
  }
  const coefficients = [
    decodeScalar(key.reveal()),
    ...Array.from({ length: t - 1 }, () => randomScalar(random)),
  ];
  const values = Array.from({ length: n }, (_, i) => valueAt(coefficients, BigInt(i + 1)));
  return {
    shares: values.map((value) => new Secret(encodeScalar(value))),
    publicShares: values.map((value) => encodePoint(multiply(GENERATOR, value))),
  };
}

/**
 * Combines the answers of t nodes into Z, 33 bytes. The caller has verified each answer (checked.ts).
 * @throws `malformed` if an index is outside 1..7 or occurs twice, or if an element is not a point
 */
export function combineElements(partials: readonly PartialEvaluation[]): Uint8Array {
  return encodePoint(atZero(decodePartials(partials)));
}

/** A point of the polynomial in the exponent: f(x) * B. */
interface Sample {
  readonly x: bigint;
  readonly point: Point;
}

function decodePartials(partials: readonly PartialEvaluation[]): Sample[] {
  for (const { index } of partials) {
    // f(0) is the key, so an answer with index 0 would let one node decide the whole Z.
    if (!Number.isInteger(index) || index < 1 || index > SHARES_MAX)
      fail('malformed', 'a share number is not in 1..7', { index });
    if (partials.filter((other) => other.index === index).length > 1)
      fail('malformed', 'a share number appears twice', { index });
  }
  return [...partials]
    .sort((a, b) => a.index - b.index)
    .map(({ index, element }) => ({ x: BigInt(index), point: decodePoint(element) }));
}

/** Horner's rule, modulo the order. */
function valueAt(coefficients: readonly bigint[], x: bigint): bigint {
  return coefficients.reduceRight(
    (value, coefficient) => addScalars(multiplyScalars(value, x), coefficient),
    0n,
  );
}

/** Lagrange interpolation at 0: f(0) * B. */
function atZero(samples: readonly Sample[]): Point {
  const scaled = samples.reduce((sum, { x, point }) => {
    const others = samples.filter((other) => other.x !== x).map((other) => other.x);
    const factor = (DENOMINATOR * product(others)) / product(others.map((other) => other - x));
    const term = multiplyPublic(point, factor < 0n ? -factor : factor);
    return add(sum, factor < 0n ? negate(term) : term);
  }, IDENTITY);
  return multiplyPublic(scaled, invertScalar(DENOMINATOR));
}

function product(factors: readonly bigint[]): bigint {
  return factors.reduce((result, factor) => result * factor, 1n);
}
