/** Tests the rules of a `BackupAccount`'s actions that generated scenarios do not pin down. */
import './world.ts';
import { describe, expect, test } from 'vitest';
import { ownerOf } from '#protocol/client';
import { PASSCODE, RECOVERY_CODE } from '#protocol/registration';
import { type BackupAccount, memoryTexts } from '../../../src/client/index.ts';
import { MemoryFleet } from '../../../src/client/platforms/testing/index.ts';
import { clientOf } from '../../../src/client/vault/internals.ts';
import { USER } from './phone.ts';
import { DAY_MS, kindsOf, turnedOn, World, withLongTimeouts } from './world.ts';

withLongTimeouts();

describe('a new recovery method', () => {
  test('is refused, and nothing changes, if its options also set another kind of method to undefined', async () => {
    const { phone } = await turnedOn();
    const before = phone.account.state.methods;
    const kinds = ['passcode', 'recoveryCode', 'passkeyName'];
    const good = { passcode: 'a long passcode', recoveryCode: phone.account.newRecoveryCode() };
    for (const [kind, value] of Object.entries(good))
      for (const other of kinds.filter((name) => name !== kind))
        await expect(phone.account.turnOn({ [kind]: value, [other]: undefined } as never)).rejects.toThrow(
          'expected one of',
        );
    await phone.account.refresh();
    expect(phone.account.state.methods).toEqual(before);
  });
});

describe('unlock', () => {
  test('cancels a pending reset and reports that, but cancels nothing if it recovers a replaced key', async () => {
    const { world, phone, fresh, key } = await turnedOn();
    const passcode = world.newPasscode();
    await phone.account.reportLostDevice(passcode);
    await (await world.stranger()).startOver();
    expect((await fresh.account.unlock({ key })).kind).toBe('earlier-key');
    expect(await fresh.account.prepareBackup()).toMatchObject({
      key: undefined,
      urgentAlerts: [{ kind: 'pending-change' }],
    });
    expect(await fresh.account.keysForRestore()).toEqual([key]);
    expect(await fresh.account.unlock({ passcode })).toMatchObject({
      kind: 'done',
      cancelled: 1,
      message: expect.stringContaining('cancelled'),
    });
    expect(await fresh.account.keysForRestore()).toEqual([await phone.account.exportKey(), key]);
  });

  test('accepts a printed key as people type it, uses no guess, and saves the key while the fleet is down', async () => {
    const { fresh, key } = await turnedOn();
    const typed = `\ufeff ${key.toUpperCase().replace(/.{4}/g, '$&-').replace(/.{20}/g, '$&\r\n')}`;
    expect(await fresh.account.unlock({ key: key.slice(1) })).toMatchObject({ kind: 'refused' });
    fresh.break('offline');
    expect((await fresh.account.unlock({ key: typed })).kind).toBe('unavailable');
    expect(await fresh.account.keysForRestore()).toEqual([key]);
    fresh.repair();
    await fresh.account.unlock({ key: typed });
    expect(fresh.account.state).toMatchObject({ screen: 'on', guessesLeft: 10 });
  });

  test('counts a double click as one guess, and alerts of wrong guesses only on other devices', async () => {
    const { phone, fresh } = await turnedOn();
    await Promise.all([1, 2].map(() => fresh.account.unlock({ passcode: '00000001' })));
    expect(fresh.account.state).toMatchObject({ guessesLeft: 9, alerts: [] });
    const [alert] = (await phone.account.refresh()).alerts;
    expect(alert).toMatchObject({ kind: 'wrong-guesses', count: 1, isUrgent: false });
    await phone.account.dismiss(String(alert?.id));
    expect(kindsOf(await phone.account.refresh())).toEqual(['no-second-method']);
    for (const digit of '2345') await fresh.account.unlock({ passcode: `0000000${digit}` });
    expect((await phone.account.refresh()).alerts[0]).toMatchObject({
      kind: 'wrong-guesses',
      count: 5,
      isUrgent: true,
    });
    for (const digit of '6789') await fresh.account.unlock({ passcode: `0000000${digit}` });
    expect((await fresh.account.unlock({ passcode: '00000010' })).kind).toBe('locked');
    expect(fresh.account.state.screen).toBe('locked');
    expect(await phone.account.refresh()).toMatchObject({
      canBackUp: true,
      alerts: [{ kind: 'passcode-locked' }],
    });
  });

  test("waits for a recovery by contacts, and distinguishes this device's request from a stranger's", async () => {
    const { phone, fresh, key, memory } = await turnedOn();
    const contactCodes: string[] = [];
    await (await phone.account.vault()).addContact(key, 'Bob', { show: (code) => contactCodes.push(code) });
    expect((await fresh.account.unlock({ contactCodes })).kind).toBe('wait');
    expect(fresh.account.state.alerts).toMatchObject([{ change: 'recovery', isOwn: true }]);
    expect((await phone.account.refresh()).alerts).toMatchObject([{ change: 'recovery', isOwn: false }]);
    memory.advance(8 * DAY_MS);
    expect((await fresh.account.unlock({ contactCodes })).kind).toBe('done');
    expect(fresh.account.state).toMatchObject({ screen: 'on', alerts: [] });
  });

  test('a recovery by contacts that is cancelled too late leaves an urgent alert', async () => {
    const { world, phone, key, memory } = await turnedOn();
    const codes: string[] = [];
    await (await phone.account.vault()).addContact(key, 'Bob', { show: (code) => codes.push(code) });
    const thief = await world.stranger();
    await thief.recoverWithContacts(codes);
    memory.advance(8 * DAY_MS);
    await thief.recoverWithContacts(codes);
    expect(await phone.account.cancelPendingChanges()).toMatchObject({ kind: 'refused', reason: 'too-late' });
    expect(phone.account.state.alerts[0]).toMatchObject({ kind: 'key-given-out', isUrgent: true });
  });
});

