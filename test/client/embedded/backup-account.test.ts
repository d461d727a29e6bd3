/**
 * Tests a `BackupAccount` through the embedded interface: its state, its key store, and closing
 * it.
 */
import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished, vi } from 'vitest';
import { advancedMethods } from '../../../src/client/platforms/embedded/api/advanced-actions.ts';
import { API } from '../../../src/client/platforms/embedded/api/index.ts';
import { newFolder } from '../history/samples.ts';
import { newAuthenticator } from './authenticator.ts';
import { fits } from './fits.ts';
import { Phone } from './phone.ts';
import { SERVER } from './server.ts';

type Json = ReturnType<typeof JSON.parse>;

const PATIENT = { timeout: 60_000 };
const DAY_MS = 86_400_000;
const codeOf = (call: Promise<unknown>) => call.catch((error) => error.code);

async function open(phone: Phone, userId: string, folder = newFolder(), items = new Map<string, string>()) {
  const { profile, login } = phone.fleet.optionsFor(userId);
  const states: Json[] = [];
  const keyStore = vi.fn(async ({ name, text }: Json): Promise<unknown> => {
    if (text === undefined) return items.get(name) ?? null;
    return void items.set(name, text);
  });
  const verifyPerson = vi.fn(async (_action: string): Promise<boolean> => true);
  const remote = await phone.host.root.create('holdfast.openBackupAccount', {
    ...{ profile: JSON.stringify(profile), folder, userId, keyStore, verifyPerson, patienceMs: 300_000 },
    onState: (state: Json) => void states.push(state),
    login: ({ nonce, clientKey }: Json) => login({ nonce, clientKey: JSON.parse(clientKey) }),
  });
  const called = new Set<string>();
  async function call(name: string, args: object = {}): Promise<Json> {
    const result = await remote.call(`backupAccount.${name}`, args);
    expect(fits(API.backupAccount[name]!.result, result), `${name}: ${JSON.stringify(result)}`).toBe(true);
    expect(fits(API.backupAccount['refresh']!.result, states.at(-1))).toBe(true);
    called.add(name);
    return result;
  }
  return { remote, call, called, states, keyStore, verifyPerson, items, folder, state: () => states.at(-1) };
}

it('every common `backupAccount` call works through the embedded interface, with two devices of one account', {
  timeout: 300_000,
}, async () => {
  const phone = new Phone();
  const user = randomUUID();
  const [one, two] = [await open(phone, user), await open(phone, user)];
  const [lost, passkey] = [newAuthenticator(), newAuthenticator()];
  const recoveryCode = await one.call('newRecoveryCode');
  async function succeed(device: typeof one, name: string, args: object = {}): Promise<void> {
    let result = await device.call(name, args);
    if (result.kind === 'confirm') result = await device.call(name, { ...args, accept: result.losses });
    expect(result, `${name}: ${result.message}`).toMatchObject({ kind: 'done' });
  }

  for (const [how, first, next = first, again = first] of [
    ['WithPasskey', lost, passkey, { getPasskey: passkey.getPasskey }],
    ['WithRecoveryCode', { recoveryCode }],
    ['', { passcode: '83120465' }],
  ] as const) {
    await succeed(one, `turnOn${how}`, first);
    await succeed(two, 'requestReset');
    phone.fleet.advance(8 * DAY_MS);
    await succeed(two, `finishReset${how}`, next);
    expect((await one.call('refreshIfDue')).alerts[0]).toMatchObject({ kind: 'key-replaced' });
    await succeed(one, `unlock${how}`, again);
    expect((await one.call('prepareBackup')).key).toBe(await two.call('exportKey'));
    if (how !== '') await succeed(one, 'turnOff');
  }
  await succeed(one, 'dismiss', { id: one.state().alerts[0].id });
  await succeed(one, 'addRecoveryCode', { recoveryCode });
  await succeed(one, 'addPasskey', passkey);
  await succeed(one, 'removeMethod', { id: one.state().methods.find(({ name }: Json) => name).id });
  await succeed(one, 'changePasscode', { passcode: '55190273' });
  await succeed(one, 'checkPasscode', { passcode: '55190273' });
  expect(await one.call('checkPasscode', { passcode: '83120465' })).toMatchObject({ kind: 'wrong' });
  await succeed(one, 'reportLostDevice', { newPasscode: '90417736' });
  await one.call('finishRotation', { passcode: '90417736' });
  expect(await two.call('unlockWithContacts', { codes: ['none'] })).toMatchObject({ kind: 'wrong' });
  await succeed(two, 'unlockWithKey', { text: (await one.call('keysForRestore'))[0] });
  await succeed(two, 'cancelPendingChanges');
  expect(await two.call('refresh')).toMatchObject({ screen: 'on', canBackUp: true });
  await succeed(two, 'signOut');
  expect(two.state().screen).toBe('signed-out');
  // advanced-actions.test.ts covers the advanced calls, and without-fleet.test.ts those with a printed key.
  const withPrintedKey = Object.keys(API.backupAccount).filter((name) => name.endsWith('PrintedKey'));
  const elsewhere = [...Object.keys(advancedMethods), ...withPrintedKey, 'openBackups'];
  expect([...new Set([...one.called, ...two.called, ...elsewhere])].sort()).toEqual(
    Object.keys(API.backupAccount).sort(),
  );
});

