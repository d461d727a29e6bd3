/**
 * Verifies Ed25519 (RFC 8032, section 5.1.7). The RFC leaves choices, and implementations differ in them
 * ("Taming the many EdDSAs", SSR 2020). (Attack: a signer makes a signature that clients accept and auditors
 * refuse.) So we choose as the Web Cryptography API does (docs/spec/formats.md, "Notes and signatures"):
 *
 * - The key and R are canonical encodings of points that do not have small order, and S is below the group's
 *   order.
 * - [S]B = R + [k]A holds without the cofactor.
 */
import { holdsEquation } from './ed25519-equation.ts';
import { isWellFormed } from './ed25519-points.ts';

/** Whether `signature` is a valid signature of `message` under `key`. */
export type VerifyBytes = (key: Uint8Array, message: Uint8Array, signature: Uint8Array) => boolean;

let equation: VerifyBytes = holdsEquation;

/**
 * Replaces the check of the verification equation by a faster one with the same results. It gets only
 * well-formed input.
 */
export function setEd25519Equation(faster: VerifyBytes): void {
  equation = faster;
}

/** Verifies a signature: first its encoding, then the equation. */
export function verifyEd25519(key: Uint8Array, message: Uint8Array, signature: Uint8Array): boolean {
  return isWellFormed(key, signature) && equation(key, message, signature);
}
