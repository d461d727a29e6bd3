/** Tests that holding an unlocked device is not enough to take the account. */
import { describe, expect, it, vi } from 'vitest';
import type { BackupAccount } from '../../../src/client/index.ts';
import { Phone } from './phone.ts';
import { DAY_MS, turnedOn, World } from './world.ts';

const MINUTE_MS = 60_000;

const GUARDED: Record<string, (account: BackupAccount) => Promise<unknown>> = {
  changePasscode: (account) => account.changePasscode('tiger 592816'),
  addMethod: (account) =>
    account.addMethod({ recoveryCode: account.newRecoveryCode() }, { accept: ['recovery-code'] }),
  removeMethod: (account) => account.removeMethod(account.state.methods[1]!.id),
  exportKey: async (account) => ({ kind: (await account.exportKey()) ? 'done' : 'refused' }),
  reportLostDevice: (account) => account.reportLostDevice('tiger 592816'),
  turnOff: (account) => account.turnOff({ accept: ['backups'] }),
};

async function withCode() {
  const all = await turnedOn();
  await all.phone.account.addMethod(all.world.choose('recovery-code') as never);
  all.phone.verified.length = 0;
  return all;
}

describe('a setup that was interrupted after the passcode', () => {
  async function interrupted() {
    for (let at = 0; ; at += 1) {
      const world = new World();
      const [phone] = world.phones;
      const chosen = { passcode: world.newPasscode(), recoveryCode: phone.account.newRecoveryCode() };
      await phone.call((account) => account.turnOn(chosen), { kind: 'kill', at });
      world.fleet.memory.advance(30 * DAY_MS);
      phone.isWithOwner = false;
      phone.verified.length = 0;
      if ((await phone.account.refresh()).methods.length === 1) return { world, phone, chosen };
    }
  }

  it('can be finished with the same passcode without verifying the person', async () => {
    const { phone, chosen } = await interrupted();
    expect(await phone.account.turnOn(chosen)).toMatchObject({ kind: 'done' });
    expect([phone.verified, phone.account.state.methods.length]).toEqual([[], 2]);
  });

  it('does not let whoever holds the phone choose another method, or try passcodes without a limit', async () => {
    const { phone } = await interrupted();
    const { account } = phone;
    expect(await account.turnOn({ recoveryCode: account.newRecoveryCode() })).toMatchObject({
      kind: 'refused',
    });
    for (let tried = 0; tried < 10; tried += 1)
      expect(await account.turnOn({ passcode: `tiger 59281${tried}` })).toMatchObject({ kind: 'refused' });
    expect(await account.turnOn({ passcode: 'tiger 592899' })).toMatchObject({ kind: 'wait' });
    expect(await account.exportKey()).toBeUndefined();
  });

  it('does not let whoever holds the phone choose a new passcode after locking the first one', async () => {
    const { phone, world } = await interrupted();
    for (let guess = 0; guess < 10; guess += 1)
      await phone.account.unlock({ passcode: `guess number ${guess}` });
    world.fleet.memory.advance(3 * MINUTE_MS);
    expect((await phone.account.refresh()).methods).toEqual([]);
    expect(await phone.account.turnOn({ passcode: 'tiger 592816' })).toMatchObject({ kind: 'refused' });
  });

  it("does not let whoever holds the phone export the key by passing an existing passkey's name to turnOn", async () => {
    const { phone, world, chosen } = await interrupted();
    const other = world.phones[1].account;
    await other.unlock({ passcode: chosen.passcode });
    await other.addMethod({ passkeyName: 'Laptop' });
    await phone.account.turnOn({ passkeyName: 'Laptop' });
    expect(await phone.account.exportKey()).toBeUndefined();
  });

  it('keeps the interrupted-change alert if turnOn is repeated without the recovery code', async () => {
    const { phone, chosen } = await interrupted();
    await phone.account.turnOn({ passcode: chosen.passcode });
    expect(phone.account.state.alerts).toContainEqual(
      expect.objectContaining({ kind: 'interrupted-change' }),
    );
  });
});