it(
  '`turnOn`, `reportLostDevice` and `finishReset` store a recovery code beside the passcode',
  PATIENT,
  async () => {
    const phone = new Phone();
    const user = randomUUID();
    let one = await open(phone, user);
    const two = await open(phone, user);
    async function storeWithCode(name: string, args: object): Promise<void> {
      const recoveryCode = await one.call('newRecoveryCode');
      let result = await one.call(name, { ...args, recoveryCode });
      if (result.kind === 'confirm')
        result = await one.call(name, { ...args, recoveryCode, accept: result.losses });
      expect(result, name).toMatchObject({ kind: 'done' });
      expect(
        one
          .state()
          .methods.map(({ kind }: Json) => kind)
          .sort(),
      ).toEqual(['passcode', 'recovery-code']);
      expect(await two.call('unlockWithRecoveryCode', { recoveryCode }), name).toMatchObject({
        kind: 'done',
      });
    }

    await storeWithCode('turnOn', { passcode: '83120465' });
    await storeWithCode('reportLostDevice', { newPasscode: '55190273' });
    one = await open(phone, user);
    await one.call('requestReset');
    phone.fleet.advance(8 * DAY_MS);
    await storeWithCode('finishReset', { passcode: '90417736' });
  },
);

it('`verifyPerson` has no time limit, and nothing changes if it refuses', PATIENT, async () => {
  const phone = new Phone();
  const { call, verifyPerson, items } = await open(phone, randomUUID());
  await call('turnOn', { passcode: '83120465' });
  phone.fleet.advance(DAY_MS);
  const before = new Map(items);
  verifyPerson.mockResolvedValue(false);
  const refused = { kind: 'refused', reason: 'not-verified' };
  expect(await call('changePasscode', { passcode: '55190273' })).toMatchObject(refused);
  expect(await call('turnOff', { accept: ['backups'] })).toMatchObject(refused);
  expect(await call('exportKey')).toBeNull();
  expect(verifyPerson.mock.calls.map(([action]) => action)).toEqual([
    'turnOn',
    'changePasscode',
    'turnOff',
    'exportKey',
  ]);
  expect(items).toEqual(before);
  expect(await call('checkPasscode', { passcode: '83120465' })).toMatchObject({ kind: 'done' });

  phone.fleet.advance(DAY_MS);
  const answer = Promise.withResolvers<boolean>();
  verifyPerson.mockClear().mockReturnValue(answer.promise);
  const changing = call('changePasscode', { passcode: '55190273' });
  await vi.waitUntil(() => verifyPerson.mock.calls.length > 0, PATIENT);
  // No timer is left that could end the wait.
  await vi.waitUntil(() => phone.openRequests('sleep') === 0, { timeout: 5000 });
  phone.fleet.advance(600_000);
  answer.resolve(true);
  expect(await changing).toMatchObject({ kind: 'done' });
});

it.each(['aborted', 'closed'])('a call that waits for `verifyPerson` ends if it is %s', async (how) => {
  const phone = new Phone();
  const { remote, call, verifyPerson } = await open(phone, randomUUID());
  await call('turnOn', { passcode: '83120465' });
  phone.fleet.advance(DAY_MS);
  verifyPerson.mockClear().mockReturnValue(new Promise(() => undefined));
  const controller = new AbortController();
  const changing = remote.call('backupAccount.changePasscode', { passcode: '55190273' }, controller.signal);
  const code = codeOf(changing);
  await vi.waitUntil(() => verifyPerson.mock.calls.length > 0, PATIENT);
  if (how === 'aborted') controller.abort();
  else void remote.call('close');
  expect(await Promise.race([code, sleep(5000, 'waits')])).toBe('aborted');
});

