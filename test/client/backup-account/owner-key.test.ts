/** Tests a `BackupAccount` on a device that saves only owner keys, and the calls that such an app needs. */
import './world.ts';
import { expect, test } from 'vitest';
import { generateKey, type TextStorage } from '../../../src/client/index.ts';
import { Phone } from './phone.ts';
import { DAY_MS, kindsOf, World, withLongTimeouts } from './world.ts';

withLongTimeouts();

/** Returns a world with a laptop that saves only owner keys, and each key and text that the laptop has had. */
function withLaptop() {
  const world = new World();
  const keys = new Set<string>();
  const recipientOf = (key: string) => `recipient ${[...keys.add(key)].indexOf(key)}`;
  const laptop = new Phone(world.fleet, { keep: 'owner-key', recipientOf });
  const written: string[] = [];
  for (const store of [laptop.keyStore, laptop.storage] as TextStorage[]) {
    const save = store.setItem.bind(store);
    const setItem = (name: string, text: string) => {
      written.push(text);
      return save(name, text);
    };
    Object.assign(store, { setItem });
  }
  const expectNoKeyWritten = () =>
    expect([...keys].filter((key) => String(written).includes(key))).toEqual([]);
  return { world, laptop, keys, expectNoKeyWritten, memory: world.fleet.memory };
}

async function turnedOn() {
  const made = withLaptop();
  const passcode = made.world.newPasscode();
  await made.laptop.account.turnOn({ passcode });
  made.laptop.restart();
  return { ...made, passcode, key: [...made.keys][0]! };
}

async function lockPasscode(world: World) {
  const thief = await world.stranger();
  for (let guess = 0; guess < 10; guess += 1) await thief.recover(`guess number ${guess}`);
  world.fleet.memory.advance(130_000);
}

const NEEDS_UNLOCK = { kind: 'refused', reason: 'needs-unlock' };

test('the device backs up and cancels without the key, and changes a method only after an unlock', async () => {
  const { world, laptop, passcode, key, expectNoKeyWritten } = await turnedOn();
  const { account } = laptop;
  expect(await account.refresh()).toMatchObject({ screen: 'on', canBackUp: true, needsUnlock: true });
  expect(await account.prepareBackup()).toMatchObject({
    key: undefined,
    ownerKey: { recipient: 'recipient 0' },
  });
  expect(await account.keysForRestore()).toEqual([]);
  await (await world.stranger()).startOver();
  expect(await account.cancelPendingChanges()).toMatchObject({ kind: 'done', cancelled: 1 });
  expect(await account.changePasscode(world.newPasscode())).toMatchObject(NEEDS_UNLOCK);

  await account.unlock({ passcode });
  expect(await account.keysForRestore()).toEqual([key]);
  expect(await account.changePasscode(world.newPasscode())).toMatchObject({ kind: 'done' });
  await account.lock();
  expect([await account.keysForRestore(), account.state.needsUnlock]).toEqual([[], true]);
  expectNoKeyWritten();
});

test('the device reminds of the passcode, and offers a guess only while all are left', async () => {
  const { laptop, passcode, memory } = await turnedOn();
  const reminder = async () =>
    (await laptop.account.refresh()).alerts.find(({ kind }) => kind === 'passcode-reminder');
  expect(await reminder()).toBeUndefined();
  memory.advance(DAY_MS);
  expect(await reminder()).toMatchObject({ isUrgent: true, actions: ['unlock', 'dismiss'] });
  await laptop.account.unlock({ passcode: 'not the passcode' });
  expect(await reminder()).toMatchObject({ actions: ['changePasscode', 'dismiss'] });

  await laptop.account.unlock({ passcode });
  await laptop.account.addMethod({ recoveryCode: laptop.account.newRecoveryCode() });
  laptop.restart();
  expect(await reminder()).toBeUndefined();
  memory.advance(3 * DAY_MS);
  expect(await reminder()).toMatchObject({ isUrgent: false, actions: ['unlock', 'dismiss'] });
});

test('a backup takes one request, both before and after an unlock', async () => {
  const { laptop, passcode } = await turnedOn();
  await laptop.account.unlock({ passcode });
  for (const restarts of [false, true]) {
    if (restarts) laptop.restart();
    await laptop.account.refresh();
    const before = laptop.requests;
    await laptop.account.refresh();
    expect(laptop.requests - before).toBe(1);
  }
});