describe('an account without a passcode', () => {
  test.for(['recovery-code', 'passkey'] as const)(
    'unlocks with its %s, and raises no alert when a thief locks its random placeholder passcode',
    async (kind) => {
      const { world, phone, fresh, key, memory } = await turnedOn(kind);
      const thief = await world.stranger();
      for (let guess = 0; guess < 10; guess += 1) await thief.recover(`guess number ${guess}`);
      memory.advance(40 * DAY_MS);
      expect(kindsOf(await phone.account.refresh())).toEqual(['no-second-method']);
      expect(await fresh.account.unlock({ passcode: '83120465' })).toMatchObject({ reason: 'no-passcode' });
      expect(fresh.account.state).toMatchObject({ screen: 'needs-unlock', methods: [{ kind }], alerts: [] });
      await fresh.account.unlock((await world.wayTo(key)) as never);
      expect(await fresh.account.removeMethod(String(fresh.account.state.methods[0]?.id))).toMatchObject({
        reason: 'last-method',
      });
      expect((await fresh.account.addMethod({ passkeyName: 'another' })).kind).toBe('done');
    },
  );

  test('is not created if the person dismisses the passkey prompt, or mistypes the code', async () => {
    const world = new World();
    const [{ account }] = world.phones;
    world.keyring.dismisses = true;
    expect(await account.turnOn({ passkeyName: 'blue' })).toMatchObject({
      kind: 'refused',
      reason: 'passkey-refused',
    });
    expect((await account.turnOn({ recoveryCode: account.newRecoveryCode().slice(1) })).kind).toBe('refused');
    expect((await account.turnOn({ passcode: '111111' })).kind).toBe('refused');
    expect((await (await world.stranger()).status()).kind).toBe('nothing');
    expect(await account.keysForRestore()).toEqual([]);
  });

  test('keeps a method when two phones each remove one of the last two', async () => {
    for (let at = 0, isReached = true; isReached; at += 1) {
      const { world, phone, second, key } = await turnedOn('recovery-code');
      await phone.account.addMethod({ passkeyName: 'blue' });
      const [first, other] = phone.account.state.methods.map(({ id }) => id) as [string, string];
      const meanwhile = () => second.account.removeMethod(other);
      ({ isReached } = await phone.call((account) => account.removeMethod(first), {
        kind: 'pause',
        at,
        meanwhile,
      }));
      expect(await world.wayTo(key)).toBeDefined();
    }
  });

  test('pauses backups if a low-level client removes its last method', async () => {
    const { world, phone, key } = await turnedOn('recovery-code');
    const { account } = await world.stranger();
    for (const found of await account.methods())
      if (found.method !== PASSCODE) await account.remove(found, key);
    await phone.account.refresh();
    expect(await phone.account.prepareBackup()).toMatchObject({
      key: undefined,
      urgentAlerts: [{ kind: 'method-removed' }, { kind: 'no-recovery-method' }],
    });
  });
});

