/** Tests an app that gets its fleet later, and the printed key while a fleet is down. */
import { randomBytes } from 'node:crypto';
import { expect, test } from 'vitest';
import { parseKey } from '../../../../src/client/account/actions/typed-key.ts';
import { generateKey, HoldfastError } from '../../../../src/client/index.ts';
import { SoftwareAuthenticator } from '../../authenticator.ts';
import { agreeing, idOf, PASSCODE, PASSKEYS, Phone, World } from './world.ts';

test('a deposit keeps the key and the uploads, and a later rotation keeps the keys from before', async () => {
  const world = new World();
  const [phone, first] = await world.turnedOn();
  const paper = await phone.rotate();
  const old = await world.unlocked(paper);
  const text = randomBytes(3e6).toString('base64');
  await phone.backUp(text);
  const uploaded = world.names('packs/');
  phone.restart(true);
  expect([await phone.shows(), await new Phone(world, true).shows()]).toEqual([
    'on passcode-available',
    'needs-unlock',
  ]);
  await phone.deposit();
  expect([await phone.shows(), (await phone.backups.backUp()).kind]).toEqual(['on', 'done']);
  // Each backup may rewrite a small pack.
  const added = world.names('packs/').filter((name) => !uploaded.includes(name));
  expect(added.reduce((sum, name) => sum + (world.objects.get(name)?.length ?? 0), 0)).toBeLessThan(3e5);
  expect(await phone.backups.devices()).toHaveLength(1);
  expect(await agreeing((options) => old.account.turnOff(options))).toMatchObject({ reason: 'needs-fleet' });
  expect(await old.uses(paper)).toBe(true);

  const vault = await world.fleet.connect('dana');
  const { key } = await vault.rotate(parseKey(paper), '55190273');
  expect(await vault.earlierKeys(key)).toEqual([paper, first].map(parseKey));
  const fresh = new Phone(world, true);
  expect(await fresh.account.unlock({ passcode: '55190273' })).toMatchObject({ kind: 'done' });
  expect([(await fresh.restore()) === text, await old.shows()]).toEqual([true, 'needs-unlock key-replaced']);
});

test('a thief who registers an earlier key first stops nothing, and is deleted at once', async () => {
  const world = new World();
  const [phone, stolen] = await world.turnedOn();
  const paper = await phone.rotate();
  await (await world.fleet.connect('dana')).store('55190273', parseKey(stolen));
  phone.restart(true);
  expect([await phone.shows(), await phone.uses(paper)]).toEqual(['on fleet-has-other-key', true]);
  expect(await phone.account.unlock({ passcode: '55190273' })).toMatchObject({ kind: 'earlier-key' });
  await phone.deposit();
  expect([await phone.shows(), await phone.uses(paper)]).toEqual(['on', true]);
});

test('another key in the fleet is deleted only after the wait, even if it was typed here', async () => {
  const world = new World();
  const [phone, paper] = await world.turnedOn();
  const other = generateKey();
  await phone.account.unlock({ key: other });
  await (await world.fleet.connect('dana')).store('55190273', other);
  phone.restart(true);
  expect(await agreeing((options) => phone.account.changePasscode(PASSCODE, options))).toMatchObject({
    kind: 'wait',
  });
  phone.isWithOwner = false;
  expect(await phone.account.unlock({ passcode: '55190273' })).toMatchObject({ reason: 'not-verified' });
  expect(await phone.uses(paper)).toBe(true);
  phone.isWithOwner = true;
  await agreeing((options) => phone.account.turnOff(options));
  expect(await phone.shows()).toBe('off');
});

test('a marker on a deposited key pauses backups, and the storage cannot bring that key back', async () => {
  const world = new World();
  const [phone, stolen] = await world.turnedOn();
  await phone.deposit();
  await world.thief.mark(parseKey(stolen), 'replaced');
  expect([await phone.shows(), await phone.uses(stolen)]).toEqual(['on unfinished-rotation', false]);
  expect(await phone.account.reportLostDevice('55190273')).toMatchObject({ kind: 'done' });
  world.remove(idOf(stolen));
  await world.thief.putRecord(parseKey(stolen), 'key', { earlier: [], abandoned: [] });
  world.fleet.stop(1, 2, 3);
  expect(await phone.account.unlock({ key: stolen })).toMatchObject({ kind: 'earlier-key' });
  expect([await phone.uses(stolen), phone.account.state.canBackUp]).toEqual([false, true]);
});

