/** How often one device may guess at a recovery code (src/protocol/quorum/member/device-rate-limit.ts). */
import { expect, it } from 'vitest';
import { DeviceRateLimit } from '../../../src/protocol/quorum/member/device-rate-limit.ts';
import { anyId } from '../../node/server/store/records.ts';

const [slot, thief, owner] = [anyId(), anyId(), anyId()];

it('a device may guess 64 times at once, then once in ten seconds, and does not delay others', () => {
  let now = 5;
  const pace = new DeviceRateLimit(() => now);
  const taken = Array.from({ length: 2000 }, () => pace.take(slot, thief)).filter((waitMs) => waitMs === 0);
  expect(taken).toHaveLength(64);
  expect(pace.take(slot, thief)).toBe(10_000);
  expect(pace.take(slot, owner)).toBe(0);
  now += 9_999;
  expect(pace.take(slot, thief)).toBe(1);
  now += 1;
  expect([pace.take(slot, thief), pace.take(slot, thief)]).toEqual([0, 10_000]);
});
