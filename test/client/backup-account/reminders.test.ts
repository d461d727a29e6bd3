/** Tests that the owner learns of a forgotten passcode while a device still has the key. */
import { describe, expect, it } from 'vitest';
import type { BackupAccount } from '../../../src/client/index.ts';
import { DAY_MS, kindsOf, turnedOn, World } from './world.ts';

const isAsked = async (account: BackupAccount) =>
  kindsOf(await account.refreshIfDue()).includes('passcode-reminder');

async function daysUntilAsked({ fleet }: World, account: BackupAccount): Promise<number> {
  for (let days = 0; days < 60; days += 1) {
    if (await isAsked(account)) return days;
    fleet.memory.advance(DAY_MS);
  }
  return Number.POSITIVE_INFINITY;
}

describe('the passcode reminder', () => {
  it('comes at growing intervals, and sooner after a wrong answer', async () => {
    const { world, phone, passcode } = await turnedOn();
    const pauses: number[] = [];
    for (const isRight of [true, true, true, true, true, false, true]) {
      pauses.push(await daysUntilAsked(world, phone.account));
      if (!isRight) await phone.account.checkPasscode('not the passcode');
      expect(await phone.account.checkPasscode(passcode)).toMatchObject({ kind: 'done' });
    }
    expect(pauses).toEqual([1, 3, 7, 14, 28, 28, 14]);
  });

  it('does not come later because the person has answered early', async () => {
    const { world, phone, passcode } = await turnedOn();
    for (const _ of [1, 2, 3]) await phone.account.checkPasscode(passcode);
    expect(await daysUntilAsked(world, phone.account)).toBe(1);
  });

  it('uses no guess, stops no backup, and stays until the person chooses a new passcode', async () => {
    const { world, phone, memory, key } = await turnedOn();
    memory.advance(DAY_MS);
    expect(await phone.account.checkPasscode('not the passcode')).toMatchObject({ kind: 'wrong' });
    expect(phone.account.state).toMatchObject({ guessesLeft: 10, canBackUp: true });
    expect(phone.account.state.alerts[0]).toMatchObject({
      kind: 'passcode-reminder',
      actions: ['checkPasscode', 'changePasscode', 'dismiss'],
    });
    expect(await phone.account.prepareBackup()).toEqual({ key, urgentAlerts: [] });
    await phone.account.changePasscode(world.newPasscode());
    expect(await daysUntilAsked(world, phone.account)).toBe(1);
  });

  it('comes back a day after a dismissal, and after the clock was set back', async () => {
    const { world, phone, memory, passcode } = await turnedOn();
    memory.advance(DAY_MS);
    await phone.account.dismiss('passcode-reminder');
    expect(await daysUntilAsked(world, phone.account)).toBe(1);
    await phone.account.checkPasscode(passcode);
    const { userId, storage, keyStore } = phone;
    const clock = () => memory.nowMs - 2000;
    expect(await isAsked(memory.openBackupAccount('dana', { userId, storage, keyStore, clock }))).toBe(true);
  });

  it('asks for the passcode that another device has chosen', async () => {
    const { world, phone, second, passcode } = await turnedOn();
    const next = world.newPasscode();
    await second.account.changePasscode(next);
    expect(await phone.account.checkPasscode(passcode)).toMatchObject({ kind: 'wrong' });
    expect(await phone.account.checkPasscode(next)).toMatchObject({ kind: 'done' });
  });

  it('says offline that it cannot tell whether the passcode is current', async () => {
    const { phone, memory, passcode } = await turnedOn();
    memory.advance(DAY_MS);
    phone.break('offline');
    expect(await phone.account.checkPasscode(passcode)).toMatchObject({
      kind: 'unavailable',
      message: expect.stringContaining('cannot tell now whether that is your current passcode'),
    });
    expect(kindsOf(phone.account.state)).toContain('passcode-reminder');
  });

  it('does not ask on a device without the key, or in an account without a passcode', async () => {
    const { world, phone, second, fresh, passcode, memory } = await turnedOn();
    await phone.account.reportLostDevice(world.newPasscode());
    const withoutPasscode = await turnedOn('recovery-code');
    for (const fleet of [memory, withoutPasscode.memory]) fleet.advance(40 * DAY_MS);
    for (const { account } of [second, fresh, withoutPasscode.phone]) {
      expect(await isAsked(account)).toBe(false);
      expect(await account.checkPasscode(passcode)).toMatchObject({ kind: 'state-changed' });
    }
  });

  it('makes checkPasscode wait a day after ten wrong answers', async () => {
    const { phone, memory, passcode } = await turnedOn();
    for (let count = 0; count < 10; count += 1) await phone.account.checkPasscode(`guess number ${count}`);
    expect(await phone.account.checkPasscode(passcode)).toMatchObject({ kind: 'wait' });
    memory.advance(DAY_MS);
    expect(await phone.account.checkPasscode(passcode)).toMatchObject({ kind: 'done' });
  });
});

it('an account with only a recovery code is told to choose a passcode, and not to replace the code', async () => {
  const { world, phone } = await turnedOn('recovery-code');
  const [alert] = (await phone.account.refresh()).alerts;
  expect(alert).toMatchObject({ kind: 'no-second-method', method: 'recovery-code' });
  expect(alert!.message).not.toMatch(/add a recovery code/i);
  expect(alert!.actions[0]).toBe('changePasscode');
  await phone.account.changePasscode(world.newPasscode());
  expect(phone.account.state).toMatchObject({ alerts: [], methods: { length: 2 } });
});

it('the alert no-second-method comes back four weeks after a dismissal', async () => {
  const { phone, memory } = await turnedOn();
  await phone.account.dismiss(phone.account.state.alerts[0]!.id);
  memory.advance(27 * DAY_MS);
  expect(kindsOf(await phone.account.refresh())).not.toContain('no-second-method');
  memory.advance(DAY_MS);
  expect(kindsOf(await phone.account.refresh())).toContain('no-second-method');
});

