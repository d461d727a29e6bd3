/** Tests that no cancelled request stays pending, although a slot's history is short and nodes miss events. */
import './fast-signatures.ts';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { generateKey } from '../../src/client/index.ts';
import { MemoryFleet } from '../../src/client/platforms/testing/index.ts';
import { runs } from '../sweep.ts';
import { DAY_MS, PIN } from './device.ts';

/** An account with a passcode and a secret. The slot of the secrets keeps only two events of each kind. */
async function account() {
  const [fleet, key] = [new MemoryFleet(), generateKey()];
  const owner = await fleet.connect('dana');
  await owner.store(PIN, key);
  await owner.setSecret(key, 'identity', Uint8Array.of(1));
  return { fleet, key, owner, requestReset: async () => (await fleet.connect('dana')).startOver() };
}

test('after three resets are cancelled, nothing is pending, and the account leaves a retiring fleet', async () => {
  const { fleet, key, requestReset } = await account();
  const device = { storage: fleet.optionsFor('dana').storage, keyStore: fleet.optionsFor('dana').storage };
  const phone = fleet.openBackupAccount('dana', device);
  await phone.unlock({ key });
  for (const _ of [1, 2, 3]) {
    await requestReset();
    fleet.advance(3_600_000);
  }
  expect(await phone.cancelPendingChanges()).toMatchObject({ kind: 'done' });
  fleet.replace();
  const kinds = (await fleet.openBackupAccount('dana', device).refresh()).alerts.map(({ kind }) => kind);
  expect(kinds).not.toContain('pending-change');
  expect(kinds).not.toContain('fleet-retiring');
});

/** Resets are requested, each while one node is down, and then cancelled together. */
const round = fc.array(fc.integer({ min: 1, max: 3 }), { minLength: 1, maxLength: 4 });

test('exactly the resets that are not cancelled are pending, whichever node missed them', () =>
  fc.assert(
    fc.property(fc.array(round, { minLength: 2, maxLength: 3 }), async (rounds) => {
      const { fleet, key, owner, requestReset } = await account();
      for (const absentNodes of rounds) {
        for (const node of absentNodes) {
          fleet.stop(node);
          await requestReset();
          fleet.start(node);
          fleet.advance(DAY_MS);
        }
        expect(await owner.announced()).toHaveLength(2 * absentNodes.length);
        expect(await owner.cancel(key)).toBe(2 * absentNodes.length);
        expect(await owner.announced()).toEqual([]);
      }
    }),
    { numRuns: runs(2, 50) },
  ));