test('with a locked passcode and no other method, the device makes no backup, and can reset the account', async () => {
  const { world, laptop, memory } = await turnedOn();
  await lockPasscode(world);
  const { account } = laptop;
  expect(await account.refresh()).toMatchObject({
    canBackUp: false,
    alerts: [{ kind: 'passcode-locked', actions: ['unlock', 'requestReset'] }],
  });
  expect(await account.requestReset()).toMatchObject({ kind: 'done' });
  expect([account.state.screen, kindsOf(account.state).includes('key-replaced')]).toEqual([
    'reset-pending',
    false,
  ]);
  memory.advance(8 * DAY_MS);
  await account.finishReset({ passcode: world.newPasscode() }, { accept: ['backups'] });
  expect(await account.prepareBackup()).toMatchObject({
    ownerKey: { recipient: 'recipient 1' },
    urgentAlerts: [],
  });
});

test('`lock` keeps the key in memory if no working recovery method could recover it', async () => {
  const { world, laptop, passcode, key } = await turnedOn();
  const { account } = laptop;
  await account.unlock({ passcode });
  await lockPasscode(world);
  await account.refresh();
  await account.lock();
  expect(await account.keysForRestore()).toEqual([key]);
});

test('a rotation that is killed at any step is finished with the new passcode, although a thief has locked it', async () => {
  let finishedWhileLocked = 0;
  for (let at = 0, isReached = true; isReached; at += 3) {
    const { world, laptop, passcode, key, expectNoKeyWritten } = await turnedOn();
    await laptop.account.unlock({ passcode });
    const next = world.newPasscode();
    ({ isReached } = await laptop.call((account) => account.reportLostDevice(next), { kind: 'kill', at }));
    const { actions } = await laptop.account.refresh();
    const [saved] = await laptop.account.ownerKeys();
    if (!actions.includes('finishRotation') || !saved?.hasSealedKey) continue;
    await lockPasscode(world);
    expect(await laptop.account.finishRotation(passcode)).toMatchObject(NEEDS_UNLOCK);
    expect(await laptop.account.finishRotation(next)).toMatchObject({ kind: 'done' });
    expect(await laptop.account.ownerKeys()).not.toContainEqual(
      expect.objectContaining({ hasSealedKey: true }),
    );
    await world.phones[0].account.unlock({ passcode: next });
    expect(await world.phones[0].account.keysForRestore()).toContain(key);
    expectNoKeyWritten();
    finishedWhileLocked += 1;
  }
  expect(finishedWhileLocked).toBeGreaterThan(1);
}, 300_000);

test('a setup with only a recovery code can be repeated after a kill at any step', async () => {
  for (let at = 0, isReached = true; isReached; at += 2) {
    const { world, laptop } = withLaptop();
    const method = world.choose('recovery-code') as { recoveryCode: string };
    ({ isReached } = await laptop.call((account) => account.turnOn(method), { kind: 'kill', at }));
    await laptop.account.resumeChanges();
    if ((await laptop.account.refresh()).screen === 'off')
      expect(await laptop.account.turnOn(method), `killed at ${at}`).toEqual({
        kind: 'done',
        message: 'Backups are on.',
      });
    expect(laptop.account.state, `killed at ${at}`).toMatchObject({ screen: 'on', canBackUp: true });
    expect(await world.phones[0].account.unlock(method)).toMatchObject({ kind: 'done' });
  }
}, 300_000);

test('the report of a lost device pauses backups even if the unlock fails, and can be withdrawn until a rotation begins', async () => {
  const { world, laptop, passcode } = await turnedOn();
  const takeBack = await laptop.account.noteLostDevice();
  expect(await laptop.account.refresh()).toMatchObject({ canBackUp: false });
  await laptop.account.unlock({ passcode });
  await takeBack();
  expect(await laptop.account.refresh()).toMatchObject({ canBackUp: true });

  const tooLate = await laptop.account.noteLostDevice();
  await laptop.call((account) => account.reportLostDevice(world.newPasscode()), { kind: 'offline', at: 9 });
  await tooLate();
  expect(kindsOf(await laptop.account.refresh())).toContain('unfinished-rotation');
});

