/** Sets of positions in a manifest, small enough for a device's state. */
import type { Ranges } from '../device-state.ts';

export type { Ranges };

type Pair = [start: number, end: number];

function pairsOf(bounds: readonly number[]): Pair[] {
  const pairs: Pair[] = [];
  for (let at = 0; at + 1 < bounds.length; at += 2)
    pairs.push([bounds[at] as number, bounds[at + 1] as number]);
  return pairs;
}

export function unionOf(some: Ranges, more: Ranges): Ranges {
  const joined: Pair[] = [];
  for (const [start, end] of pairsOf([...some, ...more]).sort(([first], [second]) => first - second)) {
    const last = joined[joined.length - 1];
    if (last !== undefined && start <= last[1]) last[1] = Math.max(last[1], end);
    else joined.push([start, end]);
  }
  return joined.flat();
}

export const rangesOf = (positions: readonly number[]): Ranges =>
  unionOf(
    [],
    positions.flatMap((at) => [at, at + 1]),
  );

function complementOf(ranges: Ranges): Ranges {
  const gaps = pairsOf([0, ...ranges, Number.POSITIVE_INFINITY]);
  return gaps.filter(([start, end]) => start < end).flat();
}

export const without = (some: Ranges, others: Ranges): Ranges =>
  complementOf(unionOf(complementOf(some), others));

/** Shortens a set to at most `count` ranges, by dropping the later ones. */
export const subsetOf = (ranges: Ranges, count: number): Ranges => ranges.slice(0, 2 * count);

/** Shortens a set to at most `count` ranges, by filling the later gaps. */
export const supersetOf = (ranges: Ranges, count: number): Ranges =>
  ranges.length > 2 * count ? [...ranges.slice(0, 2 * count - 1), ...ranges.slice(-1)] : ranges;

export const elementsIn = <T>(ranges: Ranges, all: readonly T[]): T[] =>
  pairsOf(ranges).flatMap(([start, end]) => all.slice(start, end));