describe('actions that can lose something', () => {
  test('finishReset, turnOff and replacing a recovery code each need a confirmation', async () => {
    const { world, phone, fresh, key, memory } = await turnedOn('recovery-code');
    expect(await phone.account.addMethod(world.choose('recovery-code') as never)).toMatchObject({
      losses: ['recovery-code'],
    });
    expect(await phone.account.turnOff()).toMatchObject({ losses: ['backups'] });
    expect((await phone.account.requestReset()).kind).toBe('state-changed');
    await fresh.account.requestReset();
    expect(await fresh.account.finishReset({ passcode: '55190273' }, { accept: ['backups'] })).toMatchObject({
      kind: 'wait',
    });
    memory.advance(8 * DAY_MS);
    expect((await fresh.account.turnOn({ passcode: '55190273' })).kind).toBe('state-changed');
    expect(await fresh.account.finishReset({ passcode: '55190273' })).toMatchObject({ losses: ['backups'] });
    expect(await world.wayTo(key)).toEqual({ recoveryCode: world.codes[1] });
  });

  test("a reset can be continued on another device with its handle, and never hides a stranger's reset", async () => {
    const { world, fresh, memory } = await turnedOn();
    const { handle } = (await memory.openBackupAccount(USER).requestReset()) as { handle: string };
    await fresh.account.requestReset({ handle });
    await (await world.stranger()).startOver();
    expect(await fresh.account.refresh()).toMatchObject({
      screen: 'reset-pending',
      alerts: [{ isOwn: false }, { isOwn: true }],
    });
    memory.advance(8 * DAY_MS);
    expect((await fresh.account.finishReset({ passcode: '55190273' }, { accept: ['backups'] })).kind).toBe(
      'done',
    );
    expect(await memory.openBackupAccount(USER).requestReset({ handle })).toMatchObject({
      reason: 'reset-ended',
    });
  });

  test('a device without the key withdraws its reset, and a new request waits in full', async () => {
    const { fresh, memory } = await turnedOn();
    await fresh.account.requestReset();
    expect((await fresh.account.withdrawReset()).kind).toBe('done');
    memory.advance(8 * DAY_MS);
    expect(await fresh.account.refresh()).toMatchObject({
      screen: 'needs-unlock',
      alerts: [{ kind: 'pending-change', isOwn: true, isUrgent: false }],
    });
    const finish = () => fresh.account.finishReset({ passcode: '55190273' }, { accept: ['backups'] });
    expect((await finish()).kind).toBe('state-changed');
    expect((await fresh.account.withdrawReset()).kind).toBe('state-changed');
    await fresh.account.requestReset();
    expect((await finish()).kind).toBe('wait');
    memory.advance(8 * DAY_MS);
    expect((await finish()).kind).toBe('done');
  });

  test('turnOn after turnOff makes a new key, and keeps the old one for restores', async () => {
    const { phone, second, key } = await turnedOn();
    await phone.account.turnOff({ accept: ['backups'] });
    expect(kindsOf(phone.account.state)).toEqual([]);
    expect(kindsOf(await second.account.refresh())).toEqual(['key-deleted']);
    await phone.account.turnOn({ passcode: '55190273' });
    expect(await phone.account.keysForRestore()).toEqual([expect.not.stringContaining(key), key]);
    expect((await phone.account.signOut()).kind).toBe('confirm');
  });

  test('signOut asks for confirmation unless the fleet shows that the key can be recovered', async () => {
    const { world, phone } = await turnedOn();
    await phone.account.reportLostDevice(world.newPasscode());
    phone.break('offline');
    expect((await phone.account.signOut()).kind).toBe('confirm');
    phone.repair();
    const thief = await world.stranger();
    await thief.startOver();
    expect((await phone.account.signOut()).kind).toBe('confirm');
    for (let guess = 0; guess < 10; guess += 1) await thief.recover(`guess number ${guess}`);
    await phone.account.cancelPendingChanges();
    expect((await phone.account.signOut()).kind).toBe('confirm');
    await phone.account.changePasscode(world.newPasscode());
    expect((await phone.account.signOut()).kind).toBe('done');
    expect(phone.account.state.screen).toBe('signed-out');
    await expect(phone.account.prepareBackup()).rejects.toThrow(/signed out/);
    phone.restart();
    expect(await phone.account.keysForRestore()).toEqual([]);
  });

  test('two users on one device have separate keys, and two BackupAccount objects of one user share keys', async () => {
    const fleet = new MemoryFleet();
    const stores = { storage: memoryTexts(), keyStore: memoryTexts() };
    const [dana, tab, erik] = ['dana', 'dana', 'erik'].map((user) =>
      fleet.openBackupAccount(user, stores),
    ) as never as BackupAccount[];
    const results = await Promise.all(
      [dana, tab, erik].map((account, i) => account?.turnOn({ passcode: `8312046${i}` })),
    );
    expect(results.map((result) => result?.kind)).toEqual(['done', 'state-changed', 'done']);
    await erik?.signOut();
    expect(await tab?.keysForRestore()).toEqual([await dana?.exportKey()]);
  });
});

test('an interrupted changePasscode leaves an alert until it is repeated', async () => {
  const { world, phone } = await turnedOn();
  await phone.account.changePasscode('111111');
  expect(kindsOf(phone.account.state)).toEqual(['no-second-method']);
  await phone.call((account) => account.changePasscode(world.newPasscode()), { kind: 'kill', at: 8 });
  expect(kindsOf(await phone.account.refresh())).toEqual(['interrupted-change', 'no-second-method']);
  await phone.account.changePasscode(world.newPasscode());
  expect(kindsOf(phone.account.state)).toEqual(['no-second-method']);
});

