/**
 * Tests that a person whose device was stolen secures the account and loses nothing, with the CLI and in the web
 * client on a phone.
 */

import { cpSync, globSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { buildVaultPage } from '../../scripts/pages/vault.ts';
import { chooseMethods, choosePasscode, signIn } from '../../scripts/pages/vault-steps.ts';
import { texts } from '../../src/backup/web/texts.ts';
import { replaceKeyOn } from '../backup/device/replace-key.ts';
import { TwoFleets } from '../backup/device/two-fleets.ts';
import { ran } from '../cli/holdfast.ts';
import { Device, type Secrets } from '../cli/person.ts';
import { LAST_RELEASE } from '../compat/releases.ts';
import { Devices, giveFolders, heading, press, type } from './devices.ts';
import { checkOut, isCommit } from './earlier-releases.ts';
import { faultsOf } from './web/axe.ts';

const PROJECT = join(import.meta.dirname, '../..');
const VICTIM = join(PROJECT, 'test/backup/device/victim.ts');
const [PIN, NEW_PIN, THIRD_PIN, WRONG_PIN] = ['830947', '592716', '640275', '938461'];
const BOTH = { passcode: PIN, 'new-passcode': NEW_PIN };
const PHONE = { width: 360, height: 740 };
vi.setConfig({ testTimeout: 600_000, hookTimeout: 300_000 });

let fleets: TwoFleets;
beforeAll(async () => {
  fleets = await TwoFleets.up();
  mkdirSync(fleets.path('documents'));
});
afterAll(() => fleets?.down());

const newFolder = (): string => mkdtempSync(fleets.path('folder-'));
const usb = (user: string): string => fleets.path(`${user}-usb`);

async function device(user: string, profile = fleets.profiles.before, home = newFolder()): Promise<Device> {
  const made = new Device(home);
  await made.json(['setup', '--profile', profile, '--user', user]);
  return made;
}

/** A copy of a device that reaches only the newer fleet, because it does not trust the other's certificates. */
function cutOff({ home }: Device): Device {
  const copy = newFolder();
  cpSync(home, copy, { recursive: true });
  const file = join(copy, 'device.json');
  writeFileSync(
    file,
    JSON.stringify({ ...JSON.parse(readFileSync(file, 'utf8')), caFile: fleets.new.profile.caFile }),
  );
  return new Device(copy);
}

function backUp(user: string, letter: string): string[] {
  writeFileSync(fleets.path('documents', 'letter'), letter);
  return ['backup', fleets.path('documents'), '--to', usb(user)];
}

async function restore(on: Device, user: string, secrets: Secrets, ...more: string[]) {
  const to = newFolder();
  const { err } = await on.run(['restore', usb(user), '--to', to, ...more], secrets);
  expect(err).not.toContain('error:');
  return {
    letter: readFileSync(join(to, 'letter'), 'utf8'),
    isEarlier: err.includes('an earlier backup key'),
  };
}

const makeCode = async (on: Device): Promise<string> =>
  (await on.json<{ recoveryCode: string }>(['recovery-code', 'generate'], { passcode: PIN })).recoveryCode;
const refusal = (message: string) => ({ code: 1, err: expect.stringContaining(message) });

/** Runs lost-device-program.ts with the SDK in a checkout. @returns what it prints */
async function app(checkout: string, profile: string, ...args: string[]): Promise<string> {
  const { code, out, err } = await ran(process.execPath, [
    join(import.meta.dirname, 'lost-device-program.ts'),
    checkout,
    profile,
    newFolder(),
    ...args,
  ]);
  expect(code, err).toBe(0);
  return out.trim();
}

it('after a rotation the new passcode opens all backups, devices with the old key cannot back up, and a restore skips the thief’s backup', async () => {
  const [laptop, desktop, spare] = [await device('ada'), await device('ada'), await device('ada')];
  const { version } = await laptop.json<{ version: string }>(backUp('ada', 'first'), { passcode: PIN });
  const code = await makeCode(laptop);
  await desktop.json(['key', '--keep'], { passcode: PIN });
  await desktop.json(['contact', 'add', 'Mallory']);
  const password = ['--', 'sh', '-c', '$HOLDFAST_PASSWORD_COMMAND restic'];
  const [oldKey, { out }] = [await desktop.json(['key']), await desktop.run(['exec', ...password])];
  const thief = cutOff(desktop);

  expect(await laptop.run(['rotate', '--yes'], { passcode: '8 3094.7', 'new-passcode': PIN })).toMatchObject(
    refusal('old passcode'),
  );
  expect(await desktop.run(['rotate', '--yes'], { 'new-passcode': PIN })).toMatchObject(
    refusal('old passcode'),
  );
  expect((await laptop.run(['rotate', '--yes'], { ...BOTH, passcode: WRONG_PIN })).err).toContain(
    '9 guesses',
  );
  expect(await laptop.run(['rotate', '--yes'], BOTH)).toMatchObject({
    code: 0,
    out: expect.stringMatching(/is replaced.*Ended: recovery code\nEnded: recovery contact “Mallory”/s),
    err: expect.stringMatching(/login.*recovery-code generate/s),
  });
  const passcode = { passcode: NEW_PIN };
  expect(await restore(spare, 'ada', passcode)).toEqual({ letter: 'first', isEarlier: true });
  expect(await spare.json(['key', '--all'], passcode)).toMatchObject({ earlier: [oldKey] });
  expect(await spare.run(['exec', '--earlier', '1', ...password], passcode)).toMatchObject({ code: 0, out });
  expect(await spare.json(['backups', usb('ada')], passcode)).toMatchObject([{ earlierKey: true }]);
  expect(await laptop.json(['backups', usb('ada')])).toMatchObject([{ record: { files: 1 } }]);

  expect(await desktop.json(['status'])).toMatchObject({ keyReplaced: true });
  for (const stale of [desktop, cutOff(desktop)])
    expect(await stale.run(backUp('ada', 'never'))).toMatchObject(refusal('holdfast key --adopt'));
  await laptop.json(backUp('ada', 'second'));
  expect(await laptop.json([...backUp('ada', 'second'), '--keep', '2'])).toMatchObject({ removed: [] });
  await thief.json(backUp('ada', 'forged'));
  expect(await restore(spare, 'ada', passcode)).toEqual({ letter: 'second', isEarlier: false });
  expect(await desktop.run(['check', usb('ada')])).toMatchObject(refusal('--passcode-fd'));
  const current = await desktop.json<object>(['key', '--adopt'], passcode);
  expect(await restore(desktop, 'ada', {}, '--version', version, '--salvage')).toEqual({
    letter: 'first',
    isEarlier: true,
  });
  for (const one of [desktop, spare]) expect(await one.json(backUp('ada', 'third'))).toMatchObject(current);

  const byCode = { 'recovery-code': code, 'new-passcode': NEW_PIN };
  for (const secrets of [BOTH, byCode])
    expect(await spare.json(['rotate', '--yes'], secrets)).toMatchObject({ ...current, resumed: true });
  expect(await desktop.json(['rotate', '--yes'], { 'new-passcode': THIRD_PIN })).toMatchObject({
    resumed: false,
  });
  expect(await restore(desktop, 'ada', {})).toEqual({ letter: 'third', isEarlier: true });
  for (let i = 0; i < 6; i += 1) expect((await spare.run(['rotate', '--yes'], BOTH)).code).not.toBe(0);
  expect(await spare.json(['status'])).toMatchObject({ guessesLeft: 1 });
  // The failed rotations on this device leave its key reported as lost.
  const checked = await spare.run(['check', usb('ada'), '--version', version], { passcode: THIRD_PIN });
  expect(checked).toMatchObject({ code: 10, out: expect.stringContaining('would restore') });
});

async function useUpGuesses(thief: Device): Promise<void> {
  for (let guess = 0; guess < 10; guess += 1) await thief.run(['key'], { passcode: `${WRONG_PIN}${guess}` });
  expect(await thief.json(['status'])).toMatchObject({ guessesLeft: 0 });
}

it('after an interrupted rotation the old key stays revoked, and the device finishes although the new passcode is locked', async () => {
  const [laptop, other] = [await device('hal'), await device('hal')];
  await laptop.json(backUp('hal', 'first'), { passcode: PIN });
  const byCode = { 'recovery-code': await makeCode(laptop), 'new-passcode': THIRD_PIN };
  const isInForce = async () => (await other.json<{ generation: number }>(['status'])).generation > 1;
  for (let save = 8; save < 30 && !(await isInForce()); save += 1)
    await laptop.run(['rotate', '--yes'], BOTH, [VICTIM, String(save)]);
  expect(await other.run(['passcode', 'change'], byCode)).toMatchObject(refusal('rotate --finish'));
  await useUpGuesses(other);
  const damaged = new Device(newFolder());
  cpSync(laptop.home, damaged.home, { recursive: true });
  const keysIn = ({ home }: Device) => globSync(join(home, 'account', 'holdfast.keys.*[0-9a-f]'))[0]!;
  writeFileSync(keysIn(damaged), readFileSync(keysIn(damaged), 'utf8').replace(/"sealedKey":"/g, '$&A'));
  expect(await damaged.run(['rotate', '--yes'], BOTH)).toMatchObject({
    code: 4,
    err: expect.stringContaining('does not open the key that this device saved'),
  });
  expect(await laptop.json(['rotate', '--yes'], BOTH)).toMatchObject({ resumed: true });
  expect(readFileSync(keysIn(laptop), 'utf8')).not.toContain('sealedKey');
  expect(await restore(other, 'hal', { passcode: NEW_PIN })).toMatchObject({ letter: 'first' });
});

it('a rotation drops the oldest keys only with consent', async () => {
  const laptop = await device('ida');
  await laptop.json(['passcode', 'set'], { passcode: THIRD_PIN });
  await app(PROJECT, fleets.profiles.before, 'ida', THIRD_PIN, 'fill', PIN);
  expect(await laptop.run(['rotate', '--yes'], BOTH)).toMatchObject(refusal('--drop-oldest-keys'));
  expect(await laptop.json(['rotate', '--yes', '--drop-oldest-keys'], BOTH)).toMatchObject({
    resumed: false,
  });
});

it('commands show changes that are announced in a retiring fleet, and name that fleet if it is unreachable', async () => {
  const [laptop, thief] = [await device('kim'), await device('kim')];
  await laptop.json(['passcode', 'set'], { passcode: PIN });
  await device('kim', fleets.profiles.both, laptop.home);
  await replaceKeyOn(laptop.home, NEW_PIN);
  await expect(replaceKeyOn(thief.home, THIRD_PIN)).rejects.toMatchObject({ code: 'cooling-off' });
  expect((await laptop.run(backUp('kim', 'first'))).err).toContain('was requested on');
  for (const command of [['cancel'], ['key', '--adopt'], ['recovery-code', 'generate']])
    expect(await cutOff(laptop).run(command, { passcode: NEW_PIN })).toMatchObject({
      code: 0,
      err: expect.stringContaining('does not answer'),
    });
});

/** Leaves an account whose only backup has a key that only the returned recovery code opens. */
async function withStillEarlierKey(laptop: Device, user: string): Promise<string> {
  await laptop.json(backUp(user, 'oldest'), { passcode: PIN });
  const code = await makeCode(laptop);
  await replaceKeyOn(laptop.home, PIN);
  return code;
}

it('a recovery code of an even older key is not adopted, and a rotation keeps that key or drops it only with consent', async () => {
  const [laptop, other] = [await device('carol'), await device('carl')];
  const code = await withStillEarlierKey(laptop, 'carol');
  expect(await restore(laptop, 'carol', { 'recovery-code': code })).toMatchObject({ isEarlier: true });
  expect(await laptop.run([...backUp('carol', 'unused'), '--dry-run'])).toMatchObject({
    code: 10,
    err: expect.stringContaining('An earlier key still has a part of your account'),
  });
  expect(await laptop.run(['rotate', '--yes'], BOTH)).toMatchObject(refusal('--delete-unopened'));
  await laptop.json(['rotate', '--yes'], { ...BOTH, 'earlier-code': code });
  expect(await restore(laptop, 'carol', { passcode: NEW_PIN })).toMatchObject({ letter: 'oldest' });

  await withStillEarlierKey(other, 'carl');
  await other.json(['rotate', '--yes', '--delete-unopened', '--cooling-off', '7200'], BOTH);
  const { until } = await (await device('carl')).json<{ until: string }>(['passcode', 'start-over']);
  expect((Date.parse(until) - Date.now()) / 3_600_000).toBeCloseTo(2, 0);
});

it('a retiring fleet that still has the old key is reported, and does not override the new key', async () => {
  const { both } = fleets.profiles;
  const laptop = await device('dora');
  await laptop.json(backUp('dora', 'first'), { passcode: PIN });
  await device('dora', both, laptop.home);
  const unwritable = fleets.old.entry.fleets.flatMap(({ nodes }) => nodes.map(({ url }) => url));
  expect(await app(PROJECT, both, 'dora', PIN, 'rotate', NEW_PIN, ...unwritable)).toBe('1 unfinished');
  expect(await laptop.run(backUp('dora', 'never'))).toMatchObject(refusal('superseded'));
  expect(await restore(await device('dora', both), 'dora', { passcode: NEW_PIN })).toMatchObject({
    letter: 'first',
  });
  expect(await cutOff(laptop).run(['rotate', '--yes'], BOTH)).toMatchObject({
    code: 9,
    err: expect.stringContaining('NOT FINISHED'),
  });
  expect(await laptop.json(['rotate', '--finish'], { 'new-passcode': NEW_PIN })).toMatchObject({
    unfinished: [],
  });
  await laptop.json(backUp('dora', 'second'));
});

it.runIf(isCommit(LAST_RELEASE.commit))(
  'the last release’s SDK and CLI lose no secret or backup when they are used before and after a rotation',
  async () => {
    const release = checkOut(LAST_RELEASE.commit);
    const oldApp = (...args: string[]) => app(release, fleets.profiles.before, 'erin', ...args);
    const laptop = await device('erin');
    async function oldCommand(args: string[], secrets: Secrets) {
      const { code, err } = await laptop.run(args, secrets, [join(release, 'src/cli/main.ts')]);
      expect(code, err).toBe(0);
    }
    await oldCommand(backUp('erin', 'first'), { passcode: PIN });
    await oldApp(PIN, 'secret', 'before');
    await laptop.json(['rotate', '--yes'], BOTH);
    expect(await oldApp(NEW_PIN, 'secret', 'after')).toBe('after before');
    await oldCommand(['passcode', 'change'], { passcode: NEW_PIN, 'new-passcode': THIRD_PIN });
    expect(await restore(await device('erin'), 'erin', { passcode: THIRD_PIN })).toMatchObject({
      letter: 'first',
    });
    await laptop.json(['rotate', '--yes'], { passcode: THIRD_PIN, 'new-passcode': '551902' });
    expect(await oldApp('551902', 'secret', 'last')).toBe('after before last');
    expect(await restore(laptop, 'erin', { passcode: '551902' })).toMatchObject({ letter: 'first' });
  },
);

it('cancel advises a rotation if the key has already been recovered', async () => {
  const [laptop, thief] = [await device('gus'), await device('gus')];
  await laptop.json(['passcode', 'set'], { passcode: PIN });
  const { code } = await laptop.json<{ code: string }>(['contact', 'add', 'Bob', '--wait', '1'], {
    passcode: PIN,
  });
  const ask = async () => (await thief.run(['contact', 'recover'], { codes: code })).err;
  await expect.poll(ask, { timeout: 60_000, interval: 500 }).toContain('--new-passcode-fd');
  expect(await laptop.run(['cancel'])).toMatchObject(refusal('holdfast rotate'));
});

async function sees(page: Page, title: string): Promise<void> {
  await heading(page, title);
  expect(await faultsOf(page)).toEqual([]);
  // The audit leaves another size.
  await page.setViewportSize(PHONE);
}

it('on a phone, "I lost a device" rotates the key too, even if the connection breaks', async () => {
  buildVaultPage(PROJECT, join(PROJECT, 'share/vault'));
  const url = `http://localhost:${(fleets.old.config('accounts')['vaultPage'] as { port: number }).port}`;
  const devices = await Devices.start();
  onTestFinished(() => devices.stop());
  const laptop = await device('fay');
  const oldCode = await withStillEarlierKey(laptop, 'fay');
  const [phone, tablet] = [await devices.new(), await devices.new()];
  for (const page of [phone, tablet]) {
    await page.setViewportSize(PHONE);
    await giveFolders(page, true);
    await signIn(page, url, 'fay');
  }
  await press(tablet, texts.overview.backUp);
  await type(tablet, PIN);
  await tablet.getByLabel(texts.backUp.files).setInputFiles(fleets.path('documents', 'letter'));

  const message = texts.lost;
  await press(phone, message.title);
  await sees(phone, message.title);
  await press(phone, message.ready);
  await type(phone, PIN);
  await choosePasscode(phone, PIN);
  await phone.getByText(message.oldPasscode).waitFor();
  await chooseMethods(phone, NEW_PIN);
  await sees(phone, message.consent.title);
  let hasActivated = false;
  await phone.route('**/v1/*', (route) => {
    const isActivation = route.request().url().endsWith('/activate');
    hasActivated ||= isActivation;
    return hasActivated && !isActivation ? route.abort() : route.continue();
  });
  await type(phone, oldCode, message.consent.keep);
  await phone.getByText(texts.failed.unfinished).waitFor();
  await phone.unrouteAll();
  await phone.goto(url);
  await sees(phone, texts.overview.title);
  await useUpGuesses(laptop);
  await phone.goto(url);
  await press(phone, message.finish);
  await press(phone, message.ready);
  await sees(phone, message.saved.title);
  await type(phone, PIN, message.finish);
  await phone.getByText(message.saved.wrong).waitFor();
  await type(phone, NEW_PIN, message.finish);
  await sees(phone, message.resumed);
  expect(await phone.getByRole('listitem').allTextContents()).toEqual(['recovery code']);
  await press(phone, message.again);
  const code = await chooseMethods(phone, THIRD_PIN);
  // Opening the saved key was no unlock.
  await phone.getByLabel(texts.open.label.passcode).fill(NEW_PIN);
  await press(phone, texts.next);
  await sees(phone, message.done);
  await press(phone, texts.home);

  await press(phone, texts.overview.restore);
  await phone.getByLabel(texts.restore.chooseFolder).setInputFiles(usb('fay'));
  await type(phone, THIRD_PIN);
  await sees(phone, texts.restore.ready);
  await phone.getByText(texts.restore.earlier).waitFor();
  await press(phone, texts.restore.start);
  await heading(phone, texts.restore.done);
  expect(await restore(laptop, 'fay', { 'recovery-code': code })).toMatchObject({ letter: 'oldest' });

  await press(tablet, texts.backUp.start);
  await tablet.getByText(texts.backUp.replaced).waitFor();
  await type(tablet, THIRD_PIN);
  await press(tablet, texts.backUp.start);
  await heading(tablet, texts.backUp.done);
});
