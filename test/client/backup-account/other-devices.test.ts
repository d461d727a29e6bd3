/** Tests that the owner's devices are told what another device has done, until the person answers. */
import { describe, expect, it, vi } from 'vitest';
import type { BackupAccount } from '../../../src/client/index.ts';
import { DAY_MS, kindsOf, methodAlertsOf, turnedOn, World } from './world.ts';

const changesSeenBy = async (account: BackupAccount) =>
  methodAlertsOf(await account.refresh()).map(
    (alert) => `${alert.kind} ${'method' in alert && alert.method}`,
  );

describe('a change of a recovery method', () => {
  it('is still reported after the storage could not be read for a while', async () => {
    const { world, phone, second } = await turnedOn();
    await phone.account.changePasscode(world.newPasscode());
    await second.account.refresh();
    const reads = vi.spyOn(second.storage, 'getItem').mockRejectedValue(new Error('busy'));
    await second.account.refresh();
    reads.mockRestore();
    expect(await changesSeenBy(second.account)).toEqual(['method-changed passcode']);
  });

  it('is not overwritten with a confirmation that the person gave before it, even after a refresh', async () => {
    const { world, phone, second } = await turnedOn('recovery-code');
    const code = world.choose('recovery-code') as never;
    expect(await phone.account.addMethod(code)).toMatchObject({ kind: 'confirm' });
    await second.account.addMethod(world.choose('recovery-code') as never, { accept: ['recovery-code'] });
    await phone.account.refresh();
    expect(await phone.account.addMethod(code, { accept: ['recovery-code'] })).toMatchObject({
      kind: 'state-changed',
    });
  });

  it('raises an urgent alert on the other device only, which stays until it is dismissed', async () => {
    const { world, phone, second, fresh, memory } = await turnedOn();
    const { account } = phone;
    for (const change of [
      () => account.changePasscode(world.newPasscode()),
      () => account.addMethod(world.choose('recovery-code') as never),
      () => account.addMethod(world.choose('recovery-code') as never, { accept: ['recovery-code'] }),
      () => account.addMethod({ passkeyName: 'Laptop' }),
      () => account.removeMethod(account.state.methods.find(({ name }) => name === 'Laptop')!.id),
    ]) {
      expect(await change()).toMatchObject({ kind: 'done' });
      await second.account.refresh();
    }
    memory.advance(100 * DAY_MS);
    second.restart();
    expect(await changesSeenBy(second.account)).toEqual([
      'method-changed passcode',
      'method-added recovery-code',
      'method-changed recovery-code',
      'method-added passkey',
      'method-removed passkey',
    ]);
    expect([await changesSeenBy(account), await changesSeenBy(fresh.account)]).toEqual([[], []]);
    const { urgentAlerts } = await second.account.prepareBackup();
    expect(urgentAlerts[0]?.message).toMatch(/^Another device changed your passcode on or before \d+ \w+\./);
    expect(urgentAlerts[3]).toMatchObject({ name: 'Laptop', actions: ['reportLostDevice', 'dismiss'] });
    for (const { id } of urgentAlerts.slice(1)) await second.account.dismiss(id);
    expect(await changesSeenBy(second.account)).toEqual(['method-changed passcode']);
    await second.account.reportLostDevice(world.newPasscode());
    expect(await changesSeenBy(second.account)).toEqual([]);
  });

  it('raises no alert on the device that made it through `Vault`, but does on the other', async () => {
    const { phone, second, key } = await turnedOn();
    await (await phone.account.vault()).addContact(key, 'Ann', { show() {} });
    expect(await changesSeenBy(phone.account)).toEqual([]);
    expect(await changesSeenBy(second.account)).toEqual(['method-added contacts']);
  });

  it('is not inferred from a locked passcode, a move, or an earlier fleet that does not answer', async () => {
    const { world, phone, second, memory } = await turnedOn();
    await second.account.addMethod(world.choose('recovery-code') as never);
    const thief = await world.stranger();
    for (let guess = 0; guess < 10; guess += 1) await thief.recover(`guess number ${guess}`);
    memory.advance(130_000);
    expect(await changesSeenBy(second.account)).toEqual([]);
    await second.account.changePasscode(world.newPasscode());
    memory.replace();
    for (const device of [phone, second]) device.restart();
    await phone.account.refresh();
    expect(await changesSeenBy(second.account)).toEqual([]);
  });

  it('is reported as an added method if it sets the account’s first passcode', async () => {
    const { world, phone, second } = await turnedOn('recovery-code');
    await phone.account.changePasscode(world.newPasscode());
    expect(await changesSeenBy(second.account)).toEqual(['method-added passcode']);
  });
});

