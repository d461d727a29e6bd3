/** In which of several fleets an account begins. */
import { expect, test } from 'vitest';
import type { Id } from '../../../src/protocol/base/bytes.ts';
import { type Choice, homeOf } from '../../../src/protocol/fleet/home.ts';
import { accountId } from '../../../src/protocol/registration/slot.ts';

const ACCOUNTS = Array.from({ length: 3000 }, (_, i) => accountId('test', 'issuer', `person ${i}`));
const fleets = (...weights: readonly (number | undefined)[]): Choice[] =>
  weights.map((weight, i) => ({
    fleet: { id: `${i}`.repeat(64) as Id },
    state: 'active',
    ...(weight !== undefined && { weight }),
  }));
const homes = (choices: readonly Choice[]) =>
  ACCOUNTS.map((account) => choices.indexOf(homeOf({ fleets: choices }, account) ?? expect.fail('no fleet')));
const shares = (chosen: readonly number[]) =>
  [0, 1, 2].map((fleet) => chosen.filter((one) => one === fleet).length / ACCOUNTS.length);

test('new accounts go to active fleets by weight, and none to a fleet that is full or being retired', () => {
  const [one, two, three] = shares(homes(fleets(undefined, 3, 6)));
  expect([one, two, three]).toEqual([expect.closeTo(0.1, 1), expect.closeTo(0.3, 1), expect.closeTo(0.6, 1)]);
  const [first, full, last] = fleets(1, 0, 1);
  expect(shares(homes([first!, full!, { ...last!, state: 'retiring' }]))).toEqual([1, 0, 0]);
  expect(homeOf({ fleets: [full!] }, ACCOUNTS[0]!)).toBeUndefined();
});

test("raising a fleet's weight assigns more accounts to it, and moves none between the other fleets", () => {
  const before = homes(fleets(2, 2, 1));
  const after = homes(fleets(2, 2, 8));
  const changed = after.filter((home, i) => home !== before[i]);
  expect(changed.length).toBeGreaterThan(0);
  expect(new Set(changed)).toEqual(new Set([2]));
});