test('a passcode whose record is lost shows as locked, and another method lets the person set a new one', async () => {
  const { world, phone, fresh, key } = await turnedOn();
  await phone.account.addMethod(world.choose('recovery-code') as never);
  world.fleet.loseRecords('passcode');
  expect(await fresh.account.refresh()).toMatchObject({
    screen: 'locked',
    methods: [{ kind: 'recovery-code' }],
  });
  expect(await fresh.account.unlock({ passcode: world.passcodes[0] as string })).toEqual({
    kind: 'locked',
    message: expect.stringContaining('has lost the record'),
  });
  expect((await fresh.account.unlock({ recoveryCode: world.codes[0] as string })).kind).toBe('done');
  expect(kindsOf(fresh.account.state)).toEqual(['passcode-locked']);
  expect((await fresh.account.changePasscode(world.newPasscode())).kind).toBe('done');
  expect(await world.wayTo(key)).toEqual({ passcode: world.passcodes[0] });
});

test('storing another key over a lost record starts a waiting time, and is not refused', async () => {
  const { world, phone } = await turnedOn();
  await phone.account.addMethod(world.choose('recovery-code') as never);
  world.fleet.loseRecords('passcode');
  const storing = (await world.stranger()).store(world.newPasscode(), 'ab'.repeat(32), { replace: true });
  await expect(storing).rejects.toMatchObject({ code: 'cooling-off' });
});

test('the last of several concurrent changePasscode calls wins, even if it equals the first', async () => {
  const { world, phone, key } = await turnedOn();
  const [other, last] = [world.newPasscode(), world.newPasscode()];
  await Promise.all([last, other, last].map((passcode) => phone.account.changePasscode(passcode)));
  expect(await world.wayTo(key)).toEqual({ passcode: last });
});

test('turnOn from an outdated screen replaces no recovery method, whatever was interrupted', async () => {
  const { world, phone, fresh, key } = await turnedOn('recovery-code');
  const [recoveryCode] = world.codes;
  await phone.call((account) => account.addMethod({ passkeyName: 'blue' }), { kind: 'kill', at: 5 });
  for (const { account } of [phone, fresh])
    for (const kind of ['passcode', 'recovery-code'] as const)
      expect((await account.turnOn(world.choose(kind))).kind).toBe('state-changed');
  expect(await world.wayTo(key)).toEqual({ recoveryCode });
});

test('the alert for a pending change cannot be dismissed, and unlock reports a change that it could not cancel', async () => {
  const { world, phone, fresh, key } = await turnedOn();
  await (await world.stranger()).startOver();
  const [alert] = (await phone.account.refresh()).alerts;
  expect((await phone.account.dismiss(String(alert?.id))).kind).toBe('state-changed');
  expect(phone.account.state.alerts[0]).toEqual(alert);
  fresh.cannotReach = (url) => url.endsWith('/cancel');
  expect(await fresh.account.unlock({ key })).toMatchObject({
    kind: 'done',
    cancelled: 0,
    message: expect.stringContaining('could not'),
  });
  expect(fresh.account.state.alerts[0]).toEqual(alert);
});

test('removeMethod does not report success while a retiring fleet may still have the method', async () => {
  const { world, phone, memory } = await turnedOn();
  await phone.account.addMethod(world.choose('recovery-code') as never);
  const id = String(phone.account.state.methods[1]?.id);
  const oldEntry = JSON.stringify(memory.optionsFor(USER).profile);
  world.fleet.cause({ event: 'new fleet' });
  const isMoved = () =>
    world.fleet.activeSlots().some(({ fleet, kind }) => fleet === 1 && kind === 'passcode');
  phone.restart();
  phone.cannotReach = (url) => isMoved() && oldEntry.includes(new URL(url).host);
  await phone.account.refresh();
  expect((await phone.account.removeMethod(id)).kind).toBe('unavailable');
  phone.cannotReach = () => false;
  expect((await phone.account.removeMethod(id)).kind).toBe('done');
  expect((await (await world.stranger()).recoverWithCode(world.codes[0] as string)).kind).toBe('nothing');
});

test('a placeholder registration that only claims the owner key is not listed as a recovery method', async () => {
  const { world, phone, key } = await turnedOn('recovery-code');
  await phone.account.addMethod({ passkeyName: 'blue' });
  const client = clientOf(await world.stranger());
  const code = await client.registration(RECOVERY_CODE);
  await client.depositPlaceholder(code as never, { owner: ownerOf(key) });
  const { methods } = await phone.account.refresh();
  expect(methods).toMatchObject([{ kind: 'passkey' }]);
  expect(await phone.account.removeMethod(String(methods[0]?.id))).toMatchObject({ reason: 'last-method' });
});
