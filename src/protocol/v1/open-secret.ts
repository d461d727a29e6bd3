/**
 * Opens a secret with the answers of version 1 nodes. These are plain points without a proof, so a wrong
 * answer shows only where it disagrees with the others.
 */

import { toHex } from '../base/bytes.ts';
import { HoldfastError } from '../base/errors.ts';
import { combineElements } from '../oprf/sharing.ts';
import type { Answer, Opened, OpenResult } from '../quorum/client/effects.ts';

/** The result of the OPRF, and the shares of all subsets that give it. */
interface Candidate {
  readonly element: Uint8Array;
  readonly indices: Set<number>;
}

/**
 * Tries each result that `threshold` of the answers give. Honest nodes give only one. If none opens the
 * secret, the guess is surely wrong only if an answer beyond the threshold agrees: otherwise a lying node
 * looks the same.
 */
export async function openAnswers(
  answers: readonly Answer[],
  threshold: number,
  tryElement: (element: Uint8Array) => Promise<Opened | undefined>,
): Promise<OpenResult> {
  const candidates = candidatesOf(answers, threshold);
  const others = ({ indices }: Candidate) =>
    answers.map(({ index }) => index).filter((index) => !indices.has(index));
  for (const candidate of candidates) {
    const opened = await tryElement(candidate.element);
    if (opened !== undefined) return { opened, sure: true, liars: others(candidate) };
  }
  const [best] = candidates;
  return best !== undefined && best.indices.size > threshold
    ? { sure: true, liars: others(best) }
    : { sure: false, liars: [] };
}

/** @returns the distinct OPRF results, sorted by how many answers agree with each, the most first */
function candidatesOf(answers: readonly Answer[], threshold: number): readonly Candidate[] {
  const found = new Map<string, Candidate>();
  for (const subset of subsets(answers, threshold)) {
    const element = combined(subset);
    if (element === undefined) continue;
    const candidate = found.get(toHex(element)) ?? { element, indices: new Set() };
    for (const { index } of subset) candidate.indices.add(index);
    found.set(toHex(element), candidate);
  }
  return [...found.values()].sort((a, b) => b.indices.size - a.indices.size);
}

/** @returns undefined if an answer is not a point */
function combined(answers: readonly Answer[]): Uint8Array | undefined {
  try {
    return combineElements(answers.map(({ index, evaluated }) => ({ index, element: evaluated })));
  } catch (error) {
    if (error instanceof HoldfastError) return undefined;
    throw error;
  }
}

function* subsets<T>(items: readonly T[], size: number): Generator<readonly T[]> {
  if (size === 0) yield [];
  else
    for (const [i, first] of items.entries())
      for (const rest of subsets(items.slice(i + 1), size - 1)) yield [first, ...rest];
}
