/** Tests which differences between two readings count as a change by another device. */
import { expect, it } from 'vitest';
import { baselineOf, compare } from '../../../src/client/account/device/baseline.ts';
import { turnedOn } from './world.ts';

it('a recovery method is not reported as removed if an outage, a lost record or a fleet restore only hides it', async () => {
  const { world, phone } = await turnedOn();
  await phone.account.addMethod(world.choose('recovery-code') as never);
  const reading = await (await world.stranger()).account.read({});
  const baseline = baselineOf(reading.owner!, reading);
  const withCode = (change: object) =>
    reading.slots.map((slot) => (slot.method?.kind === 'recovery-code' ? { ...slot, ...change } : slot));
  const gone = { ...reading, slots: withCode({ method: undefined }) };
  const changesIn = (after: object) => compare(baseline, { ...gone, ...after }).baseline.changes;
  expect(changesIn({})).toMatchObject([{ change: 'removed', method: 'recovery-code' }]);
  expect(changesIn({ isComplete: false })).toEqual([]);
  expect(changesIn({ slots: withCode({ method: undefined, isLost: true }) })).toEqual([]);
  expect(changesIn({ conflicts: [{ kind: 'recovery-code' }] })).toEqual([]);
});
