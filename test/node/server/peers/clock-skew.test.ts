/** Clocks that differ are noticed from what other nodes say, whatever the network's delays are. */
import { expect, it } from 'vitest';
import { comparePeerClocks, medianSkewMs } from '../../../../src/node/server/peers/clock-skew.ts';
import type { Id } from '../../../../src/protocol/base/bytes.ts';

const [one, two, three] = ['1', '2', '3'].map((digit) => digit.repeat(64) as Id) as [Id, Id, Id];
const at = (ms: number) => new Date(ms).toUTCString();
const NOW = 1_800_000_000_500;

it("a peer's timestamp between request and reply does not count as clock skew", () => {
  const clocks = comparePeerClocks(() => expect.fail('they agree'));
  for (const made of [NOW - 400, NOW, NOW + 3_000]) clocks.record(one, at(made), NOW, NOW + 3_000);
  expect(clocks.aheadMs.get(one)).toBe(0);
});

it('clock skew is reported once when it begins, and once when it ends', () => {
  const told: [Id, number][] = [];
  const clocks = comparePeerClocks((node, ahead) => told.push([node, ahead]));
  for (const ahead of [0, 190_000, 191_000, -1_000, -60_000])
    clocks.record(one, at(NOW + ahead), NOW, NOW + 10);
  clocks.record(two, undefined, NOW, NOW);
  clocks.record(two, 'noon', NOW, NOW);
  expect(told.map(([node, ahead]) => [node, Math.round(ahead / 1000)])).toEqual([
    [one, 189],
    [one, -1],
    [one, -60],
  ]);
});

it("a node's clock counts as wrong if most other nodes agree on the offset", () => {
  const most = (...ahead: number[]) =>
    medianSkewMs({
      aheadMs: new Map([one, two, three].slice(0, ahead.length).map((id, i) => [id, ahead[i]!])),
    });
  expect(most()).toBe(0);
  expect(most(-190_000, -190_000)).toBe(-190_000);
  expect(most(0, -190_000)).toBe(0);
  expect(most(190_000, 0, 0)).toBe(0);
  expect(most(190_000, 0, 191_000)).toBe(190_000);
});
