/**
 * A Kotlin or Swift app of release 0.9 that used `Vault` and `History` continues with `BackupAccount` and `Backups`.
 * That release's own script writes the phone's state, and today's script opens the same folder and storage.
 */
import { execFileSync } from 'node:child_process';
import { randomBytes, randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { generateKey } from '../../src/client/index.ts';
import type * as Embedded from '../client/embedded/host.ts';
import { Person, Phone } from '../client/embedded/phone.ts';
import { SERVER, withServer } from '../client/embedded/server.ts';
import { digestsOf } from '../native/scenario.ts';
import { commitOf } from './releases.ts';

type LoginRequest = Record<'nonce' | 'clientKey', string>;

const script = join(import.meta.dirname, '../../scripts/checkout-release');
const checkout = String(execFileSync(script, [commitOf('0.9')])).trim();
const release: typeof Embedded = await import(join(checkout, 'test/client/embedded/host.ts'));

const DONE = { kind: 'done' };

/** Connects with the release's script, and stores a key. */
async function signUpInRelease() {
  const person = new Person(new Phone(), randomUUID());
  const { profile, login: logIn, fetch, argon2id, clock } = person.phone.fleet.optionsFor(person.user);
  const login = vi.fn(({ nonce, clientKey }: LoginRequest) =>
    logIn({ nonce, clientKey: JSON.parse(clientKey) }),
  );
  const host = new release.Host({ fetch: withServer(fetch!), argon2id, clock: clock! });
  const options = { profile: JSON.stringify(profile), folder: person.phone.home, patienceMs: 300_000, login };
  const vault = await host.root.create('holdfast.connect', options);
  const key = generateKey();
  await vault.call('vault.store', { passcode: person.passcode, key });
  return { person, vault, key, login };
}

it('the app hands over its key, keeps its client key, and continues and restores its snapshots', async () => {
  const { person, vault, key, login } = await signUpInRelease();
  await vault.call('vault.setSecret', { key, name: 'seed', value: 'AP-A' });
  person.write('media/photo', randomBytes(2_000_000));
  const headers = () => ({ user: person.user });
  const history = await vault.create('vault.openHistory', { key, url: SERVER, headers });
  const items = [{ name: 'media', file: join(person.data, 'media') }];
  const mark = randomUUID();
  const { id } = await history.call('history.backup', { items, marks: [mark] });
  const photos = digestsOf(person);
  await vault.call('close');

  const { nonce } = login.mock.calls[0]![0];
  login.mockClear();
  await person.open({ login });
  expect(await person.call('refresh')).toMatchObject({ screen: 'needs-unlock' });
  expect(await person.call('unlockWithKey', { text: key })).toMatchObject(DONE);
  expect(login.mock.calls.map(([request]) => request.nonce)).toContain(nonce);
  expect((await person.call('secrets')).secrets).toEqual({ seed: 'AP-A' });

  // The manual's step for an app without a database.
  person.write('.holdfast-marks', `${JSON.stringify(mark)}\n`);
  person.write('media/later');
  const onProgress = vi.fn();
  expect(await person.backUp({ onProgress })).toMatchObject({ kind: 'done', urgentAlerts: [] });
  expect(onProgress.mock.lastCall![0].uploadedBytes).toBeLessThan(500_000);
  const [today, earlier] = await person.backups.call('backups.list');
  expect(earlier).toMatchObject({ id, status: 'ok', device: today.device });
  expect(await person.backups.call('backups.devices')).toMatchObject([{ id: today.id, parent: id }]);

  const moved = new Person(new Phone(person.phone.fleet), person.user);
  await moved.open();
  await moved.call('unlock', { passcode: person.passcode });
  expect(await moved.backups.call('backups.restore', { id })).toMatchObject(DONE);
  expect(digestsOf(moved)).toEqual(photos);
});

it('the app finishes a reset that it announced with `startOver`', async () => {
  const { person, vault } = await signUpInRelease();
  const { untilMs } = await vault.call('vault.startOver');
  await vault.call('close');

  await person.open();
  expect(await person.call('refresh')).toMatchObject({ screen: 'reset-pending', resetAtMs: untilMs });
  person.phone.fleet.advance(untilMs - person.phone.fleet.nowMs + 1000);
  expect(await person.call('finishReset', { passcode: '55190273', accept: ['backups'] })).toMatchObject(DONE);
});

it.each([
  ['requestDeletion', { accept: ['backups'] }, DONE],
  ['resumeChanges', {}, [{ kind: 'passcode', outcome: 'deposited' }]],
])('`%s` finishes a deletion that the app announced without the key', async (name, args, result) => {
  const { person, vault } = await signUpInRelease();
  const [{ secondsLeft }] = await vault.call('account.delete');
  await vault.call('close');

  person.phone.fleet.advance(1000 * (secondsLeft + 1));
  await person.open();
  expect(await person.call(name, args)).toMatchObject(result);
  expect(await person.call('refresh')).toMatchObject({ screen: 'off' });
});
