/** A dead machine refuses no connection. Whoever calls it waits for the whole time limit. */
import { expect, onTestFinished, test } from 'vitest';
import { TestFleet } from './fleet.ts';
import { Person, POLICY } from './person.ts';

test('four of five members lock a passcode and erase its shares while the fifth is unreachable', async () => {
  const fleet = await TestFleet.make({ size: 5, quorum: 3, timing: { peerLimitMs: 2_000 } });
  onTestFinished(() => fleet.close());
  await expect.poll(() => fleet.traces.filter(({ what }) => what === 'rejoined')).toHaveLength(5);
  const eve = await Person.of(fleet, 'eve');
  expect(await eve.deposit('135790', new Uint8Array(32).fill(7), { ...POLICY, guesses: 1 })).toMatchObject({
    kind: 'deposited',
  });
  await fleet.silence(4);
  await eve.recover('000000');
  await expect.poll(() => fleet.traces.filter(({ what }) => what === 'erased')).toHaveLength(4);
  expect(await eve.recover('135790')).toEqual({ kind: 'locked' });
});
