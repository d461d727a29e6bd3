/**
 * A device keeps the new key of a rotation for as long as it may be the only copy, and no longer.
 *
 * @suite full
 */
import '../../client/fast-signatures.ts';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { DeviceHome } from '../../../src/backup/device/home.ts';
import {
  forgetObsoleteKeys,
  openSavedKey,
  rotateWithSavedKey,
  savedKeysInForce,
} from '../../../src/backup/device/rotation/pending-keys.ts';
import { generateBackupKey } from '../../../src/backup/format/key.ts';
import { NEW_PIN, PIN } from '../../client/device.ts';
import { attempt, connectThrough, cutAfter, fullAccount, secret } from '../../client/rotation/account.ts';

test('a refusal saves nothing, and a cut saves the key until the account has two methods again', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const store = new DeviceHome(folder).pendingKeys;
  const { fleet, vault, key } = await fullAccount();
  const call = { old: secret(key), newKey: generateBackupKey(), passcode: NEW_PIN };
  const countKept = async (on = vault): Promise<number> => {
    await forgetObsoleteKeys(store, on);
    return (await store.load()).length;
  };
  await attempt(rotateWithSavedKey(store, vault, { ...call, passcode: PIN }));
  expect(await countKept()).toBe(0);

  await attempt(rotateWithSavedKey(store, await connectThrough(fleet, cutAfter(2)), call));
  const saved = await savedKeysInForce(store, vault);
  expect(await openSavedKey(saved, PIN)).toBeUndefined();
  expect((await openSavedKey(saved, '5519 0273'))?.reveal()).toEqual(call.newKey.reveal());
  expect(await countKept()).toBe(1);
  const done = await vault.rotate(key, NEW_PIN);
  expect(await countKept()).toBe(1);
  await vault.addRecoveryCode(done.key);
  expect(await countKept(await fleet.connect('bob'))).toBe(1);
  expect(await countKept()).toBe(0);
});
