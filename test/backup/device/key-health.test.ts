/** With a locked passcode, a backup is made as long as anything may still open it. The warning says what. */
import '../../client/fast-signatures.ts';
import { expect, test } from 'vitest';
import { assessKey } from '../../../src/backup/device/backups/key-health.ts';
import type { Profile } from '../../../src/backup/device/state.ts';
import { NEW_PIN } from '../../client/device.ts';
import { invite, plainAccount, SEED } from '../../client/rotation/account.ts';

test('each way to the key gets advice that works', async () => {
  const { vault, key } = await plainAccount();
  const assess = async () =>
    assessKey(await vault.account.health(undefined), { ...vault, vault, profile: {} as Profile });
  const atRisk = (words: string) => ({ keeps: 'own', risks: [expect.stringContaining(words)] });
  for (let guess = 0; guess < 10; guess += 1) await vault.recover(NEW_PIN);
  expect(await assess()).toMatchObject({ refusal: { code: 'locked' } });
  await vault.setSecret(key, 'seed', SEED);
  expect.soft(await assess()).toEqual(atRisk('an app'));
  await invite(vault, key, 'Bob');
  expect.soft(await assess()).toEqual(atRisk('holdfast contact recover'));
  await vault.addRecoveryCode(key);
  expect(await assess()).toEqual(atRisk('holdfast passcode change --recovery-code'));
});