describe('a new key', () => {
  const UNVERIFIED = { kind: 'refused', reason: 'not-verified' };

  it('is made by turnOn only for a verified person', async () => {
    const world = new World();
    const [phone] = world.phones;
    phone.isWithOwner = false;
    expect(await phone.account.turnOn(world.choose('passcode'))).toMatchObject(UNVERIFIED);
    expect([(await phone.account.refresh()).screen, await phone.account.keysForRestore()]).toEqual([
      'off',
      [],
    ]);
    phone.isWithOwner = true;
    expect(await phone.account.turnOn(world.choose('passcode'))).toMatchObject({ kind: 'done' });
    expect(phone.verified).toEqual(['turnOn', 'turnOn']);
  });

  it('is made by finishReset only for a verified person, who is asked after the confirmation', async () => {
    const { world, fresh, memory, key } = await turnedOn();
    await fresh.account.requestReset();
    memory.advance(7 * DAY_MS + MINUTE_MS);
    const method = world.choose('passcode');
    fresh.isWithOwner = false;
    expect([(await fresh.account.finishReset(method)).kind, fresh.verified]).toEqual(['confirm', []]);
    expect(await fresh.account.finishReset(method, { accept: ['backups'] })).toMatchObject(UNVERIFIED);
    expect(await (await world.stranger()).checkKey(key)).toBe('current');
    fresh.isWithOwner = true;
    expect(await fresh.account.finishReset(method, { accept: ['backups'] })).toMatchObject({ kind: 'done' });
    expect(fresh.verified).toEqual(['finishReset', 'finishReset']);
  });

  it.each(['default', 'owner-key'] as const)(
    'gets no method from a refused person, wherever a setup was interrupted (keep: %s)',
    async (keep) => {
      for (let at = 0, isReached = true; isReached; at += 3) {
        const world = new World();
        const phone = new Phone(world.fleet, keep === 'owner-key' ? { keep } : {});
        ({ isReached } = await phone.call((account) => account.turnOn(world.choose('recovery-code')), {
          kind: 'kill',
          at,
        }));
        world.fleet.memory.advance(DAY_MS);
        phone.isWithOwner = false;
        expect((await phone.account.turnOn({ passcode: 'tiger 592816' })).kind, `at ${at}`).not.toBe('done');
      }
    },
  );

  it('is made without a question in an app that passes no verifyPerson', async () => {
    const account = new World().fleet.memory.openBackupAccount('dana', { verifyPerson: undefined as never });
    expect(await account.turnOn({ passcode: 'tiger 592816' })).toMatchObject({ kind: 'done' });
  });
});

it('exportKey does not accept an unlock whose time is in the future', async () => {
  const { phone } = await withCode();
  phone.clockOffsetMs = -10 * MINUTE_MS;
  phone.isWithOwner = false;
  expect(await phone.account.exportKey()).toBeUndefined();
});

describe.each(Object.entries(GUARDED))('%s', (action, use) => {
  it('changes nothing unless the person is verified', async () => {
    const { phone, memory, key } = await withCode();
    const { methods } = phone.account.state;
    memory.advance(5 * MINUTE_MS);
    phone.isWithOwner = false;
    expect(await use(phone.account)).toMatchObject({ kind: 'refused' });
    expect((await phone.account.refresh()).methods).toEqual(methods);
    expect(await phone.account.prepareBackup()).toEqual({ key, urgentAlerts: [] });
    phone.isWithOwner = true;
    expect(await use(phone.account)).toMatchObject({ kind: 'done' });
    expect(phone.verified).toEqual([action, action]);
  });

  it('does not ask within five minutes of an unlock', async () => {
    const { phone, memory, passcode } = await withCode();
    memory.advance(DAY_MS);
    await phone.account.unlock({ passcode });
    memory.advance(4 * MINUTE_MS);
    expect(await use(phone.account)).toMatchObject({ kind: 'done' });
    expect(phone.verified).toEqual([]);
  });

  it('throws in an app that passes no verifyPerson, even just after an unlock', async () => {
    const { memory, passcode } = await withCode();
    const account = memory.openBackupAccount('dana', { verifyPerson: undefined as never });
    expect(await account.unlock({ passcode })).toMatchObject({ kind: 'done' });
    await expect(use(account)).rejects.toMatchObject({
      code: 'configuration',
      message: expect.stringContaining('"verifyPerson"'),
    });
    expect(await account.refresh()).toMatchObject({ canBackUp: true, methods: { length: 2 } });
  });
});

