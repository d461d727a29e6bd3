/**
 * Scalars: integers modulo the order n of P-256 (SEC 2, section 2.4.2). Encoded they have 32 bytes,
 * big-endian, and are never zero, because a private key or share of zero would turn every point into the
 * identity.
 *
 * A scalar as `bigint` is a secret in clear. Only a client has one, and only during one call.
 */

import { invert, invertCt, mod } from '@noble/curves/abstract/modular.js';
import { bytesToNumberBE, numberToBytesBE } from '@noble/curves/utils.js';
import { fail } from '../base/errors.ts';
import type { Random } from '../base/ports.ts';
import { Secret } from '../base/secret.ts';

/**
 * The group order n. It is a literal, so that the threads that call the HSM token need not load the curve.
 */
export const ORDER: bigint = 0xffffffff00000000ffffffffffffffffbce6faada7179e84f3b9cac2fc632551n;
const SCALAR_BYTES = 32;

/**
 * The seed has 128 bits more than n, where FIPS 186-5 asks for 64. So the bias of the reduction is below
 * 2^-128.
 */
export const SCALAR_SEED_BYTES = 48;

/** @throws `malformed` unless `bytes` has 32 bytes, big-endian, in 1..n-1 */
export function decodeScalar(bytes: Uint8Array): bigint {
  if (bytes.length !== SCALAR_BYTES)
    return fail('malformed', 'expected a scalar of 32 bytes', { got: bytes.length });
  const scalar = bytesToNumberBE(bytes);
  return scalar > 0n && scalar < ORDER ? scalar : fail('malformed', 'a scalar is not in 1..n-1');
}

/**
 * @returns 32 bytes, big-endian
 * @throws `malformed` unless `scalar` is in 1..n-1
 */
export function encodeScalar(scalar: bigint): Uint8Array {
  return scalar > 0n && scalar < ORDER
    ? numberToBytesBE(scalar, SCALAR_BYTES)
    : fail('malformed', 'a scalar is not in 1..n-1');
}

/**
 * FIPS 186-5, A.2.1: turns 48 random or pseudorandom bytes into a scalar in 1..n-1.
 * @throws `malformed` if `seed` has another length
 */
export function scalarFromSeed(seed: Uint8Array): bigint {
  if (seed.length !== SCALAR_SEED_BYTES)
    return fail('malformed', 'expected 48 bytes to make a scalar of', { got: seed.length });
  return (bytesToNumberBE(seed) % (ORDER - 1n)) + 1n;
}

export function randomScalar(random: Random): bigint {
  return scalarFromSeed(random(SCALAR_SEED_BYTES));
}

/** A private key, a blind or an OPRF key: a random scalar as 32 bytes. */
export function randomSecretScalar(random: Random): Secret<Uint8Array> {
  return new Secret(encodeScalar(randomScalar(random)));
}

export function addScalars(a: bigint, b: bigint): bigint {
  return mod(a + b, ORDER);
}

export function multiplyScalars(a: bigint, b: bigint): bigint {
  return mod(a * b, ORDER);
}

/** Inverts a secret scalar, in time that does not depend on it. */
export function invertSecret(a: bigint): bigint {
  return invertCt(a, ORDER);
}

/** Inverts a scalar in variable time, so use it only for public values such as share numbers. */
export function invertScalar(a: bigint): bigint {
  return invert(a, ORDER);
}