describe('a recovery by contacts', () => {
  async function recovered() {
    const all = await turnedOn();
    const { phone, fresh, key, memory } = all;
    const contactCodes: string[] = [];
    await (await phone.account.vault()).addContact(key, 'Ann', { show: (code) => contactCodes.push(code) });
    await phone.account.refresh();
    async function recover({ account } = fresh) {
      expect(await account.unlock({ contactCodes })).toMatchObject({ kind: 'wait' });
      memory.advance(7 * DAY_MS + 1000);
      expect(await account.unlock({ contactCodes })).toMatchObject({ kind: 'done' });
    }
    await recover();
    return { ...all, recover };
  }

  it('raises an urgent alert on the other devices, and a later recovery raises it again after a dismissal', async () => {
    const { world, phone, second, fresh, memory, recover } = await recovered();
    expect(kindsOf(await fresh.account.refresh())).not.toContain('key-given-out');
    await fresh.account.changePasscode(world.newPasscode());
    memory.advance(60 * DAY_MS);
    const [alert] = (await phone.account.prepareBackup()).urgentAlerts;
    expect(alert).toMatchObject({ kind: 'key-given-out', actions: ['reportLostDevice', 'dismiss'] });
    await phone.account.dismiss(alert!.id);
    expect(kindsOf(await phone.account.refresh())).not.toContain('key-given-out');
    await recover(second);
    expect(kindsOf(await phone.account.refresh())).toContain('key-given-out');
  });

  it('raises an alert on a device that unlocks later, unless the key has been replaced', async () => {
    const { world, phone, memory, passcode } = await recovered();
    const alertsAfterUnlock = async (typed: string) => {
      const account = memory.openBackupAccount('dana');
      await account.unlock({ passcode: typed });
      return kindsOf(await account.refresh());
    };
    expect(await alertsAfterUnlock(passcode)).toContain('key-given-out');
    await phone.account.reportLostDevice(world.newPasscode());
    expect(await alertsAfterUnlock(world.passcodes[0]!)).not.toContain('key-given-out');
    expect(kindsOf(phone.account.state)).not.toContain('key-given-out');
  });
});

it('each device asks for a rotation once the account has left a fleet of software tokens', async () => {
  const { world, phone, second, memory } = await turnedOn();
  memory.replace();
  for (const device of [phone, second]) {
    device.restart();
    await device.account.refresh();
    memory.advance(30 * DAY_MS);
    expect(kindsOf(await device.account.refresh())).toContain('left-software-fleet');
  }
  await phone.account.reportLostDevice(world.newPasscode());
  await second.account.unlock({ passcode: world.passcodes[0]! });
  for (const { account } of [phone, second])
    expect(kindsOf(account.state)).not.toContain('left-software-fleet');
});

it('a reset raises an urgent alert on the requesting device once it can be finished, and other devices call it a reset or a deletion', async () => {
  const { phone, fresh, memory } = await turnedOn();
  await fresh.account.requestReset();
  expect(fresh.account.state.alerts).toMatchObject([{ isOwn: true, isUrgent: false }]);
  expect((await phone.account.refresh()).alerts[0]?.message).toMatch(
    /^A reset or a deletion of your account was requested/,
  );
  memory.advance(8 * DAY_MS);
  expect((await fresh.account.prepareBackup()).urgentAlerts).toMatchObject([
    { actions: ['finishReset', 'unlock'] },
  ]);
});

it('whoever requested a reset is told that it was cancelled, unless they have cancelled or finished it', async () => {
  const { world, phone, fresh, memory } = await turnedOn();
  const { account } = fresh;
  await account.requestReset();
  await phone.account.cancelPendingChanges();
  const { alerts } = await account.refresh();
  expect(alerts).toMatchObject([{ kind: 'reset-cancelled', isUrgent: false }]);
  await account.dismiss(alerts[0]!.id);
  expect(kindsOf(await account.refresh())).toEqual([]);

  memory.advance(DAY_MS);
  await account.requestReset();
  await phone.account.reportLostDevice(world.newPasscode());
  expect(kindsOf(await account.refresh())).toEqual(['reset-cancelled']);

  await account.requestReset();
  expect(kindsOf(account.state)).toEqual(['pending-change']);
  memory.advance(8 * DAY_MS);
  const passcode = world.newPasscode();
  await account.finishReset({ passcode }, { accept: ['backups'] });
  expect(kindsOf(account.state)).toEqual(['no-second-method']);

  await phone.account.requestReset();
  expect(await phone.account.unlock({ passcode })).toMatchObject({ cancelled: 1 });
  expect(kindsOf(phone.account.state)).not.toContain('reset-cancelled');
});

describe('a recovery code that another device has just added', () => {
  /** Runs an action with a pause at each of its writes, in which the other device adds a code. */
  async function race(
    prepare: () => Promise<{ world: World; use(account: BackupAccount): Promise<unknown> }>,
  ) {
    for (let at = 0, isReached = true; isReached; at += 1) {
      const { world, use } = await prepare();
      const [phone, second, fresh] = world.phones;
      const recoveryCode = second.account.newRecoveryCode();
      let isAdded = false;
      const meanwhile = async () => {
        await second.account.unlock({ passcode: world.passcodes[0]! });
        isAdded = (await second.account.addMethod({ recoveryCode })).kind === 'done';
      };
      ({ isReached } = await phone.call(use, { kind: 'pause', at, meanwhile }));
      if (isAdded)
        expect(await fresh.account.unlock({ recoveryCode }), `at ${at}`).toMatchObject({ kind: 'done' });
    }
  }

  it('is not replaced by addMethod', () =>
    race(async () => ({
      world: (await turnedOn()).world,
      use: (account) => account.addMethod({ recoveryCode: account.newRecoveryCode() }),
    })));

  it('is not replaced by a repeated turnOn', () =>
    race(async () => {
      const world = new World();
      const [phone] = world.phones;
      const method = { passcode: world.newPasscode(), recoveryCode: phone.account.newRecoveryCode() };
      for (let at = 0; (await phone.account.refresh()).screen === 'off'; at += 1)
        await phone.call((account) => account.turnOn(method), { kind: 'kill', at });
      return { world, use: (account) => account.turnOn(method) };
    }));

  it('is not replaced if the person has only confirmed replacing the previous code', async () => {
    const { world, phone, second } = await turnedOn();
    const add = ({ account } = phone) =>
      account.addMethod(world.choose('recovery-code') as never, { accept: ['recovery-code'] });
    await add();
    await second.account.refresh();
    expect(await add(second)).toMatchObject({ kind: 'done' });
    expect(await add()).toMatchObject({ kind: 'state-changed' });
    expect(await add()).toMatchObject({ kind: 'done' });
  });
});