it('an embedded `BackupAccount` opens offline, and runs a timer only while its state is observed', async () => {
  const phone = new Phone();
  const user = randomUUID();
  const before = await open(phone, user);
  await before.call('turnOn', { passcode: '83120465' });
  await before.remote.call('close');

  phone.stalls = vi.fn(() => true);
  const { remote, state } = await open(phone, user, before.folder, before.items);
  expect([state().screen, phone.host.open.size]).toEqual(['loading', 0]);
  const controller = new AbortController();
  const observing = codeOf(remote.call('state.observe', {}, controller.signal));
  await vi.waitUntil(() => state().screen === 'on' && phone.openRequests('sleep') === 1, PATIENT);
  controller.abort();
  expect(await observing).toBe('aborted');
  await vi.waitUntil(() => phone.host.open.size === 0, { timeout: 5000 });
  expect(phone.stalls).not.toHaveBeenCalled();
});

it("`state.observe` reports a thief's reset without any other call, and ends when the user signs out", async () => {
  const phone = new Phone();
  const user = randomUUID();
  const { remote, call, state } = await open(phone, user);
  await call('turnOn', { passcode: '83120465' });
  await (await phone.fleet.connect(user)).startOver();
  phone.fleet.advance(3 * DAY_MS);
  const observing = remote.call('state.observe');
  await vi.waitUntil(() => state().alerts[0].isUrgent, PATIENT);
  expect(state().alerts[0]).toMatchObject({ kind: 'pending-change', change: 'deletion', isOwn: false });
  expect(await call('cancelPendingChanges')).toMatchObject({ cancelled: 1 });
  await call('signOut');
  await observing;
  expect(state().screen).toBe('signed-out');
});

it.each([
  ['a request is open', 0],
  ['the second request is open', 1],
  ['the fleet is down', undefined],
])('an embedded `BackupAccount` does nothing more if it is closed while %s', async (_, answered) => {
  const phone = new Phone();
  const user = randomUUID();
  const { remote, call, keyStore, states, folder, items } = await open(phone, user);
  await call('turnOn', { passcode: '83120465' });
  phone.fleet.advance(3 * DAY_MS);
  let count = 0;
  phone.stalls = () => count++ >= (answered ?? Number.POSITIVE_INFINITY);
  if (answered === undefined) phone.fleet.stop(1, 2, 3);
  const observing = codeOf(remote.call('state.observe'));
  await vi.waitUntil(() => count > (answered ?? 2), PATIENT);
  await remote.call('close');
  const seen = () => [count, states.length, keyStore.mock.calls.length];
  const atClose = seen();
  phone.fails = vi.fn(() => false as const);
  await sleep(500);
  expect([await observing, seen(), [...phone.host.open.values()]]).toEqual(['aborted', atClose, []]);
  expect(phone.fails).not.toHaveBeenCalled();

  phone.stalls = () => false;
  phone.fleet.start(1, 2, 3);
  expect(await (await open(phone, user, folder, items)).call('refresh')).toMatchObject({ screen: 'on' });
});

it('aborting `state.observe` ends the refresh that it started, and the state shows no problem', async () => {
  const phone = new Phone();
  const { remote, call, state } = await open(phone, randomUUID());
  await call('turnOn', { passcode: '83120465' });
  phone.fleet.advance(3 * DAY_MS);
  phone.stalls = () => true;
  const controller = new AbortController();
  const observing = codeOf(remote.call('state.observe', {}, controller.signal));
  await vi.waitUntil(() => phone.openRequests() > 0, PATIENT);
  controller.abort();
  expect(await observing).toBe('aborted');
  await sleep(500);
  expect(phone.host.open.size).toBe(0);
  await call('exportKey');
  expect(state()).not.toHaveProperty('problem');
});