it('a wrong unlock, an earlier key and an answer to the reminder do not count as an unlock', async () => {
  const { phone, memory, passcode } = await turnedOn();
  memory.advance(DAY_MS);
  phone.isWithOwner = false;
  await phone.account.unlock({ passcode: 'not the passcode' });
  await phone.account.unlock({ key: '07'.repeat(32) });
  await phone.account.checkPasscode(passcode);
  await phone.account.turnOn({ passcode: 'tiger 592816' });
  expect(await phone.account.exportKey()).toBeUndefined();
});

it('setting the clock back does not make an expired unlock valid again', async () => {
  const { memory, passcode } = await turnedOn();
  let backMs = 0;
  const account = memory.openBackupAccount('dana', {
    clock: () => memory.nowMs - backMs,
    verifyPerson: () => false,
  });
  await account.unlock({ passcode });
  memory.advance(DAY_MS);
  await account.prepareBackup();
  backMs = DAY_MS;
  expect(await account.exportKey()).toBeUndefined();
});

it.each([undefined, 'yes', 1])(
  'verifyPerson must return true: the answer %s is refused as not-verified',
  async (answer) => {
    const { memory, passcode } = await turnedOn();
    const account = memory.openBackupAccount('dana', { verifyPerson: () => answer as never });
    await account.unlock({ passcode });
    memory.advance(DAY_MS);
    expect(await account.changePasscode('tiger 592816')).toMatchObject({
      kind: 'refused',
      reason: 'not-verified',
    });
  },
);

it('verifyPerson is called once, after the confirmation, even for a double click, and does not block backups', async () => {
  const { memory, passcode, key } = await turnedOn();
  const verifyPerson = vi.fn(async () => (await account.prepareBackup()).key === key);
  const account: BackupAccount = memory.openBackupAccount('dana', { verifyPerson });
  await account.unlock({ passcode });
  memory.advance(DAY_MS);
  expect(await account.turnOff()).toMatchObject({ kind: 'confirm' });
  const clicks = [1, 2].map(() => account.turnOff({ accept: ['backups'] }));
  expect(await Promise.all(clicks)).toMatchObject([{ kind: 'done' }, { kind: 'done' }]);
  expect(verifyPerson).toHaveBeenCalledOnce();
});

it('cancelling a request and finishing a rotation work without verifyPerson', async () => {
  const { world, phone, memory } = await withCode();
  const passcode = world.newPasscode();
  const { userId, storage, keyStore } = phone;
  const account = memory.openBackupAccount('dana', {
    userId,
    storage,
    keyStore,
    verifyPerson: undefined as never,
  });
  for (let at = 8; !(await account.refresh()).actions.includes('finishRotation'); at += 1) {
    const { isReached } = await phone.call((held) => held.reportLostDevice(passcode), { kind: 'kill', at });
    expect(isReached).toBe(true);
  }
  expect(await account.finishRotation(passcode)).toMatchObject({ kind: 'done' });
  await (await world.stranger()).startOver();
  expect(await account.cancelPendingChanges()).toMatchObject({ cancelled: 1 });
});

it('an interrupted setup cannot be repeated with another passcode once a backup was made', async () => {
  for (let at = 0, isReached = true; isReached; at += 1) {
    const world = new World();
    const [phone] = world.phones;
    ({ isReached } = await phone.call((account) => account.turnOn(world.choose('passcode')), {
      kind: 'kill',
      at,
    }));
    if ((await phone.account.prepareBackup()).key === undefined) continue;
    expect(await phone.account.turnOn(world.choose('passcode'))).toMatchObject({ kind: 'state-changed' });
  }
});

it('reportLostDevice stores a new recovery code, and reports nothing if that is mistyped', async () => {
  const { world, phone, fresh } = await withCode();
  const passcode = world.newPasscode();
  expect(await phone.account.reportLostDevice(passcode, { recoveryCode: 'mistyped' })).toMatchObject({
    kind: 'refused',
  });
  expect(phone.account.state.canBackUp).toBe(true);
  const recoveryCode = phone.account.newRecoveryCode();
  expect(await phone.account.reportLostDevice('123456', { recoveryCode })).toMatchObject({ kind: 'refused' });
  expect(phone.account.state.alerts).toEqual([]);
  expect(await phone.account.reportLostDevice(passcode, { recoveryCode })).toMatchObject({ kind: 'done' });
  expect(phone.account.state.alerts).toEqual([]);
  expect(await fresh.account.unlock({ recoveryCode: world.codes[0]! })).toMatchObject({ kind: 'wrong' });
  expect(await fresh.account.unlock({ recoveryCode })).toMatchObject({ kind: 'done' });
});