describe('signOut', () => {
  const ASKS = {
    kind: 'confirm',
    losses: ['keys-on-device'],
    message: expect.stringContaining('four weeks'),
  };

  it.each(['passcode', 'recovery-code', 'passkey'] as const)(
    'asks unless the person has used their %s in the last four weeks',
    async (kind) => {
      const { world, phone, fresh, memory, key } = await turnedOn(kind);
      const method = (await world.wayTo(key))!;
      for (const { account } of [phone, fresh]) await account.unlock(method);
      memory.advance(27 * DAY_MS);
      expect(await fresh.account.signOut()).toMatchObject({ kind: 'done' });
      memory.advance(DAY_MS);
      expect(await phone.account.signOut()).toMatchObject(ASKS);
      expect(await phone.account.signOut({ accept: ['keys-on-device'] })).toMatchObject({ kind: 'done' });
    },
  );

  it('needs no confirmation after a right answer to the passcode reminder, but does after a wrong one', async () => {
    const { phone, second, passcode } = await turnedOn();
    await phone.account.checkPasscode('not the passcode');
    for (const { account } of [phone, second]) expect(await account.signOut()).toMatchObject(ASKS);
    await second.account.checkPasscode(passcode);
    expect(await second.account.signOut()).toMatchObject({ kind: 'done' });
  });

  it('asks if another device has changed the passcode or the key since', async () => {
    const { world, phone, second, fresh, passcode } = await turnedOn();
    await fresh.account.unlock({ passcode });
    await second.account.changePasscode(world.newPasscode());
    expect(await phone.account.signOut()).toMatchObject(ASKS);
    await second.account.reportLostDevice(world.newPasscode());
    await fresh.account.unlock({ key: (await second.account.exportKey())! });
    expect(await fresh.account.signOut()).toMatchObject(ASKS);
    expect(await second.account.signOut()).toMatchObject({ kind: 'done' });
  });

  it('asks if the passcode that the person has used is locked, and only an unused code is left', async () => {
    const { world, phone, memory } = await turnedOn();
    await phone.account.addMethod(world.choose('recovery-code') as never);
    const thief = await world.stranger();
    for (let guess = 0; guess < 10; guess += 1) await thief.recover(`guess number ${guess}`);
    memory.advance(130_000);
    expect(await phone.account.signOut()).toMatchObject(ASKS);
  });
});

describe('a passcode together with a recovery code', () => {
  it('turns backups on with both, and asks for the screen lock once', async () => {
    const world = new World();
    const [phone, second, third] = world.phones;
    const [passcode, recoveryCode] = [world.newPasscode(), phone.account.newRecoveryCode()];
    expect(await phone.account.turnOn({ passcode, recoveryCode })).toMatchObject({ kind: 'done' });
    expect([phone.account.state.alerts, phone.verified]).toEqual([[], ['turnOn']]);
    expect(await second.account.unlock({ passcode })).toMatchObject({ kind: 'done' });
    expect(await third.account.unlock({ recoveryCode })).toMatchObject({ kind: 'done' });
  });

  it('stores nothing if the passcode is weak, or the code mistyped', async () => {
    const world = new World();
    const [{ account }] = world.phones;
    for (const method of [
      { passcode: '123456', recoveryCode: account.newRecoveryCode() },
      { passcode: world.newPasscode(), recoveryCode: 'mistyped' },
    ])
      expect(await account.turnOn(method)).toMatchObject({ kind: 'refused' });
    expect([(await account.refresh()).screen, await account.keysForRestore()]).toEqual(['off', []]);
  });

  it.each(['turnOn', 'reportLostDevice'] as const)(
    'says after an interrupted %s that the code may not work, unless it does',
    async (action) => {
      for (let at = 0, isReached = true; isReached; at += 2) {
        const world = action === 'turnOn' ? new World() : (await turnedOn()).world;
        const [phone, , fresh] = world.phones;
        const [passcode, recoveryCode] = [world.newPasscode(), phone.account.newRecoveryCode()];
        const use = (account: BackupAccount) =>
          action === 'turnOn'
            ? account.turnOn({ passcode, recoveryCode })
            : account.reportLostDevice(passcode, { recoveryCode });
        ({ isReached } = await phone.call(use, { kind: 'kill', at }));
        const { alerts } = await phone.account.refresh();
        if ((await fresh.account.unlock({ passcode })).kind !== 'done') continue;
        const isWarned = alerts.some(
          (alert) => alert.kind === 'interrupted-change' && alert.method === 'recovery-code',
        );
        expect(isWarned || (await fresh.account.unlock({ recoveryCode })).kind === 'done', `at ${at}`).toBe(
          true,
        );
      }
    },
  );
});

describe('signOut asks for confirmation', () => {
  it('if the clock was set back to before the passcode was last used', async () => {
    const { phone } = await turnedOn();
    phone.clockOffsetMs = -30_000;
    expect(await phone.account.signOut()).toMatchObject({ kind: 'confirm' });
  });

  it('if a change of the passcode may have taken effect unnoticed', async () => {
    for (let at = 2, isReached = true; isReached; at += 5) {
      const { world, phone, passcode, key } = await turnedOn();
      const fault = { kind: 'offline', at } as const;
      const made = await phone.call((account) => account.changePasscode(world.newPasscode()), fault);
      isReached = made.isReached;
      const isKnown =
        made.result?.kind === 'done' || (await (await world.stranger()).checkPasscode(passcode, key));
      if (!isKnown) expect(await phone.account.signOut()).toMatchObject({ kind: 'confirm' });
    }
  });
});
