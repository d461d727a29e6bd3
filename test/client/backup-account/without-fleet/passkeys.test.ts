/** Tests the passkeys that wrap the key in the storage. */
import { expect, test } from 'vitest';
import { PASSKEYS_MAX } from '#protocol/registration';
import { parseKey } from '../../../../src/client/account/actions/typed-key.ts';
import { SoftwareAuthenticator } from '../../authenticator.ts';
import { idOf, PASSKEYS, Phone, World } from './world.ts';

/** Turns backups on with a passkey. */
async function withPasskey() {
  const world = new World();
  const passkeys = { ...PASSKEYS, authenticators: new SoftwareAuthenticator() };
  const phone = new Phone(world, false, { passkeys });
  const paper = phone.account.newPrintedKey();
  expect((await phone.account.turnOn({ printedKey: paper, passkeyName: 'Laptop' })).kind).toBe('done');
  return { world, passkeys, phone, paper, fresh: new Phone(world, false, { passkeys }) };
}

test.for(['a forged marker', 'a lost record'])('%s hides no passkey from a new device', async (fault) => {
  const { world, phone, paper, fresh } = await withPasskey();
  await phone.backUp('Hello');
  if (fault === 'a lost record') world.remove('.key.');
  else world.objects.set(`keys/${idOf(paper)}.off.${'0'.repeat(24)}.${'0'.repeat(32)}`, new Uint8Array());
  expect((await fresh.account.refresh()).methods).toMatchObject([{ kind: 'passkey' }]);
  expect((await fresh.account.unlock({ passkey: true })).kind).toBe('done');
  expect(await fresh.uses(paper)).toBe(true);
});

test('the passkey of a key with an authentic marker starts no backups', async () => {
  const { world, phone, paper, fresh } = await withPasskey();
  await phone.backUp('Hello');
  await world.thief.mark(parseKey(paper), 'replaced');
  expect((await fresh.account.unlock({ passkey: true })).kind).toBe('earlier-key');
  expect(await fresh.uses(paper)).toBe(false);
});

test('a passkey that the storage moves to another domain is not asked for', async () => {
  const { world, passkeys, fresh } = await withPasskey();
  const [name = ''] = world.names('.passkey.');
  const text = Buffer.from(world.objects.get(name) ?? []).toString();
  world.objects.set(name, Buffer.from(text.replace('vault.example', 'other.example')));
  passkeys.authenticators.asked = 0;
  expect([(await fresh.account.unlock({ passkey: true })).kind, passkeys.authenticators.asked]).toEqual([
    'wrong',
    0,
  ]);
});

test('the holder of a device cannot add a passkey', async () => {
  const { phone } = await withPasskey();
  phone.restart();
  phone.isWithOwner = false;
  expect(await phone.account.addMethod({ passkeyName: 'Thief' })).toMatchObject({ reason: 'not-verified' });
});

test('a second passkey needs another name', async () => {
  const { phone } = await withPasskey();
  expect(await phone.account.addMethod({ passkeyName: 'Laptop' })).toMatchObject({ reason: 'name-taken' });
});

test('the number of passkeys is limited', async () => {
  const { account } = (await withPasskey()).phone;
  for (let count = 1; count < PASSKEYS_MAX; count += 1)
    await account.addMethod({ passkeyName: `Key ${count}` });
  expect(await account.addMethod({ passkeyName: 'More' })).toMatchObject({ reason: 'too-many' });
});

test('removing a passkey alerts only the other devices', async () => {
  const { world, phone, paper } = await withPasskey();
  const other = await world.unlocked(paper);
  expect((await other.account.removeMethod(other.account.state.methods[0]?.id ?? '')).kind).toBe('done');
  expect([await other.shows(), await phone.shows(), world.names('.passkey.')]).toEqual([
    'on',
    'on method-removed',
    [],
  ]);
});

test('a removed passkey that the storage brings back raises an alert', async () => {
  const { world, phone } = await withPasskey();
  const before = new Map(world.objects);
  await phone.account.removeMethod(phone.account.state.methods[0]?.id ?? '');
  for (const [name, bytes] of before) world.objects.set(name, bytes);
  expect(await phone.shows()).toBe('on method-added');
});

test('a passkey of the fleet unlocks while the storage fails to deliver its own', async () => {
  const { world, passkeys, phone } = await withPasskey();
  await phone.deposit();
  passkeys.authenticators = new SoftwareAuthenticator();
  await phone.account.addMethod({ passkeyName: 'After' });
  world.fails = (operation, name) => operation === 'get' && name.includes('.passkey.');
  expect((await new Phone(world, true, { passkeys }).account.unlock({ passkey: true })).kind).toBe('done');
});
