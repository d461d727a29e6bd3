/**
 * Splits the custody state into the secrets, which rarely change, and the counters' rollback anchor, which changes
 * often (docs/spec/seals.md). Pure.
 */
import { isDeepStrictEqual } from 'node:util';
import type { AnchorState } from '../agent/anchor.ts';
import type { CustodyState } from './state.ts';

export type AnchorPart = Pick<AnchorState, 'anchor' | 'stopped' | 'ranMs'>;

/** If `anchorKey` is set, the anchor is in a file of its own, and `counters.anchor` is only an upper bound of it. */
export interface SecretsPart extends CustodyState {
  readonly anchorKey?: string | undefined;
}

/**
 * How far the anchor's sealed upper bound is raised at a time: 256 starts of the core. A commit sequence counts
 * starts above its low 32 bits.
 */
const CEILING_STEP = 256n << 32n;
/**
 * The secrets are resealed after this much running time, so losing the anchor file loses at most this much of it.
 */
const RUNNING_STEP_MS = 30 * 86_400_000;

export const anchorPartOf = ({ counters: { anchor, stopped, ranMs } }: CustodyState): AnchorPart => ({
  anchor,
  stopped,
  ranMs,
});

/**
 * @param newKey the key for the anchor file, used if `before` has none
 * @returns `before` itself if the secrets need no new seal
 */
export function secretsPartOf(
  state: CustodyState,
  before: SecretsPart | undefined,
  newKey: string,
): SecretsPart {
  // During an upgrade the anchor stays in the secrets, because the other image may not know the anchor file.
  // Otherwise the operator could let that image count guesses, and then boot this one with old counters, which the
  // unchanged file would show as current.
  if (state.images !== undefined) return state;
  const { anchor, stopped: _, ranMs, ...allowances } = state.counters;
  const ceiling = BigInt(before?.anchorKey ? before.counters.anchor : 0);
  const nextCeiling = BigInt(anchor) > ceiling ? BigInt(anchor) + CEILING_STEP : ceiling;
  const at = (timeMs: number): SecretsPart => ({
    ...state,
    anchorKey: before?.anchorKey ?? newKey,
    counters: { ...allowances, anchor: `${nextCeiling}`, ranMs: timeMs },
  });
  const isRecent = before !== undefined && ranMs - before.counters.ranMs < RUNNING_STEP_MS;
  return isRecent && isDeepStrictEqual(at(before.counters.ranMs), before) ? before : at(ranMs);
}

/**
 * Recombines the two parts. If the anchor file is lost or stale, the sealed upper bound becomes the anchor. The
 * operator gains nothing by deleting the file, because every copy of the token then counts as rolled back.
 */
export function joinParts(
  { anchorKey: _, ...state }: SecretsPart,
  fresh: AnchorPart | undefined,
): CustodyState {
  if (fresh === undefined) return state;
  const ranMs = Math.max(fresh.ranMs, state.counters.ranMs);
  return { ...state, counters: { ...state.counters, ...fresh, ranMs } };
}