test('turning off in the fleet reaches an app without a profile, and ends the key', async () => {
  const world = new World();
  const [phone, paper] = await world.turnedOn();
  const old = await world.unlocked(paper);
  await phone.deposit();
  expect(await agreeing((options) => phone.account.turnOff(options))).toMatchObject({ kind: 'done' });
  expect([await phone.shows(), await old.shows()]).toEqual(['off', 'off key-deleted']);
  expect(await phone.account.turnOn({ passcode: PASSCODE }, { key: paper })).toMatchObject({
    reason: 'used-key',
  });
  expect(await phone.account.turnOn({ passcode: PASSCODE })).toMatchObject({ kind: 'done' });
  expect(await phone.shows()).toBe('on no-second-method');
});

test('a note that a thief has written does not keep the owner on the stolen key', async () => {
  const world = new World();
  const [phone, stolen] = await world.turnedOn();
  await world.thief.putRecord(parseKey(stolen), 'fleet', { earlier: [], abandoned: [] });
  await phone.account.refresh();
  expect(await phone.account.reportLostDevice({ printedKey: phone.account.newPrintedKey() })).toMatchObject({
    reason: 'needs-fleet',
  });
  expect(await phone.uses(stolen)).toBe(false);
  expect(await phone.uses(await phone.startOver())).toBe(true);
  expect(world.names(`${idOf(stolen)}.replaced.`)).toHaveLength(1);
});

test('a login that is misconfigured stops no backups of a key that is not deposited', async () => {
  const world = new World();
  const [, paper] = await world.turnedOn();
  const login = () => Promise.reject(new HoldfastError('configuration', 'there is no such issuer'));
  const phone = new Phone(world, true, { login });
  expect(await phone.account.unlock({ key: paper })).toMatchObject({ kind: 'done' });
  expect([await phone.shows(), await phone.backUp('Hello')]).toEqual(['on', 'done']);
  await expect(phone.account.changePasscode(PASSCODE)).rejects.toMatchObject({ code: 'configuration' });
});

test('a key that is typed in an older version of the app does not hide the device’s own', async () => {
  const world = new World();
  const phone = new Phone(world, true);
  await phone.account.turnOn({ passcode: PASSCODE });
  const key = (await phone.account.exportKey()) as string;
  phone.restart(false);
  await phone.account.unlock({ key: generateKey() });
  phone.restart(true);
  expect(await phone.uses(key)).toBe(true);
});

test('one prompt offers the passkeys of the storage and of the fleet', async () => {
  const world = new World();
  const [, paper] = await world.turnedOn();
  const [before, after] = [new SoftwareAuthenticator(), new SoftwareAuthenticator()];
  const passkeys = { ...PASSKEYS, authenticators: before };
  const phone = new Phone(world, false, { passkeys });
  await phone.account.unlock({ key: paper });
  await phone.account.addMethod({ passkeyName: 'Before' });
  await phone.deposit();
  passkeys.authenticators = after;
  expect(await phone.account.addMethod({ passkeyName: 'After' })).toMatchObject({ kind: 'done' });
  for (const authenticators of [before, after]) {
    authenticators.asked = 0;
    const fresh = new Phone(world, true, { passkeys: { ...PASSKEYS, authenticators } });
    expect([(await fresh.account.unlock({ passkey: true })).kind, authenticators.asked]).toEqual(['done', 1]);
  }
});

test.for([true, false])(
  'the key restores and backs up while the fleet is down (with remote: %s)',
  async (hasRemote) => {
    const world = new World();
    const options = hasRemote ? {} : ({ remote: undefined } as object);
    const [phone, fresh] = [new Phone(world, true, options), new Phone(world, true, options)];
    await phone.account.turnOn({ passcode: PASSCODE });
    await phone.backUp('Hello');
    const key = (await phone.account.exportKey()) as string;
    world.fleet.stop(1, 2, 3);
    world.refusesKeys = !hasRemote;
    await fresh.backups.status();
    expect((await fresh.account.refresh()).actions).toContain('unlock');
    expect(await fresh.account.unlock({ key: generateKey() })).toMatchObject({ kind: 'unavailable' });
    expect(await fresh.account.unlock({ key })).toMatchObject({ kind: 'done' });
    expect([await fresh.restore(), await fresh.backUp('Again')]).toEqual(['Hello', 'done']);
    world.fleet.start(1, 2, 3);
    expect([await fresh.shows(), await fresh.uses(key)]).toEqual(['on no-second-method', true]);
  },
);
