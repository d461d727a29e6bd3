/**
 * Tests that while an account is in two fleets, the CLI and the web client remove nothing unasked, and say what is
 * left.
 */

import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { buildVaultPage } from '../../scripts/pages/vault.ts';
import { signIn } from '../../scripts/pages/vault-steps.ts';
import { texts } from '../../src/backup/web/texts.ts';
import { generateKey } from '../../src/client/index.ts';
import { replaceKeyOn } from '../backup/device/replace-key.ts';
import { TwoFleets } from '../backup/device/two-fleets.ts';
import { Device } from '../cli/person.ts';
import { Devices, heading, press, type } from './devices.ts';
import { faultsOf } from './web/axe.ts';

const PROJECT = join(import.meta.dirname, '../..');
const [PIN, NEW_PIN] = ['830947', '592716'];
const passcode = { passcode: PIN };

let fleets: TwoFleets;
beforeAll(async () => {
  fleets = await TwoFleets.up();
});
afterAll(() => fleets?.down());

async function device(
  user: string,
  profile: string,
  home = mkdtempSync(fleets.path('home-')),
): Promise<Device> {
  const made = new Device(home);
  await made.json(['setup', '--profile', profile, '--user', user]);
  return made;
}

async function makeCode(on: Device): Promise<{ 'recovery-code': string }> {
  const made = await on.json<{ recoveryCode: string }>(['recovery-code', 'generate'], passcode);
  return { 'recovery-code': made.recoveryCode };
}

/** Each fleet has a code. The latest is from a device that has not heard of the new fleet. */
async function withTwoCodes(user: string) {
  const [stale, laptop] = [
    await device(user, fleets.profiles.before),
    await device(user, fleets.profiles.both),
  ];
  const key = generateKey();
  await laptop.json(['passcode', 'set', '--with-key'], { key, ...passcode });
  await makeCode(laptop);
  await stale.json(['passcode', 'set', '--with-key'], { key, ...passcode });
  return { laptop, code: await makeCode(stale) };
}

/** A change waits in each fleet. Only the returned code opens the key of the old one. */
async function withTwoKeys(user: string) {
  const { before, both } = fleets.profiles;
  const laptop = await device(user, before);
  await laptop.json(['passcode', 'set'], passcode);
  const code = await makeCode(laptop);
  await device(user, both, laptop.home);
  await replaceKeyOn(laptop.home, PIN);
  for (const profile of [before, both])
    await expect(replaceKeyOn((await device(user, profile)).home, NEW_PIN)).rejects.toMatchObject({
      code: 'cooling-off',
    });
  return { laptop, code };
}

it('move removes a superseded recovery code only with consent', async () => {
  const { laptop, code } = await withTwoCodes('ada');
  expect((await laptop.run(['move'], passcode)).out).toMatch(
    /^Moved.*passcode.*recovery code.*--end-superseded/s,
  );
  expect(await laptop.run(['key'], code)).toMatchObject({ code: 0 });
  expect((await laptop.run(['move', '--end-superseded', '--yes'], passcode)).err).toContain(
    'ended in the old fleet',
  );
  expect(await laptop.run(['key'], code)).toMatchObject({ code: 3 });
});

it('a new passcode is refused until the account has moved, and the error names the command', async () => {
  const key = generateKey();
  const set = async (profile: string) =>
    (await device('eve', profile)).run(['passcode', 'set', '--with-key'], { key, ...passcode });
  expect(await set(fleets.profiles.before)).toMatchObject({ code: 0 });
  expect((await set(fleets.profiles.both)).err).toContain('being retired. Run: holdfast move');
});

it('`cancel` lists the changes that it cancelled and those that still wait, and the suggested --recovery-code cancels the rest', async () => {
  const { code } = await withTwoKeys('bob');
  // Unlike the device that changed the key, this one has never had the old fleet's key.
  const laptop = await device('bob', fleets.profiles.both);
  expect(await laptop.run(['cancel'], passcode)).toMatchObject({
    code: 9,
    out: expect.stringMatching(/is cancelled.*STILL WAITS.*--recovery-code/s),
  });
  expect(await laptop.json(['cancel'], code)).toMatchObject([{ outcome: 'cancelled' }]);
  expect(await laptop.json(['cancel'])).toEqual([]);
});

it('the web client also asks before it removes anything, and says what is left', async () => {
  const [moving, objecting] = [await withTwoCodes('cleo'), await withTwoKeys('dan')];
  buildVaultPage(PROJECT, join(PROJECT, 'share/vault'));
  fleets.publishToPage();
  const url = `http://localhost:${(fleets.old.config('accounts')['vaultPage'] as { port: number }).port}`;
  const devices = await Devices.start();
  onTestFinished(() => devices.stop());
  const change = async (user: string, action: string): Promise<Page> => {
    const page = await devices.new();
    await signIn(page, url, user);
    await page.getByRole('button', { name: action }).first().click();
    await type(page, PIN, action);
    return page;
  };

  const page = await change('cleo', texts.change.move.action);
  await heading(page, texts.superseded.title);
  expect(await faultsOf(page)).toEqual([]);
  expect(await moving.laptop.run(['key'], moving.code)).toMatchObject({ code: 0 });
  await press(page, texts.superseded.end);
  await heading(page, texts.saved);
  expect(await moving.laptop.run(['key'], moving.code)).toMatchObject({ code: 3 });

  await (await change('dan', texts.change.object.action))
    .getByText('concerns another key on older servers')
    .waitFor();
  expect(await objecting.laptop.json(['status'])).toMatchObject({ waiting: { length: 1 } });
});
