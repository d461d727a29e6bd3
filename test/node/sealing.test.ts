/** Nodes whose HSMs seal by different suites are one fleet. */
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { parseRegistration } from '../../src/protocol/registration/registration.ts';
import { TestFleet } from './fleet.ts';
import { Person } from './person.ts';

let fleet: TestFleet;
beforeAll(async () => {
  fleet = await TestFleet.make({ first: 'onlyX963' });
  await vi.waitFor(
    async () => {
      for (const node of [0, 1, 2]) expect((await fleet.service(node).health()).membership).toBe('voting');
    },
    { timeout: 60_000, interval: 50 },
  );
});
afterAll(() => fleet.close());

test('each node decrypts its share with the sealing suite of its HSM', async () => {
  const alice = await Person.of(fleet, 'alice');
  const secret = new Uint8Array(32).fill(7);
  expect(await alice.deposit('271828', secret)).toMatchObject({ kind: 'deposited', acknowledged: 3 });
  const { activeRegistration } = (await fleet.store(0).load(alice.slot)) ?? expect.fail('nothing is stored');
  const { shares } = parseRegistration(activeRegistration!.registration, fleet.fleet);
  expect(shares.map((share) => 'sealing' in share && share.sealing)).toEqual(['x963', 'aes-cbc', 'aes-cbc']);
  // Now the key opens only with the share of node 0.
  await fleet.stop(2);
  expect(await alice.recover('271828')).toMatchObject({ kind: 'opened', opened: { secret } });
});
