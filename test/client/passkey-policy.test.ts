/** Tests that a passkey has the same waiting time as the passcode, like every other recovery method. */
import './fast-signatures.ts';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { generateKey } from '../../src/client/index.ts';
import { MemoryFleet } from '../../src/client/platforms/testing/index.ts';
import { clientOf } from '../../src/client/vault/internals.ts';
import { runs } from '../sweep.ts';
import { SoftwareAuthenticator } from './authenticator.ts';
import { PIN } from './device.ts';
import { PASSKEY } from './vault-cases.ts';

const DAY_SECONDS = 86_400;

test('a passkey gets the waiting time of the passcode, or the nearest that the tenant allows by then', () => {
  const days = fc.integer({ min: 1, max: 30 });
  const invariant = fc.property(days, days, days, async (chosen, one, other) => {
    const coolingOff = {};
    const fleet = new MemoryFleet({ coolingOff });
    const key = generateKey();
    await (await fleet.connect('dana', { policy: { coolingOffSeconds: chosen * DAY_SECONDS } })).store(
      PIN,
      key,
    );
    const [min, max] = [Math.min(one, other), Math.max(one, other)];
    Object.assign(coolingOff, { minSeconds: min * DAY_SECONDS, maxSeconds: max * DAY_SECONDS });
    const tablet = await fleet.connect('dana');
    await tablet.addPasskey(key, { ...PASSKEY, authenticators: new SoftwareAuthenticator() });
    const [passkey] = await clientOf(tablet).passkeys();
    expect(passkey?.registration.core.policy.coolingOffSeconds).toBe(
      Math.min(Math.max(chosen, min), max) * DAY_SECONDS,
    );
  });
  return fc.assert(invariant, {
    numRuns: runs(6, 60),
    examples: [
      [1, 1, 30],
      [30, 1, 3],
      [3, 14, 30],
    ],
  });
});
