/** Tests the handles, callbacks and arguments of the embedded interface. */
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, vi } from 'vitest';
import { newFolder } from '../history/samples.ts';
import { offline } from '../rotation/account.ts';
import { newAuthenticator } from './authenticator.ts';
import { Host } from './host.ts';
import { Person, Phone } from './phone.ts';

const PATIENT = { timeout: 60_000 };
const codeOf = (call: Promise<unknown>) => call.catch((error) => error.code);

it('an embedded call rejects a wrong argument without quoting its value', async () => {
  const person = await new Phone().signUp();
  for (const [method, args] of [
    ['unlock', { passcode: 830947 }],
    ['unlock', { passcode: '830947', confirmLatter: true }],
    ['setSecret', { name: '830947' }],
    ['setSecret', { name: '830947', value: null }],
    ['finishReset', { passcode: '830947', replaceLostRecord: 'false' }],
    ['finishReset', { passcode: '830947', resetOrder: '830947' }],
    ['constructor', {}],
  ] as const)
    await expect(person.call(method, args)).rejects.toMatchObject({
      code: 'malformed',
      isRetryable: false,
      message: expect.not.stringContaining('830947'),
    });
  for (const folder of ['state', '/', 'file:///100%'])
    expect(await codeOf(person.open({ folder }))).toBe('path');
});

it('`close` closes the backups, or an account with its backups, and returns once their requests have stopped', async () => {
  const phone = new Phone();
  const person = await phone.signUp();
  for (const closed of ['backups', 'account'] as const) {
    await person.openBackups();
    phone.stalls = () => true;
    const listing = codeOf(person.backups.call('backups.list'));
    await vi.waitUntil(() => phone.openRequests() > 0, PATIENT);
    await Promise.race([person[closed].call('close'), person[closed].call('close')]);
    expect([phone.openRequests(), await listing]).toEqual([0, 'aborted']);
    expect(await codeOf(person.backups.call('backups.list'))).toBe('configuration');
  }
  expect(await codeOf(person.call('refresh'))).toBe('configuration');
});

it('an aborted `refresh` stops its requests and its login, and the next one moves the account', async () => {
  const phone = new Phone();
  const person = await phone.signUp();
  const { fleet: old } = await phone.fleet.connect(person.user);
  phone.fleet.replace();
  phone.stalls = () => true;
  const login = vi.fn((_: unknown, signal: AbortSignal) => once(signal, 'abort'));
  for (const [method, changed] of [
    ['fetch', {}],
    ['callback', { login }],
  ] as const) {
    await person.open(changed);
    const controller = new AbortController();
    const refreshing = codeOf(person.call('refresh', {}, controller.signal));
    const isWaiting = () => (method === 'fetch' ? phone.openRequests() : login.mock.calls.length) > 0;
    await vi.waitUntil(isWaiting, PATIENT);
    controller.abort();
    expect([await refreshing, phone.openRequests(method)]).toEqual(['aborted', 0]);
    await vi.waitUntil(() => phone.host.open.size === 0, { timeout: 5000 });
  }
  phone.stalls = () => false;
  await person.open();
  expect(await person.call('refresh')).toMatchObject({ screen: 'on' });
  expect(await person.call('move')).toMatchObject({
    result: { kind: 'done' },
    moved: { moved: [], left: [] },
  });
  expect((await phone.fleet.connect(person.user)).fleet.fleet.id).not.toBe(old.fleet.id);
});

it('`overview` names a retiring fleet that does not answer', async () => {
  const phone = new Phone();
  const person = await phone.signUp();
  const { fleet: old, account, safetyNumber } = await phone.fleet.connect(person.user);
  expect(await person.call('overview')).toMatchObject({ accountId: account.id, safetyNumber, unreached: [] });
  phone.fleet.replace();
  await person.open();
  await person.call('refresh');
  phone.isOffline = (url) => old.nodes.some((node) => url.startsWith(node.url));
  expect((await person.call('overview')).unreached).toEqual([old.fleet.id]);
});

it('an aborted call ends even if its callback hangs, and other calls continue', async () => {
  const phone = new Phone();
  const person = await phone.signUp();
  phone.stalls = (url) => url.endsWith('/history');
  const listing = codeOf(person.backups.call('backups.list'));
  await vi.waitUntil(() => phone.openRequests() > 0, PATIENT);
  const controller = new AbortController();
  const createPasskey = vi.fn((_: string, _signal: AbortSignal) => new Promise(() => controller.abort()));
  const passkey = { ...newAuthenticator(), createPasskey };
  expect(await codeOf(person.call('addPasskey', passkey, controller.signal))).toBe('aborted');
  expect(createPasskey.mock.calls[0]![1].aborted).toBe(true);
  expect(phone.openRequests()).toBe(1);
  expect((await person.call('refresh')).methods).toHaveLength(1);
  await person.account.call('close');
  await listing;
});

