/**
 * Tests two retiring fleets with different keys, as when the fleet of an unfinished rotation begins to retire
 * too.
 */
import '../fast-signatures.ts';
import { expect, test } from 'vitest';
import { ownerOf } from '#protocol/client';
import { PASSCODE, RECOVERY_CODE } from '#protocol/registration';
import { generateKey, type Vault } from '../../../src/client/index.ts';
import { clientOf } from '../../../src/client/vault/internals.ts';
import { normalisePasscode } from '../../../src/client/vault/passcode/passcode.ts';
import { isoSeconds } from '../../../src/protocol/exports/base.ts';
import { stride } from '../../sweep.ts';
import { DAY_MS, NEW_PIN, PIN } from '../device.ts';
import { replaceKey } from '../replace-key.ts';
import {
  activeKinds,
  attempt,
  connectThrough,
  interruptAfter,
  offline,
  plainAccount,
  SEED,
  secret,
  silencing,
} from './account.ts';

/**
 * Creates an account whose oldest fleet has the old key, the only copy of the secrets, and a thief's open
 * votes.
 */
async function inTwoRetiringFleets() {
  const { fleet, vault: oldest, key: old, device } = await plainAccount();
  await oldest.setSecret(old, 'seed', SEED);
  await attempt(
    (await connectThrough(fleet, ({ op }) => op === 'activate' && offline())).addRecoveryCode(old),
  );
  fleet.replace();
  await (await device({ fleet: 'active' })).store(PIN, old);
  const { key, fleet: newer } = await (await connectThrough(fleet, silencing(oldest))).rotate(old, NEW_PIN);
  fleet.replace();
  return { fleet, old, key, newer, device };
}

/** The calls under test. Each returns the key that the account has afterwards. */
const CALLS: Record<string, (vault: Vault, old: string, key: string) => Promise<string>> = {
  'the same rotation': async (vault, old) => (await vault.rotate(old, NEW_PIN)).key,
  'another rotation': async (vault, _, key) => (await vault.rotate(key, '60937152')).key,
  'a move, and then the rotation': async (vault, old, key) => {
    expect(await vault.move(key)).toMatchObject({ left: [{ kind: 'secrets' }] });
    return (await vault.rotate(old, NEW_PIN)).key;
  },
};

test.each(Object.entries(CALLS))(
  '%s moves an account that is spread over two retiring fleets to the active one, even after an interruption',
  async (_, call) => {
    // After six writes, the third fleet has the passcode.
    for (let writes = 0; writes <= 6; writes += stride(3)) {
      const { fleet, old, key, device } = await inTwoRetiringFleets();
      await attempt(call(await connectThrough(fleet, interruptAfter(writes)), old, key));
      const vault = await device();
      expect(await vault.recover(NEW_PIN)).toMatchObject({ key });
      const now = await call(vault, old, key);
      expect(await activeKinds(fleet)).toEqual(['passcode', 'secrets', 'key-history']);
      expect((await vault.secrets(now)).get('seed')).toEqual(SEED);
      expect(await vault.earlierKeys(now)).toContain(old);
    }
  },
);

test('the fleet that began to retire last decides which key is current, wherever the entry lists it', async () => {
  const { fleet, old, key, newer, device } = await inTwoRetiringFleets();
  const profile = Object(fleet.optionsFor('alice').profile);
  const entry = JSON.parse(profile.entry);
  const [active, second, first] = entry.fleets;
  first.since = isoSeconds(fleet.nowMs - DAY_MS);
  const reordered = {
    profile: { ...profile, entry: JSON.stringify({ ...entry, fleets: [active, first, second] }) },
  };
  const vault = await device(reordered);
  expect(await vault.recover(NEW_PIN)).toMatchObject({ key });
  expect([await vault.checkKey(old), await vault.checkKey(key)]).toEqual(['replaced', 'current']);
  expect(await vault.account.checkOwner(ownerOf(secret(old)))).toBe('replaced');
  // The CLI and the web client ask the fleets in this order.
  const { otherFleets } = await device({ ...reordered, fleet: 'active' });
  expect(otherFleets.map((one) => one.fleet.id)).toEqual([newer, first.id]);
});

test.each([PASSCODE, RECOVERY_CODE])('move never overwrites the $kind of an unknown key', async (method) => {
  const { fleet, vault: oldest, key: old, device } = await plainAccount();
  await oldest.addRecoveryCode(old);
  const [unknown, input] = [secret(generateKey()), normalisePasscode(PIN)];
  const holding = clientOf(await connectThrough(fleet, ({ op }) => op === 'activate' && offline()));
  for (const client of method === PASSCODE ? [clientOf(oldest)] : [clientOf(oldest), holding])
    await attempt(client.deposit(method, unknown, input, { owner: ownerOf(secret(old)) }));
  fleet.replace();
  await replaceKey(await device({ fleet: 'active' }), PIN, old, old);
  const { key } = await (await connectThrough(fleet, silencing(oldest))).rotate(old, NEW_PIN);
  fleet.replace();
  await attempt((await device()).move(key));
  expect(await clientOf(oldest).recover(method, input)).toMatchObject({
    opened: { secret: unknown.reveal() },
  });
});
