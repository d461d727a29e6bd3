/**
 * Reads the public members that have two names. Our results have both. A value that a program for an earlier
 * release built has only the old one, so the types cannot require the new one.
 */
import type { Vkey } from '../tlog/vkey.ts';

/**
 * Returns how many cosigners a policy requires. If both names are set, the higher count wins, so that a copy
 * of a policy cannot hide a stricter count.
 */
export function minCosignersOf(policy: {
  readonly minCosigners?: number | undefined;
  readonly thirdParties?: number | undefined;
}): number {
  return Math.max(policy.minCosigners ?? policy.thirdParties ?? 1, policy.thirdParties ?? 0);
}

export const cosignersOf = (root: { readonly thirdParties: readonly Vkey[] }): readonly Vkey[] =>
  root.thirdParties;

/** The message of a check or a finding. */
export const messageOf = (result: { readonly words: string }): string => result.words;
