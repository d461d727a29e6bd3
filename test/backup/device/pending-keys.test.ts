/**
 * Tests that a device keeps the new key of a rotation for as long as it may be the only copy, and no longer.
 */
import '../../client/fast-signatures.ts';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Decrypter } from 'age-encryption';
import fc from 'fast-check';
import { expect, onTestFinished, test, vi } from 'vitest';
import { DeviceHome } from '../../../src/backup/device/home.ts';
import {
  forgetObsoleteKeys,
  openSavedKey,
  type PendingKeyStore,
  rotateWithSavedKey,
  savedActiveKeys,
} from '../../../src/backup/device/rotation/pending-keys.ts';
import { generateBackupKey } from '../../../src/backup/format/key.ts';
import { DAY_MS, NEW_PIN, PIN } from '../../client/device.ts';
import {
  attempt,
  connectThrough,
  fullAccount,
  interruptAfter,
  offline,
  plainAccount,
  secret,
  silencing,
} from '../../client/rotation/account.ts';

function newStore(): PendingKeyStore {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return new DeviceHome(folder).pendingKeys;
}

test('a refused rotation saves no key, and an interrupted one saves it until the account has two methods again', async () => {
  const store = newStore();
  const { fleet, vault, key } = await fullAccount();
  const call = { old: secret(key), newKey: generateBackupKey(), passcode: NEW_PIN };
  const countKept = async (on = vault): Promise<number> => {
    await forgetObsoleteKeys(store, on);
    return (await store.load()).length;
  };
  await attempt(rotateWithSavedKey(store, vault, { ...call, passcode: PIN }));
  expect(await countKept()).toBe(0);

  await attempt(rotateWithSavedKey(store, await connectThrough(fleet, interruptAfter(2)), call));
  const saved = await savedActiveKeys(store, vault);
  expect(await openSavedKey(saved, PIN)).toBeUndefined();
  expect((await openSavedKey(saved, '5519 0273'))?.reveal()).toEqual(call.newKey.reveal());
  expect(await countKept()).toBe(1);
  const done = await vault.rotate(key, NEW_PIN);
  expect(await countKept()).toBe(1);
  await vault.addRecoveryCode(done.key);
  expect(await countKept(await fleet.connect('bob'))).toBe(1);
  expect(await countKept()).toBe(0);
});

test('a pending key that nodes have only voted for is kept, but not offered for use', async () => {
  const store = newStore();
  const { fleet, vault, key: first } = await plainAccount();
  const { key } = await vault.rotate(first, NEW_PIN);
  await vault.addRecoveryCode(key);
  const call = { old: secret(key), newKey: generateBackupKey(), passcode: '60937152' };
  await attempt(rotateWithSavedKey(store, await connectThrough(fleet, interruptAfter(1)), call));
  await forgetObsoleteKeys(store, vault);
  expect(await store.load()).toHaveLength(1);
  expect(await savedActiveKeys(store, vault)).toEqual([]);
});

test("a pending key is kept if the second method is an earlier key's recovery code in a retiring fleet", async () => {
  const store = newStore();
  const { fleet, vault: old, key: first, device } = await plainAccount();
  const { key: second } = await old.rotate(first, NEW_PIN);
  await old.addRecoveryCode(second);
  fleet.replace();
  await (await device({ fleet: 'active' })).store(NEW_PIN, second);
  const { key } = await (await connectThrough(fleet, silencing(old))).rotate(second, '60937152');
  const call = { old: secret(key), newKey: generateBackupKey(), passcode: '74019283' };
  await attempt(rotateWithSavedKey(store, await connectThrough(fleet, interruptAfter(2)), call));
  await forgetObsoleteKeys(store, await device({ fleet: old.client.fleet }));
  expect(await savedActiveKeys(store, await device())).toHaveLength(1);
});

test('a pending key is kept if the second method is another passcode, because one login can lock both', async () => {
  const store = newStore();
  const { fleet, vault: old, key: first, device } = await plainAccount();
  const call = { old: secret(first), newKey: generateBackupKey(), passcode: NEW_PIN };
  await attempt(rotateWithSavedKey(store, await connectThrough(fleet, interruptAfter(2)), call));
  const { key } = await old.rotate(first, NEW_PIN);
  fleet.replace();
  const vault = await device({ fleet: 'active' });
  await expect(vault.move(key, { beforeDeletion: offline })).rejects.toThrow('offline');
  await vault.store(NEW_PIN, key);
  await forgetObsoleteKeys(store, vault);
  expect(await store.load()).toHaveLength(1);
});

async function interruptRotation(writes: number) {
  const [store, account] = [newStore(), await plainAccount()];
  const call = { old: secret(account.key), newKey: generateBackupKey(), passcode: NEW_PIN };
  await attempt(rotateWithSavedKey(store, await connectThrough(account.fleet, interruptAfter(writes)), call));
  const countNextDay = async (on = account.vault): Promise<number> => {
    await forgetObsoleteKeys(store, on, Date.now() + DAY_MS);
    return (await store.load()).length;
  };
  return { ...account, store, newKey: call.newKey.reveal(), countNextDay };
}

test('a pending key that never took effect is deleted after a day, if all fleets answer', async () => {
  const { fleet, vault, device, countNextDay } = await interruptRotation(1);
  fleet.replace();
  expect(await countNextDay(await connectThrough(fleet, silencing(vault), { fleet: 'active' }))).toBe(1);
  expect(await countNextDay(await device())).toBe(0);
});

test('a pending key that took effect is kept until the account is deleted', async () => {
  const { vault, newKey, countNextDay } = await interruptRotation(2);
  expect(await countNextDay()).toBe(1);
  await vault.delete(newKey);
  expect(await countNextDay()).toBe(0);
});

test('opening a pending key does not mistake damage or a lack of memory for a wrong passcode', async () => {
  const { store, newKey } = await interruptRotation(2);
  const saved = (await store.load())[0]!;
  const { encrypted } = saved;
  await fc.assert(
    fc.asyncProperty(fc.nat(encrypted.length - 1), fc.string({ maxLength: 2 }), async (at, text) => {
      fc.pre(text !== encrypted[at]);
      const damaged = { ...saved, encrypted: encrypted.slice(0, at) + text + encrypted.slice(at + 1) };
      await expect(openSavedKey([damaged], NEW_PIN)).rejects.toThrow('damaged');
    }),
  );
  expect((await openSavedKey([{ ...saved, encrypted: '' }, saved], NEW_PIN))?.reveal()).toEqual(newKey);
  vi.spyOn(Decrypter.prototype, 'decrypt').mockRejectedValueOnce(new RangeError('allocation failed'));
  await expect(openSavedKey([saved], NEW_PIN)).rejects.toThrow(/memory.*allocation failed/);
});
