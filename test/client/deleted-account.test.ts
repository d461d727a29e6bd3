/** Tests what a deleted account leaves behind, and what works while a record is lost. */
import './fast-crypto.ts';
import { expect, test } from 'vitest';
import { ownerOf } from '#protocol/client';
import { PASSCODE } from '#protocol/registration';
import { generateKey } from '../../src/client/index.ts';
import { MemoryFleet } from '../../src/client/platforms/testing/index.ts';
import { clientOf } from '../../src/client/vault/internals.ts';
import { DAY_MS, NEW_PIN, PIN } from './device.ts';
import { interruptedChange } from './interrupted.ts';
import { replaceKey } from './replace-key.ts';
import { secret } from './rotation/account.ts';
import { watchNodes } from './watch-nodes.ts';

const [oldKey, key] = [generateKey(), generateKey()];

async function rotatedAccount() {
  const fleet = new MemoryFleet();
  const phone = await fleet.connect('dana');
  await phone.store(PIN, oldKey);
  return { fleet, phone, rotated: (await phone.rotate(oldKey, NEW_PIN)).key };
}

/** Creates a rotated account, and deletes it with a login alone. That leaves the key history behind. */
async function deletedByLogin(): Promise<MemoryFleet> {
  const { fleet, phone } = await rotatedAccount();
  await phone.account.delete();
  fleet.advance(7 * DAY_MS);
  await phone.account.delete();
  return fleet;
}

test.for([undefined, 'activate'])(
  'a new account can rotate its key without consent, even if its first store() lost the reply to: %s',
  async (lost) => {
    const fleet = await deletedByLogin();
    const options = fleet.optionsFor('dana');
    let isOffline = false;
    const interrupted = await fleet.connect('dana', {
      ...options,
      async fetch(url, init) {
        const response = isOffline ? undefined : await options.fetch(url, init);
        isOffline ||= url.endsWith(`/${lost}`);
        return isOffline || !response ? Promise.reject(new TypeError('offline')) : response;
      },
    });
    await interrupted
      .store(PIN, key)
      .catch(({ code }) => expect([code, lost]).toEqual(['no-quorum', 'activate']));
    const next = await fleet.connect('dana', lost ? options : {});
    const { key: rotated } = await next.rotate(key, NEW_PIN);
    expect(await next.earlierKeys(rotated)).toEqual([key]);
  },
);

test('the saved state of an interrupted first store() does not cause a later key history to be deleted', async () => {
  const fleet = await deletedByLogin();
  const tablet = await interruptedChange(fleet, (vault) => vault.store(PIN, key), 'register');
  const phone = await fleet.connect('dana');
  await phone.store(PIN, key);
  const { key: rotated } = await phone.rotate(key, NEW_PIN);
  const next = generateKey();
  await replaceKey(phone, PIN, next, rotated);
  await tablet.store(NEW_PIN, next);
  expect(await phone.earlierKeys(rotated)).toEqual([key]);
});

test('a key that is stored again after a deletion with only a login keeps its earlier keys', async () => {
  const { fleet, phone, rotated } = await rotatedAccount();
  await phone.account.delete();
  fleet.advance(7 * DAY_MS);
  await phone.account.delete();
  await phone.store(PIN, rotated);
  expect(await phone.earlierKeys(rotated)).toEqual([oldKey]);
});

test('rotate still needs consent to drop the key history of a replaced key', async () => {
  const { phone, rotated } = await rotatedAccount();
  await replaceKey(phone, PIN, key, rotated);
  await expect(phone.rotate(key, '74835912')).rejects.toMatchObject({
    evidence: { unopened: 'key-history' },
  });
});

test.for(['lost', 'rolled back'])(
  "overview, cancel and delete work while the passcode's record is %s",
  async (fate) => {
    const nodes = watchNodes();
    const fleet = new MemoryFleet();
    const phone = await fleet.connect('dana');
    await phone.store(PIN, key);
    const slot = clientOf(phone).slot(PASSCODE);
    const earlier = new Map(nodes().map((node) => [node, node.records.get(slot)!]));
    await phone.store(NEW_PIN, key);
    await phone.addRecoveryCode(key);
    for (const [{ records }, record] of earlier)
      if (fate === 'lost') records.delete(slot);
      else records.set(slot, record);
    await (await fleet.connect('dana')).startOver();

    const tablet = await fleet.connect('dana');
    const { passcode, guesses, methods, waiting } = await tablet.account.overview();
    expect([passcode.lost, guesses, methods.length, waiting.length]).toEqual([true, undefined, 1, 2]);
    expect(await tablet.cancel(key)).toBe(2);
    await tablet.delete(key);
    expect((await tablet.status()).kind).toBe('nothing');
  },
);

test('a first store() that cannot delete a leftover key history reports that the new key may be active', async () => {
  const fleet = await deletedByLogin();
  const { fetch } = fleet.optionsFor('dana');
  let isStored = false;
  const phone = await fleet.connect('dana', {
    fetch(url, init) {
      isStored ||= url.endsWith('activate');
      return isStored && url.endsWith('register')
        ? Promise.reject(new TypeError('offline'))
        : fetch(url, init);
    },
  });
  await expect(phone.store(PIN, key)).rejects.toMatchObject({ evidence: { mayBeInForce: true } });
  expect(await phone.checkKey(key)).toBe('current');
});

test('store keeps the key history while its key still has a recovery method', async () => {
  const { phone, rotated } = await rotatedAccount();
  const owner = ownerOf(secret(rotated));
  await phone.addRecoveryCode(rotated);
  await phone.account.remove((await phone.account.methods())[0]!, owner);
  await expect(phone.store(PIN, key)).rejects.toMatchObject({ code: 'not-allowed' });
  await phone.store(PIN, rotated);
  expect(await phone.earlierKeys(rotated)).toEqual([oldKey]);
});