it("`removeMethod` removes only the passkey that was listed, and results never quote a passkey's response", async () => {
  const person = await new Phone().signUp();
  const passkey = newAuthenticator();
  const methods = async () => (await person.call('refresh')).methods;
  await person.call('addPasskey', passkey);
  const [, { id }] = await methods();
  await person.call('removeMethod', { id });
  await person.call('addPasskey', passkey);
  await person.call('removeMethod', { id });
  expect(await methods()).toHaveLength(2);
  expect(await person.call('unlockWithPasskey', { getPasskey: () => 'hush' })).toMatchObject({
    reason: 'passkey-unsuitable',
    message: expect.not.stringContaining('hush'),
  });
});

it('`backUp` reports progress to the end, and fails with the error that `onProgress` throws', async () => {
  const person = await new Phone().signUp();
  person.write('db');
  const onProgress = vi.fn();
  await person.backUp({ onProgress });
  const { done, total, bytes, totalBytes, uploadedBytes } = onProgress.mock.lastCall![0];
  expect([done, bytes, uploadedBytes > 0]).toEqual([total, totalBytes, true]);
  const error = new Error('enough');
  await expect(person.backUp({ onProgress: () => Promise.reject(error) })).rejects.toBe(error);
  expect(await person.backups.call('backups.list')).toHaveLength(1);
});

it("backups that are still open when the user changes write nothing to the new user's storage", async () => {
  const phone = new Phone();
  const [person, next] = await Promise.all([phone.signUp(), phone.signUp()]);
  person.write('db');
  await person.backUp();
  person.user = next.user;
  expect(await person.backUp()).toMatchObject({ kind: 'failed', problem: { code: 'pass-refused' } });
  expect((await next.backups.call('backups.usage')).bytes).toBe(0);
});

it('`holdfast.openBackupAccount` rejects a handle that is already in use', async () => {
  const phone = new Phone();
  const params = { handle: 7, args: new Person(phone, 'alice').accountArguments };
  const calls = [1, 2].map(() => codeOf(phone.host.call('holdfast.openBackupAccount', params)));
  expect(await Promise.all(calls)).toEqual([null, 'malformed']);
});

it('an account that is closed during its first call touches no file afterwards', async () => {
  const phone = new Phone();
  const person = new Person(phone, 'alice');
  await person.open({ login: (_: unknown, signal: AbortSignal) => once(signal, 'abort') });
  const refreshing = codeOf(person.call('refresh'));
  await person.account.call('close');
  expect(await refreshing).toBe('aborted');
  phone.fails = vi.fn(() => false as const);
  await sleep(500);
  expect(phone.fails).not.toHaveBeenCalled();
});

it('`unlock` is unavailable if Argon2id runs out of memory, and works on the next try', async () => {
  const phone = new Phone();
  const person = await phone.signUp();
  const { passcode } = person;
  phone.lacksMemory = true;
  expect(await person.call('unlock', { passcode })).toMatchObject({
    kind: 'unavailable',
    code: 'system',
    detail: expect.stringContaining('out of memory'),
  });
  phone.lacksMemory = false;
  expect(await person.call('unlock', { passcode })).toMatchObject({ kind: 'done' });
});

it("`backUp` makes no backup while the host reports the state folder as locked, and keeps an unreadable file's last copy", async () => {
  const phone = new Phone();
  const person = await phone.signUp();
  person.write('media/a');
  await person.backUp();
  for (const errnoOf of [() => 'EPERM', (call: string) => (call === 'makeFolder' ? 'ENOKEY' : 'ENOENT')]) {
    phone.fails = (call, path) => path.includes('holdfast-state') && errnoOf(call);
    expect(await person.backUp()).toMatchObject({ kind: 'skipped' });
    expect(await person.call('refresh')).toMatchObject({ problem: { code: 'device-storage' } });
  }
  phone.fails = (_, path) => path.endsWith('media/a') && 'EPERM';
  expect(await person.backUp()).toMatchObject({ kind: 'partial' });
  const [{ id }] = await person.backups.call('backups.devices');
  expect(await person.backups.call('backups.listFiles', { id })).toContainEqual({
    name: 'media/a',
    bytes: 7,
  });
});

it('a pending reset is one dated alert, which lists each method that it affects', async () => {
  const phone = new Phone();
  const person = await phone.signUp();
  await person.call('addRecoveryCode', { recoveryCode: await person.call('newRecoveryCode') });
  const { untilMs } = await (await phone.fleet.connect(person.user)).startOver();
  expect((await person.call('refresh')).alerts).toMatchObject([
    { change: 'deletion', effectiveAtMs: untilMs, methods: ['passcode', 'recovery-code'] },
  ]);
});

it.each([
  [{ random: () => '07'.repeat(27) }, 'must return 27 bytes'],
  [{ random: () => new Uint8Array(26) }, 'must return 27 bytes'],
  [{ version: undefined }, '"version": 2'],
])('the script refuses a host with %o', async (members, message) => {
  const { profile } = new Phone().fleet.optionsFor('alice');
  const { root } = new Host({ fetch: offline, members });
  const args = { profile: JSON.stringify(profile), folder: newFolder(), userId: 'alice', login: offline };
  const newCode = async () =>
    (await root.create('holdfast.openBackupAccount', { ...args, keyStore() {}, onState() {} })).call(
      'backupAccount.newRecoveryCode',
    );
  await expect(newCode()).rejects.toThrow(message);
});
