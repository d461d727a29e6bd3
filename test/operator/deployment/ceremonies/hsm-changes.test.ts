/** Tests ceremonies on an HSM that changes between attempts, and on one that can hold only the release key. */
import { expect, test } from 'vitest';
import { OnDoubles } from '../on-doubles.ts';

const BLANK = { INIT_TOKEN: 'CKR_OK', FIRST_PIN_EXPIRES: '0', SERIAL: '"1001"' };

test('a token is initialised only if it has the inspected serial number, even if its model has changed', async () => {
  const world = await OnDoubles.create();
  world.file.signing = { module: 'hsm', slot: 0 };
  world.addHsm('hsm', 'luna', { ...BLANK, INIT_TOKEN: 'CKR_DEVICE_REMOVED' });
  await expect(world.hold()).rejects.toThrow('C_InitToken');
  const before = world.audit();

  world.addHsm('hsm', 'luna', { ...BLANK, SERIAL: '"1002"' });
  await expect(world.hold()).rejects.toThrow('another token than the one that was looked at');
  expect(world.audit()).toEqual(before);

  world.addHsm('hsm', 'luna', { ...BLANK, MANUFACTURER: '"Thales"', MODEL: '"LunaSA 7.9.0"' });
  expect((await world.hold()).corrections).toEqual([]);
});

test('a YubiHSM 2 is accepted for the release key, but refused for a node', async () => {
  const world = await OnDoubles.create();
  world.addHsm('hsm', 'yubiHsm');
  const { token } = world.file.sites[0];
  world.file.sites[0].token = world.addToken('hsm', 'node-1');
  expect((await world.check()).errors).toContainEqual(expect.stringContaining('C_GenerateKeyPair answers'));

  world.file.sites[0].token = token;
  world.file.signing = world.addToken('hsm', 'code-1');
  expect((await world.check()).errors).toEqual([]);
  expect(world.objects()).toEqual([]);
  const { exceptions } = await world.hold();
  expect(exceptions.map(({ must }) => must)).toContainEqual(expect.stringContaining('the PIN was replaced'));
  expect(world.objects()).toHaveLength(2);
});
