/** What a run does that may meet its deadline. */
import { expect, test } from 'vitest';
import { byPriority, filesOf, lengthOf, toolsOf } from '../suites.ts';

const files = filesOf('full');

test.each([1, 2, 3])('with seed %i, the promises and every tool come before any file is at risk', (seed) => {
  const order = byPriority(files, seed);
  expect(order.toSorted()).toEqual(files);
  const early = order.slice(0, 40);
  expect(early).toEqual(expect.arrayContaining(files.filter((file) => file.startsWith('test/compat/'))));
  expect(new Set(early.flatMap(toolsOf))).toEqual(new Set(files.flatMap(toolsOf)));
  expect(lengthOf(order.at(-1)!)).toBeGreaterThan(0);
});

test('another commit leaves out other files, and the same commit the same', () => {
  expect(byPriority(files, 1).slice(-10)).not.toEqual(byPriority(files, 2).slice(-10));
  expect(byPriority(files.toReversed(), 1)).toEqual(byPriority(files, 1));
});
