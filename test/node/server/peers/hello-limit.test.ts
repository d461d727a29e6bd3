/** The hellos of each node are bounded, and those of one do not reduce those of another. */
import { expect, test } from 'vitest';
import { limitHellos } from '../../../../src/node/server/peers/routes.ts';
import type { Id } from '../../../../src/protocol/base/bytes.ts';

const [one, two] = ['1', '2'].map((digit) => digit.repeat(64) as Id) as [Id, Id];

test('a node may send a few start-up messages (hellos) at once, then two a second, without delaying other nodes', () => {
  let now = 0;
  const mayGreet = limitHellos(() => now);
  const taken = (node: Id, tries: number) =>
    Array.from({ length: tries }).filter(() => {
      try {
        mayGreet(node);
        return true;
      } catch (error) {
        expect(error).toMatchObject({ code: 'rate-limited' });
        return false;
      }
    }).length;
  expect(taken(one, 1000)).toBe(8);
  expect(taken(two, 1)).toBe(1);
  now += 1000;
  expect(taken(one, 1000)).toBe(2);
  now += 3_600_000;
  expect(taken(one, 1000)).toBe(8);
});
