/**
 * A blinded element with a check, so that the client can verify each node's answer on its own. A token cannot
 * prove which share it used, because the proof of RFC 9497, section 2.2.1, needs arithmetic on the key. But
 * it can multiply twice:
 *
 *   client: B  = b * H(passcode)          as in oprf.ts
 *           B' = a * B + r * G            a, r random; with a proof that the client knows them
 *   node:   x(k * B), x(k * B')           two derives inside the token
 *   client: takes Z with x(Z) = x(k * B) if x(a * Z + r * K) = x(k * B') for one of the two signs of Z
 *
 * A correct answer passes, since k * B' = a * (k * B) + r * K. A wrong Z passes with a probability of about
 * 4 / 2^256: for given B and B' every a has exactly one r, and the node cannot tell which pair is the
 * client's (docs/spec/protocol.md, "Answers prove themselves").
 *
 * The proof prevents a client from hiding a second passcode guess in B'. Somebody who knows a and r can compute k *
 * B' from Z and K, and so learns nothing from it. It is Okamoto's proof of a representation (CRYPTO '92), made
 * non-interactive by hashing:
 *
 *   T = s * B + u * G;   c = 16 bytes of SHA-256( "holdfast/v1/checked" || B || B' || T )
 *   z = s + c * a;       y = u + c * r
 *   element = 33 B | 33 B' | 32 c | 32 z | 32 y          162 bytes
 *
 * HKDF-SHA256 derives a, r, s and u from the blind, so that a repeated guess has the same bytes.
 */
import { bytesToNumberBE } from '@noble/curves/utils.js';
import { expand, extract } from '@noble/hashes/hkdf.js';
import { sha256 } from '@noble/hashes/sha2.js';
import { concatBytes, equalBytes, utf8 } from '../base/bytes.ts';
import { HoldfastError } from '../base/errors.ts';
import type { Secret } from '../base/secret.ts';
import { checkIn, elementIn, POINT } from './element.ts';
import {
  add,
  decodePoint,
  encodePoint,
  GENERATOR,
  multiply,
  multiplyPublic,
  negate,
  type Point,
  pointWithX,
  subtract,
  xCoordinate,
} from './point.ts';
import {
  addScalars,
  decodeScalar,
  encodeScalar,
  multiplyScalars,
  SCALAR_SEED_BYTES,
  scalarFromSeed,
} from './scalar.ts';

const SCALAR = 32;
/** 16 bytes: a forged proof passes with probability 2^-128. */
const CHALLENGE = 16;
/** Length of an element with its check and proof. */
export const CHECKED_BYTES = 2 * POINT + 3 * SCALAR;
/** Length of a node's answer: two x coordinates. */
const ANSWER_BYTES = 2 * SCALAR;

const DOMAIN = utf8('holdfast/v1/checked');

/**
 * Adds the check and the proof to a blinded element.
 * @param element B, 33 bytes
 * @param blind the blind of B, 32 bytes
 * @returns 162 bytes: B, B', c, z, y
 */
export function addCheck(element: Uint8Array, blind: Secret<Uint8Array>): Uint8Array {
  const { a, r, s, u } = scalarsOf(blind);
  const B = decodePoint(element);
  const check = encodePoint(add(multiply(B, a), multiply(GENERATOR, r)));
  const commitment = encodePoint(add(multiply(B, s), multiply(GENERATOR, u)));
  const c = challenge(element, check, commitment);
  const z = addScalars(s, multiplyScalars(c, a));
  const y = addScalars(u, multiplyScalars(c, r));
  return concatBytes(element, check, encodeScalar(c), encodeScalar(z), encodeScalar(y));
}

/** An element that `isProven` has checked: B and B' are points, and B' cannot hide a second passcode guess. */
export type ProvenElement = Uint8Array & { readonly __proven: true };

/**
 * Computes T = z * B + y * G - c * B' of an element with a valid length.
 * @returns 33 bytes; undefined if a point or a number in it is invalid
 */
type CommitmentIn = (checked: Uint8Array) => Uint8Array | undefined;

const commitmentIn: CommitmentIn = (checked) => {
  try {
    const B = decodePoint(elementIn(checked));
    const check = decodePoint(checkIn(checked));
    const z = decodeScalar(numberIn(checked, 1));
    const y = decodeScalar(numberIn(checked, 2));
    const c = decodeScalar(numberIn(checked, 0));
    return encodePoint(
      subtract(add(multiplyPublic(B, z), multiplyPublic(GENERATOR, y)), multiplyPublic(check, c)),
    );
  } catch (error) {
    if (error instanceof HoldfastError && error.code === 'malformed') return undefined;
    throw error;
  }
};

/** Extracts one of the proof's scalars, 32 bytes: c (index 0), z (1) or y (2). */
const numberIn = (checked: Uint8Array, index: 0 | 1 | 2): Uint8Array =>
  checked.subarray(2 * POINT + index * SCALAR).subarray(0, SCALAR);

/**
 * Whether `checked` has 162 bytes, and proves that its sender knows a and r with B' = a * B + r * G.
 * @param compute by default in JavaScript. Nodes have OpenSSL do it (src/platform/openssl), because every
 * guess needs it
 */
export function isProven(checked: Uint8Array, compute = commitmentIn): checked is ProvenElement {
  const commitment = checked.length === CHECKED_BYTES ? compute(checked) : undefined;
  if (commitment === undefined) return false;
  return (
    challenge(elementIn(checked), checkIn(checked), commitment) === bytesToNumberBE(numberIn(checked, 0))
  );
}

/**
 * Verifies a node's answer.
 * @param blind the blind of the guess, 32 bytes
 * @param publicShare K, 33 bytes: the public share of the node
 * @param answer x(k * B) and x(k * B'), 64 bytes
 * @returns Z = k * B, 33 bytes; undefined if the answer is wrong
 */
export function verifiedAnswer(
  blind: Secret<Uint8Array>,
  publicShare: Uint8Array,
  answer: Uint8Array,
): Uint8Array | undefined {
  if (answer.length !== ANSWER_BYTES) return undefined;
  const { a, r } = scalarsOf(blind);
  const offset = multiply(decodePoint(publicShare), r);
  const expected = answer.subarray(SCALAR);
  const Z = liftX(answer.subarray(0, SCALAR));
  if (Z === undefined) return undefined;
  const scaled = multiply(Z, a);
  if (hasX(add(scaled, offset), expected)) return encodePoint(Z);
  return hasX(subtract(offset, scaled), expected) ? encodePoint(negate(Z)) : undefined;
}

function scalarsOf(blind: Secret<Uint8Array>) {
  const key = extract(sha256, blind.reveal(), DOMAIN);
  const scalar = (name: string): bigint => scalarFromSeed(expand(sha256, key, utf8(name), SCALAR_SEED_BYTES));
  return { a: scalar('a'), r: scalar('r'), s: scalar('s'), u: scalar('u') };
}

function challenge(element: Uint8Array, check: Uint8Array, commitment: Uint8Array): bigint {
  return bytesToNumberBE(sha256(concatBytes(DOMAIN, element, check, commitment)).subarray(0, CHALLENGE));
}

function liftX(x: Uint8Array): Point | undefined {
  try {
    return pointWithX(x);
  } catch (error) {
    if (error instanceof HoldfastError && error.code === 'malformed') return undefined;
    throw error;
  }
}

function hasX(point: Point, x: Uint8Array): boolean {
  return !point.is0() && equalBytes(xCoordinate(point), x);
}