test('the account moves only when the person asks', async () => {
  const { world, laptop, passcode } = await turnedOn();
  world.fleet.cause({ event: 'new fleet' });
  laptop.restart();
  const { account } = laptop;
  await account.unlock({ passcode });
  expect(kindsOf(await account.refresh())).toContain('fleet-retiring');
  expect(await account.changePasscode(world.newPasscode())).toMatchObject({ reason: 'must-move' });
  expect(await account.move()).toMatchObject({ moved: { moved: [{ kind: 'passcode' }] } });
  expect(kindsOf(account.state)).not.toContain('fleet-retiring');
});

test('after a switch to keep: "owner-key", keys that were already saved stay until the person confirms forgetKeys', async () => {
  const world = new World();
  const [phone] = world.phones;
  await phone.account.turnOn(world.choose('passcode'));
  const { userId, keyStore, storage } = phone;
  const recipientOf = () => 'recipient';
  const { account } = new Phone(world.fleet, { keep: 'owner-key', recipientOf, userId, keyStore, storage });
  await account.unlock({ key: generateKey() });
  await account.lock();
  expect(await account.keysForRestore()).toHaveLength(1);
  expect(await account.forgetKeys()).toMatchObject({ kind: 'confirm' });
  await account.forgetKeys({ accept: ['keys-on-device'] });
  expect([await account.keysForRestore(), await account.refresh()]).toMatchObject([[], { canBackUp: true }]);
});

test('a requested deletion waits, even on the device with the key, and `resumeChanges` carries it out', async () => {
  const { laptop, passcode, memory } = await turnedOn();
  const { account } = laptop;
  await account.unlock({ passcode });
  expect(await account.requestDeletion()).toMatchObject({ kind: 'confirm' });
  expect(await account.requestDeletion({ accept: ['backups'] })).toMatchObject({ kind: 'wait' });
  expect(account.state.screen).toBe('on');
  memory.advance(8 * DAY_MS);
  await account.resumeChanges();
  expect(account.state).toMatchObject({ screen: 'off', alerts: [] });
});

test('a contact or a secret is replaced or removed only with consent, and a contact only by a verified person', async () => {
  const { laptop, passcode, memory } = await turnedOn();
  const { account } = laptop;
  expect(await account.contacts()).toMatchObject(NEEDS_UNLOCK);
  await account.unlock({ passcode });
  const code = account.newRecoveryCode();
  expect(await account.addContact('Bob', { code })).toMatchObject({ contacts: { names: ['Bob'] } });
  expect(await account.addContact('Bob', { code })).toMatchObject({ kind: 'confirm', losses: ['contact'] });
  expect(await account.addContact('Eve', { code: '' })).toMatchObject({ kind: 'refused' });
  expect(await account.removeContact('Bob')).toMatchObject({ kind: 'confirm' });
  await account.setSecret('seed', Uint8Array.of(1));
  for (const value of [Uint8Array.of(2), null])
    expect(await account.setSecret('seed', value)).toMatchObject({ kind: 'confirm', losses: ['secret'] });
  expect(await account.secrets()).toMatchObject({ secrets: new Map([['seed', Uint8Array.of(1)]]) });

  memory.advance(360_000);
  laptop.isWithOwner = false;
  const unverified = { reason: 'not-verified' };
  expect(await account.addContact('Eve', { code: account.newRecoveryCode() })).toMatchObject(unverified);
  expect(await account.removeContact('Bob', { accept: ['contact'] })).toMatchObject(unverified);
  laptop.isWithOwner = true;
  expect(await account.removeContact('Bob', { accept: ['contact'] })).toMatchObject({
    contacts: { names: [] },
  });
});

test('a passcode that another device has set raises no alert once the person has typed it here', async () => {
  const { world, laptop, passcode } = await turnedOn();
  const { account } = world.phones[0];
  await account.unlock({ passcode });
  const next = world.newPasscode();
  await account.changePasscode(next);
  expect(kindsOf(await laptop.account.refresh())).toContain('method-changed');
  await laptop.account.unlock({ passcode: next });
  expect(kindsOf(laptop.account.state)).not.toContain('method-changed');
});
