/**
 * Curve arithmetic on public values through OpenSSL (proven.c). Verifying the proof in a blinded element
 * takes 0.3 ms, where JavaScript would add 7 ms to every guess at every node.
 */
import { createRequire } from 'node:module';
import { concatBytes, fail } from '#protocol/base';
import { isProven, type ProvenElement } from '#protocol/curve';

interface Native {
  /** Returns whether `checked` is valid. If so, writes z*B + y*G - c*B' to `sum`, 33 bytes. */
  commitmentIn(checked: Uint8Array, sum: Uint8Array): boolean;
  /**
   * Returns whether `factors`, a point P followed by a scalar h, is valid. If so, writes h*P to `product`, 65
   * bytes.
   */
  productOf(factors: Uint8Array, product: Uint8Array): boolean;
}

/**
 * Loaded on first use, because end users' commands import this folder on machines where the addon is not
 * compiled.
 */
let native: Native | undefined;

/** @throws if the addon is not compiled */
export function loadProofAddon(): Native {
  native ??= createRequire(import.meta.url)('./proven.node') as Native;
  return native;
}

/** Verifies the proof in a blinded element, like `isProven` of src/protocol/oprf/checked.ts, but with OpenSSL. */
export function fastIsProven(checked: Uint8Array): checked is ProvenElement {
  return isProven(checked, (given) => {
    const sum = new Uint8Array(33);
    return loadProofAddon().commitmentIn(given, sum) ? sum : undefined;
  });
}

/**
 * Multiplies a point by a public scalar. This takes a third of the time of Node's ECDH, which builds the
 * curve anew for each step.
 * @param point 33 bytes
 * @param scalar 32 bytes, in 1..n-1. It must be public
 * @returns 65 bytes
 * @throws `malformed`
 */
export function publicProduct(point: Uint8Array, scalar: Uint8Array): Uint8Array {
  const product = new Uint8Array(65);
  return point.length === 33 && loadProofAddon().productOf(concatBytes(point, scalar), product)
    ? product
    : fail('malformed', 'expected a compressed point of P-256, and a scalar');
}
