/** Tests the ranges in which a device's state records positions in a manifest. */
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  elementsIn,
  rangesOf,
  subsetOf,
  supersetOf,
  unionOf,
  without,
} from '../../../src/client/history/unmarked/ranges.ts';

const SEED = 81;

describe('ranges of item positions', () => {
  const ALL = Array.from({ length: 30 }, (_, at) => at);
  const positions = fc.shuffledSubarray(ALL);
  const listOf = (ranges: readonly number[]) => elementsIn(ranges, ALL);

  it('behave like sets when they are joined, subtracted and shortened', () => {
    const invariant = fc.property(
      positions,
      positions,
      fc.integer({ min: 1, max: 9 }),
      (some, others, count) => {
        const ranges = rangesOf(some);
        const union = ALL.filter((at) => some.includes(at) || others.includes(at));
        expect(listOf(unionOf(ranges, rangesOf(others)))).toEqual(union);
        expect(without(ranges, rangesOf(others))).toEqual(
          rangesOf(some.filter((at) => !others.includes(at))),
        );
        const [fewer, more] = [subsetOf(ranges, count), supersetOf(ranges, count)];
        expect(some).toEqual(expect.arrayContaining(listOf(fewer)));
        expect(listOf(more)).toEqual(expect.arrayContaining(some));
        expect([fewer.length, more.length]).toEqual(Array(2).fill(Math.min(ranges.length, 2 * count)));
      },
    );
    fc.assert(invariant, { seed: SEED });
  });
});
