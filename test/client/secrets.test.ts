/** Tests the app's own secrets, with the fleet in memory. */
import './fast-crypto.ts';
import { expect, it } from 'vitest';
import { Secret } from '#protocol/base';
import { PASSCODE, SECRETS } from '#protocol/registration';
import { type Fetch, generateKey } from '../../src/client/index.ts';
import { MemoryFleet } from '../../src/client/platforms/testing/index.ts';
import { clientOf } from '../../src/client/vault/internals.ts';
import { refused } from '../refusal.ts';
import { sample } from '../sweep.ts';
import { PIN } from './device.ts';

const bytes = (length: number, fill = 1) => new Uint8Array(length).fill(fill);

async function stored(fleet = new MemoryFleet()) {
  const [vault, key] = [await fleet.connect('alice'), generateKey()];
  await vault.store(PIN, key);
  return { fleet, vault, key };
}

it('setSecret stores up to 4 KiB in a fleet of seven nodes, and refuses more', async () => {
  const { vault, key } = await stored(new MemoryFleet({ nodes: 7 }));
  const name = 'n'.repeat(32);
  await vault.setSecret(key, name, bytes(4096));
  await expect(vault.setSecret(key, 'more', bytes(1))).rejects.toEqual(refused('too-large'));
  await expect(vault.setSecret(key, `${name}n`, bytes(0))).rejects.toEqual(refused('malformed'));
  await expect(vault.setSecret(key, 'text', 'seed' as never)).rejects.toEqual(refused('malformed'));
  expect(await vault.secrets(key)).toEqual(new Map([[name, bytes(4096)]]));
});

it("setSecret changes a value only with replace, and only the account's key reads or writes secrets", async () => {
  const { vault, key } = await stored();
  await vault.setSecret(key, 'seed', bytes(64));
  await expect(vault.setSecret(key, 'seed', bytes(64, 2))).rejects.toEqual(refused('not-allowed', 'replace'));
  await vault.setSecret(key, 'seed', bytes(64, 2), { replace: true });
  expect((await vault.secrets(key)).get('seed')).toEqual(bytes(64, 2));
  await expect(vault.secrets(generateKey())).rejects.toEqual(refused('not-allowed'));
  const how = { kdf: { kind: 'none' }, credential: bytes(8) } as const;
  const byLogin = await clientOf(vault).deposit(SECRETS, new Secret(bytes(32)), new Secret(bytes(32)), how);
  expect(byLogin).toMatchObject({ kind: 'refused', agreed: { code: 'not-allowed' } });
  expect(await clientOf(vault).recover(SECRETS, new Secret(bytes(32)))).toMatchObject({ kind: 'unfinished' });
  await vault.setSecret(key, 'seed', null);
  expect(await vault.secrets(key)).toEqual(new Map());
});

// Interleavings of two writes, each of seven requests. One device pauses before its i-th until the other is
// before its j-th, or done.
const ORDERS = [2, 3, 4, 5, 6].flatMap((i) => [4, 5, 6, 7].map((j) => [i, j] as const));

it.each(
  sample(
    ORDERS.filter(([i, j]) => j === 7 || (i === 5 && j === 5)),
    ORDERS,
  ),
)('two devices that write secrets at once lose none (%i, %i)', async (i, j) => {
  const { fleet, vault, key } = await stored();
  const { fetch } = fleet.optionsFor('alice');
  const [paused, resumed, ended] = [0, 1, 2].map(() => Promise.withResolvers<void>());
  const pausing = (at: number, reached = paused, until = resumed): Fetch => {
    let count = 0;
    return async (url, init) => {
      count += 1;
      if (count === at + 1) await Promise.all([reached?.resolve(), until?.promise]);
      return fetch(url, init);
    };
  };
  const one = await fleet.connect('alice', { fetch: pausing(i) });
  const other = await fleet.connect('alice', { fetch: pausing(j, resumed, ended) });
  const first = one.setSecret(key, 'a', bytes(1)).finally(ended?.resolve);
  await paused?.promise;
  await Promise.all([first, other.setSecret(key, 'b', bytes(2)).finally(resumed?.resolve)]);
  expect(Object.fromEntries(await vault.secrets(key))).toEqual({ a: bytes(1), b: bytes(2) });
});

it('secrets and contacts move with the key, can be read during the move, and are deleted in all fleets', async () => {
  const { fleet, vault, key } = await stored();
  const [backupKey, codes] = [new Secret(Uint8Array.from(Buffer.from(key, 'hex'))), [] as string[]];
  await vault.setSecret(key, 'seed', bytes(64));
  await vault.addContact(key, 'Bob', { show: (code) => codes.push(code) });
  fleet.replace();
  const [old, next] = [await fleet.connect('alice'), await fleet.connect('alice', { fleet: 'active' })];
  await clientOf(next).depositAgain(PASSCODE, (await clientOf(old).registration(PASSCODE))!, backupKey);
  expect(await next.secrets(key)).toEqual(new Map([['seed', bytes(64)]]));
  await expect(next.setSecret(key, 'more', bytes(1))).rejects.toEqual(
    refused('held-elsewhere', 'finish the move'),
  );
  await next.move(key);
  expect([await clientOf(old).activeMethods(), (await next.secrets(key)).size]).toEqual([[], 1]);
  expect(await next.recoverWithContacts(codes)).toMatchObject({ kind: 'waiting' });
  await expect(next.delete(generateKey())).rejects.toEqual(refused('not-allowed'));
  await old.delete(key);
  expect(await clientOf(next).activeMethods()).toEqual([]);
});