it('`close` waits for a write to the key store that is in progress', async () => {
  const { remote, keyStore } = await open(new Phone(), randomUUID());
  const write = Promise.withResolvers<null>();
  keyStore.mockImplementation(async ({ text }) => (text === undefined ? null : write.promise));
  const turningOn = codeOf(remote.call('backupAccount.turnOn', { passcode: '83120465' }));
  await vi.waitUntil(() => keyStore.mock.lastCall?.[0].text, PATIENT);
  const closing = remote.call('close');
  expect(await Promise.race([closing, sleep(300, 'waits')])).toBe('waits');
  write.resolve(null);
  await closing;
  expect(await turningOn).toBe('aborted');
});

it('the state reports a permanently lost key store, and `signOut` makes the account usable again', async () => {
  const phone = new Phone();
  const user = randomUUID();
  const { call, keyStore, folder, items } = await open(phone, user);
  await call('turnOn', { passcode: '83120465' });
  keyStore.mockImplementation(async ({ name, text }) => {
    if (text === undefined) throw new Error('the wrapping key is gone');
    items.set(name, text);
  });
  expect(await call('refresh')).toMatchObject({ screen: 'unavailable', problem: { code: 'device-storage' } });
  expect(await codeOf(call('keysForRestore'))).toBe('device-storage');
  const { losses } = await call('signOut');
  expect(await call('signOut', { accept: losses })).toMatchObject({ kind: 'done' });
  const next = await open(phone, user, folder, items);
  expect(await next.call('unlock', { passcode: '83120465' })).toMatchObject({ kind: 'done' });
});

it('opening an embedded `BackupAccount` fails with a wrong profile, folder or user', async () => {
  const phone = new Phone();
  expect(await codeOf(open(phone, 'alice', 'relative'))).toBe('path');
  expect(await codeOf(open(phone, ''))).toBe('configuration');
  const args = { profile: '{}', folder: phone.home, userId: 'a', keyStore() {}, onState() {}, login() {} };
  expect(await codeOf(phone.host.root.create('holdfast.openBackupAccount', args))).toBe('configuration');
});

it('two devices list, read, restore and delete their backups through the embedded interface', async () => {
  const [phone, user] = [new Phone(), randomUUID()];
  const states: Json[] = [];
  async function deviceNamed(device: string, action: string) {
    const account = await open(phone, user);
    await account.call(action, { passcode: '830947' });
    const folder = newFolder();
    writeFileSync(`${folder}/notes`, device);
    const remote = await account.remote.create('backupAccount.openBackups', {
      ...{ url: SERVER, headers: () => ({ user }), folder, device, exclude: ['*.tmp'], appVersion: '2' },
      onState: (state: Json) => void states.push(state),
    });
    void codeOf(remote.call('state.observe'));
    onTestFinished(() => account.remote.call('close'));
    async function call(name: string, args: object = {}): Promise<Json> {
      let result = await remote.call(`backups.${name}`, args);
      while (result.kind === 'confirm')
        result = await remote.call(`backups.${name}`, { ...args, accept: result.losses });
      expect(fits(API.backups[name]!.result, result), `${name}: ${JSON.stringify(result)}`).toBe(true);
      return result;
    }
    return { account, call };
  }
  const laptop = await deviceNamed('laptop', 'turnOn');
  expect(await laptop.account.call('signOut', { accept: ['keys-on-device'] })).toMatchObject({
    kind: 'done',
  });
  const { call } = await deviceNamed('desktop', 'unlock');
  expect(await call('backUp')).toMatchObject({ kind: 'done', urgentAlerts: [{ device: 'laptop' }] });
  const { id } = (await call('devices')).find(({ device }: Json) => device === 'laptop');
  expect(await call('listFiles', { id })).toContainEqual({ name: 'notes', bytes: 6 });
  expect(String(Buffer.from(await call('readFile', { id, name: 'notes' }), 'base64url'))).toBe('laptop');
  expect((await call('usage')).holders).toHaveLength(2);
  expect((await call('restore')).message).toMatch(/^Restored the backup of laptop/);
  expect(await call('cancelRestore')).toMatchObject({ kind: 'done' });
  const [own] = await call('devices');
  expect(await call('deleteBackup', { id: own.id })).toMatchObject({ kind: 'done' });
  expect([await call('deleteAll'), await call('list')]).toMatchObject([{ kind: 'done' }, []]);
  expect(states.every((state) => fits(API.backups['status']!.result, state))).toBe(true);
  expect(states.some(({ progress }) => progress?.phase !== undefined)).toBe(true);
});
