/** Which attempts a coordinator takes for a first try, so that only t members evaluate. */
import { expect, it } from 'vitest';
import { FirstTries } from '../../../src/node/server/coordinator/coordinator.ts';
import type { Caller } from '../../../src/protocol/quorum/requests.ts';

const [phone, laptop] = ['1', '2'].map((digit) => ({ clientKeyId: digit.repeat(64) })) as [Caller, Caller];
const element = Uint8Array.of(1);

it('FirstTries counts a guess as a first try, not a retry, only once and only after a status request from the same device', () => {
  const tries = new FirstTries();
  tries.expect(phone);
  expect(tries.take(laptop, 1, Uint8Array.of(2))).toBe(false);
  expect(tries.take(phone, 1, element)).toBe(true);
  expect(tries.take(phone, 2, element)).toBe(false);
});

it('FirstTries treats a repeated guess as a retry, even after a new status request', () => {
  const tries = new FirstTries();
  const afterStatus = (attempt: number) => {
    tries.expect(phone);
    return tries.take(phone, attempt, element);
  };
  expect([1, 1, 2].map(afterStatus)).toEqual([true, false, true]);
});
