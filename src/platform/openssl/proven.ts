/**
 * Verifies the proof in an element through OpenSSL (proven.c). That takes 0.3 ms, where JavaScript would add
 * 7 ms to every guess at every node.
 */
import { createRequire } from 'node:module';
import { isProven, type ProvenElement } from '#protocol/curve';

interface Native {
  /** Whether `checked` is valid. Then writes z*B + y*G - c*B' to `sum`, 33 bytes. */
  commitmentIn(checked: Uint8Array, sum: Uint8Array): boolean;
}

/** Loaded on first use, because a person's commands import this folder where no addon is compiled. */
let native: Native | undefined;

/** @throws if the addon is not compiled */
export function loadProofAddon(): Native {
  native ??= createRequire(import.meta.url)('./proven.node') as Native;
  return native;
}

/** Does the same as `isProven` of src/protocol/oprf/checked.ts. */
export function fastIsProven(checked: Uint8Array): checked is ProvenElement {
  return isProven(checked, (given) => {
    const sum = new Uint8Array(33);
    return loadProofAddon().commitmentIn(given, sum) ? sum : undefined;
  });
}
