/**
 * Tests that with a locked passcode, a backup is made as long as some method may still open it, and the
 * warning names that method.
 */
import '../../client/fast-signatures.ts';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { isEarlierKey } from '../../../src/backup/device/account/adopt-key.ts';
import type { RecoveredKey } from '../../../src/backup/device/account/recovery.ts';
import { assessKey } from '../../../src/backup/device/backups/key-health.ts';
import { DeviceHome } from '../../../src/backup/device/home.ts';
import type { Profile } from '../../../src/backup/device/state.ts';
import { PASSCODE } from '../../../src/client/index.ts';
import { NEW_PIN } from '../../client/device.ts';
import { invite, plainAccount, SEED } from '../../client/rotation/account.ts';

/** A device folder without any saved state. */
const HOME = new DeviceHome(join(import.meta.dirname, 'missing'));

test('`assessKey` gives advice that works for each remaining recovery method', async () => {
  const { vault, key } = await plainAccount();
  const assess = async () =>
    assessKey(await vault.account.health(undefined), { ...vault, vault, profile: {} as Profile }, HOME);
  const atRisk = (message: string) => ({ keeps: 'own', risks: [expect.stringContaining(message)] });
  for (let guess = 0; guess < 10; guess += 1) await vault.recover(NEW_PIN);
  expect(await assess()).toMatchObject({ refusal: { code: 'locked' } });
  await vault.setSecret(key, 'seed', SEED);
  expect.soft(await assess()).toEqual(atRisk('an app'));
  await invite(vault, key, 'Bob');
  expect.soft(await assess()).toEqual(atRisk('holdfast contact recover'));
  await vault.addRecoveryCode(key);
  expect(await assess()).toEqual(atRisk('holdfast passcode change --recovery-code'));
});

test('after a fleet was restored without a recent change, a device is not told that its own key is the stolen one', async () => {
  const { vault } = await plainAccount();
  const conflicts = [{ slot: vault.account.id, kind: 'passcode', state: 'missing' }] as const;
  const health = { ...(await vault.account.health(undefined)), conflicts };
  const session = { ...vault, vault, profile: {} as Profile };
  expect((await assessKey(health, session, HOME)).risks).toEqual([expect.stringContaining('Keep your keys')]);
  for (const kind of ['replaced', 'nothing'] as const)
    expect((await assessKey({ ...health, access: { kind } }, session, HOME)).refusal?.message).toContain(
      'Keep your keys',
    );
});

test("during a key conflict, the CLI does not replace its own key with the fleet's", async () => {
  const { vault } = await plainAccount();
  const session = { ...vault, vault, profile: { backup: { recipient: 'own' } } as Profile };
  const found = {
    recipient: 'other',
    authority: { registration: await vault.account.registration(PASSCODE) },
  } as RecoveredKey;
  expect(await isEarlierKey(session, found)).toBe(false);
  vi.spyOn(vault.account, 'conflicts').mockResolvedValue([
    { slot: vault.account.id, kind: 'passcode', state: 'missing' },
  ]);
  expect(await isEarlierKey(session, found)).toBe(true);
});
