/**
 * The notes app of examples/react, as `scripts/notes` starts it, in Chromium. With HOLDFAST_PICTURES=FOLDER it saves
 * a picture of each screen, at a desk's and a phone's width.
 *
 * @needs reference
 */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { globSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { launchBrowsers } from '../../scripts/pages/browser.ts';
import { fleetStatus } from '../../src/operator/dev/fleet/status.ts';
import { requireLayout } from '../../src/operator/local/layout.ts';
import { freePorts } from '../../src/operator/local/ports.ts';
import { holdfast } from '../cli/holdfast.ts';
import { SecurityKey } from '../e2e/security-key.ts';
import { faultsOf } from '../e2e/web/axe.ts';
import { end } from '../end.ts';
import { BIN, INSTALL_MS, PROJECT } from './installed.ts';

const PICTURES = process.env['HOLDFAST_PICTURES'];
const APP = join(PROJECT, 'examples/react');
const COMMAND = join(PROJECT, 'scripts/notes');
const PHOTO = join(PROJECT, 'docs/images/vault-overview.png');
const WAIT_MS = 90_000;
const PASSCODE = '83120465';
const folder = mkdtempSync(join(tmpdir(), 'holdfast-notes-'));
const errors: string[] = [];
let app: ChildProcess;
let browser: Browser;
let port: string;
let url: string;
let onQuestion: ((question: string) => void) | undefined;
/** The browser and the key of a person who began without a fleet. */
let early: { readonly page: Page; readonly key: string };

async function startApp(...options: string[]): Promise<void> {
  app = spawn(COMMAND, ['--port', port, '--dir', folder, ...options], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  for await (const line of createInterface(app.stdout!)) if (line === `The notes app is at ${url}/`) break;
  app.stdout?.resume();
  expect((await fetch(url)).status).toBe(200);
}

async function pressCtrlC(): Promise<void> {
  app.kill('SIGINT');
  expect(await once(app, 'close')).toEqual([0, null]);
}

beforeAll(async () => {
  port = String((await freePorts(1))[0]);
  url = `http://localhost:${port}`;
  await startApp();
  browser = await launchBrowsers();
}, INSTALL_MS);

afterEach(() => expect(errors.splice(0)).toEqual([]));

afterAll(async () => {
  await browser?.close();
  if (app) await end(app);
  await holdfast('dev', 'down', '--dir', join(folder, 'fleet'));
  rmSync(folder, { recursive: true, force: true });
});

/** Signs in on a new device, and opens the page of the backups. */
async function newDevice(user: string, hash = ''): Promise<Page> {
  const context = await browser.newContext({ permissions: ['clipboard-read', 'clipboard-write'] });
  const page = await context.newPage();
  page.setDefaultTimeout(WAIT_MS);
  page.on('pageerror', ({ message }) => errors.push(message));
  page.on('dialog', (dialog) => {
    if (onQuestion === undefined) return dialog.accept(user);
    onQuestion(dialog.message());
    return dialog.dismiss();
  });
  await page.goto(`${url}/${hash}`);
  await signIn(page, user);
  return page;
}

async function signIn(page: Page, user: string): Promise<void> {
  await enter(page, 'User name', user);
  await click(page, 'Backups');
}

async function reload(page: Page): Promise<void> {
  await page.reload();
  await click(page, 'Backups');
}

async function addNote(page: Page, text: string, photo?: string): Promise<void> {
  await click(page, 'Notes');
  await page.getByLabel('New note').fill(text);
  if (photo) await page.getByLabel('Photo', { exact: true }).setInputFiles(photo);
  await click(page, 'Add');
  await page.locator('article', { hasText: text }).waitFor();
}

async function expectNotes(page: Page, texts: readonly string[]): Promise<void> {
  await click(page, 'Notes');
  await expect.poll(() => page.locator('article p').allTextContents(), { timeout: WAIT_MS }).toEqual(texts);
}

/** Waits until the page shows the photo, with the bytes of its file. */
async function expectPhoto(page: Page): Promise<void> {
  await page.waitForFunction('document.querySelector("article img")?.naturalWidth > 0');
  const shown =
    'fetch(document.querySelector("article img").src).then((one) => one.bytes()).then((all) => all.toBase64())';
  expect(await page.evaluate(shown)).toBe(readFileSync(PHOTO, 'base64'));
}

async function backUpNow(page: Page): Promise<void> {
  await click(page, 'Backups');
  await click(page, 'Back up now');
  await page.locator('[role=status].done').waitFor();
}

/** Types the key that the form shows, and returns it. */
async function typeKeyBack(page: Page): Promise<string> {
  const key = String(await page.locator('section > code').textContent());
  await enter(page, 'Type the key from your copy', key.replace('\n', ' '));
  return key.replace('\n', ' ');
}

async function unlock(page: Page, label: string, text: string): Promise<void> {
  await click(page, 'Unlock');
  await enter(page, label, text);
  await sees(page, 'Backups are on');
}

async function choosePasscode(page: Page): Promise<void> {
  await click(page, 'Turn on');
  await click(page, 'Choose a passcode');
}

const click = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).first().click();

/** Says no to the question that the step causes, and returns it. */
async function declined(step: () => Promise<void>): Promise<string> {
  const asked = new Promise<string>((resolve) => (onQuestion = resolve));
  await step();
  return asked.finally(() => (onQuestion = undefined));
}

async function enter(page: Page, label: string, text: string): Promise<void> {
  const field = page.getByLabel(label, { exact: true });
  await field.fill(text);
  await field.press('Enter');
}

/**
 * Waits until the page shows the text.
 * @param picture also checks the page's accessibility and width
 */
async function sees(page: Page, text: string | RegExp, picture?: string): Promise<void> {
  await page.getByText(text).first().waitFor();
  await page.locator('fieldset[disabled]').waitFor({ state: 'detached' });
  if (picture === undefined) return;
  expect.soft((await faultsOf(page)).join('\n'), picture).toBe('');
  for (const width of PICTURES ? [390, 900] : []) {
    await page.setViewportSize({ width, height: 700 });
    await page.screenshot({ path: `${PICTURES}/${picture}-${width}.png`, fullPage: true });
  }
}

test('the example compiles with the declarations of the package, and its backend has under 100 lines', () => {
  expect(spawnSync(join(BIN, 'tsc'), ['-p', APP], { encoding: 'utf8' }).stdout).toBe('');
  const backend = globSync(join(APP, 'backend/*')).map((file) => readFileSync(file, 'utf8'));
  expect(backend.join('').split('\n').length).toBeLessThan(100);
});

test('the command names a wrong option, and a port that is in use', () => {
  const errorOf = (...options: string[]) => spawnSync(COMMAND, options, { encoding: 'utf8' }).stderr;
  expect(errorOf('--feet')).toContain('unknown option --feet');
  expect(errorOf('--port')).toContain('--port needs a number');
  expect(errorOf('--port', port)).toContain(`port ${port} is in use`);
});

test("the backend signs nothing without a user, and its bucket takes only a history's names", async () => {
  expect((await fetch(`${url}/history`, { method: 'POST' })).status).toBe(401);
  for (const path of ['?prefix=../fleet/', '/dana/..%2F..%2Fx/y', '/dana'])
    expect((await fetch(`${url}/bucket${path}`, { method: 'PUT' })).status).toBe(400);
});

describe('without a fleet', { timeout: 900_000 }, () => {
  test('notes and photos are backed up, and come back on a second device and after a sign-out', async () => {
    const laptop = await newDevice('ada');
    await sees(laptop, 'Backups are off', 'printed-off');
    await addNote(laptop, 'The first design\n<b>Größe</b> 🙂', PHOTO);
    await click(laptop, 'Backups');
    await click(laptop, 'Turn on');
    await sees(laptop, 'Write this key down', 'printed-setup');
    const key = await typeKeyBack(laptop);
    await sees(laptop, /^Backed up \w/, 'printed-on');
    await addNote(laptop, 'Buy milk');
    await sees(laptop, 'Buy milk', 'notes');
    // The sign-out must save the last note by itself.
    await click(laptop, 'Backups');
    expect(await declined(() => click(laptop, 'Sign out'))).toContain('This deletes your notes');
    await click(laptop, 'Sign out');
    await sees(laptop, 'This trial has no passwords', 'sign-in');
    const left = `Promise.all([indexedDB.databases(), navigator.storage.getDirectory().then((root) => Array.fromAsync(root.keys()))])`;
    expect(JSON.stringify(await laptop.evaluate(left))).not.toContain('notes-ada');

    const notes = ['Buy milk', 'The first design\n<b>Größe</b> 🙂'];
    const phone = await newDevice('ada');
    await unlock(phone, 'Printed key', key);
    await phone.locator('.alert', { hasText: 'Restore' }).waitFor();
    await sees(phone, 'Backups are on', 'other-backup');
    await phone
      .locator('.alert')
      .getByRole('button', { name: /Restore/ })
      .click();
    await sees(phone, /^Restored /, 'restored');
    await expectNotes(phone, notes);
    await expectPhoto(phone);

    await signIn(laptop, 'ada');
    await unlock(laptop, 'Printed key', key);
    await click(laptop, 'Restore a backup');
    await expectNotes(laptop, notes);
    await expectPhoto(laptop);
    early = { page: phone, key };
  });

  test('a vanished photo raises an alert that brings it back, and a deleted note raises none', async () => {
    const page = await newDevice('bo');
    await click(page, 'Turn on');
    await typeKeyBack(page);
    await sees(page, 'Backups are on');
    await addNote(page, 'A photo', PHOTO);
    await backUpNow(page);
    await page.evaluate(`(async () => {
      const folder = await (await navigator.storage.getDirectory()).getDirectoryHandle('notes-bo');
      for (const name of await Array.fromAsync(folder.keys())) if (name.length === 36) await folder.removeEntry(name);
    })()`);
    await page.reload();
    await page.locator('.alert').waitFor();
    await sees(page, 'Notes of bo', 'vanished-photo');
    await click(page, 'Bring it back');
    await expectPhoto(page);
    await click(page, 'Delete');
    await expectNotes(page, []);
    await backUpNow(page);
    expect(await page.locator('.alert').allTextContents()).toEqual([]);
  });

  test('a person chooses among two backups, replaces the key, and turns backups off', async () => {
    const first = await newDevice('cy');
    await click(first, 'Turn on');
    const key = await typeKeyBack(first);
    await sees(first, 'Backups are on');
    await addNote(first, 'On the first');
    await backUpNow(first);
    const second = await newDevice('cy');
    await unlock(second, 'Printed key', key);
    await addNote(second, 'On the second');
    await backUpNow(second);
    const third = await newDevice('cy');
    await unlock(third, 'Printed key', key);
    await click(third, 'Restore a backup');
    await sees(third, 'Which backup do you want?', 'choices');
    await third.getByRole('listitem').filter({ hasText: 'changed' }).nth(1).getByRole('button').click();
    await expectNotes(third, ['On the first']);

    await click(first, 'I lost a device');
    await typeKeyBack(first);
    await sees(first, 'Your key is replaced');
    await reload(second);
    await sees(second, 'Your key was replaced on another device');
    expect(await declined(() => click(first, 'Turn off'))).toMatch(/^Turn off backups.*all your devices/s);
    await click(first, 'Turn off');
    await sees(first, 'Backups are off');
    await expectNotes(first, ['On the first']);
  });
});

describe('with --fleet', { timeout: 900_000 }, () => {
  beforeAll(async () => {
    await early?.page.goto('about:blank');
    for (const context of browser.contexts()) if (context !== early?.page.context()) await context.close();
    await pressCtrlC();
    await startApp('--fleet');
  }, INSTALL_MS);

  test('a person who began without it adds a passcode, which restores their notes', async () => {
    const { page } = early;
    await page.goto(url);
    await click(page, 'Choose a new passcode');
    await enter(page, 'New passcode', PASSCODE);
    await page.locator('[role=status].done').waitFor();
    const tablet = await newDevice('ada');
    await unlock(tablet, 'Passcode', PASSCODE);
    await click(tablet, 'Restore that backup');
    await click(tablet, 'Notes');
    await expectPhoto(tablet);
  });

  test('the setup shows one recovery code, which works, and the settings show the safety number', async () => {
    const page = await newDevice('fay');
    await click(page, 'Turn on');
    await sees(page, 'How do you want to unlock', 'choose-method');
    expect(await page.locator('code').count()).toBe(0);
    await click(page, 'Choose a passcode');
    await sees(page, 'First write this recovery code down', 'passcode-setup');
    expect(await page.locator('section button').allTextContents()).toEqual(['Show', 'Save', 'Cancel']);
    const code = String(await page.locator('code').textContent());
    await enter(page, 'New passcode', PASSCODE);
    await sees(page, /(\d{5} ){11}\d{5}/, 'on');
    const number = String(await page.locator('figure code').textContent());
    const inFleet = (name: string) => join(folder, 'fleet', name);
    const [node] = JSON.parse(readFileSync(inFleet('profile.json'), 'utf8')).urls;
    const { out, err } = await holdfast(
      'verify',
      node,
      '--root',
      inFleet('root.json'),
      '--ca',
      inFleet('ca.pem'),
      '--allow-simulated',
    );
    expect((out + err).replace(/\s+/g, ' ')).toContain(number);
    expect(await page.locator('.destructive').allTextContents()).toEqual([
      'Remove',
      'I lost a device',
      'Turn off',
      'Sign out',
    ]);
    expect(await declined(() => click(page, 'Turn off'))).toMatch(
      /^Turn off backups.*all your devices.*key will be deleted/s,
    );
    await unlock(await newDevice('fay'), 'Recovery code', code);
  });

  test('a person turns backups on, cancels a reset, unlocks a second device, and replaces the key', async () => {
    const phone = await newDevice('dana', '#settings');
    await sees(phone, 'Backups are off', 'off');
    expect(await phone.getByRole('status').textContent()).toBe('');
    await choosePasscode(phone);
    await click(phone, 'Show');
    expect(await phone.getByLabel('New passcode').getAttribute('type')).toBe('text');
    await enter(phone, 'New passcode', '111111');
    await sees(phone, 'too easy to guess');
    await enter(phone, 'New passcode', PASSCODE);
    await sees(phone, 'Backups are on');
    expect(await declined(() => click(phone, 'Remove'))).toContain('Remove this way');
    await click(phone, 'Choose a new passcode');
    await sees(phone, 'New passcode', 'change-passcode');
    expect(await phone.getByRole('status').textContent()).toBe('');
    await click(phone, 'Cancel');
    expect(await phone.locator('form:visible').count()).toBe(0);
    expect(await phone.getByRole('listitem').allTextContents()).toEqual(['Passcode', 'Recovery codeRemove']);
    await click(phone, 'Add a recovery method');
    await click(phone, 'Create a recovery code');
    await sees(phone, 'Write this recovery code down', 'recovery-code');
    await click(phone, 'I have saved it');
    await sees(phone, 'Your recovery code is saved');

    const laptop = await newDevice('dana');
    await sees(laptop, 'Unlock your backups');
    await click(laptop, 'Unlock');
    await enter(laptop, 'Passcode', '00000001');
    await sees(laptop, 'Wrong passcode. 9 guesses are left', 'needs-unlock');
    await click(laptop, 'Cancel');
    await click(laptop, 'Check again');
    await sees(laptop, 'Unlock your backups');
    expect(await laptop.getByRole('status').textContent()).toBe('');
    expect(await declined(() => click(laptop, 'Request a reset'))).toContain('Request a reset?');
    await click(laptop, 'Request a reset');
    await sees(laptop, /Reset requested\. You can finish it on \d+ \w+/, 'reset-pending');
    await reload(phone);
    await sees(phone, /A reset or a deletion of your account was requested on \d+ \w+/, 'alerts');
    expect(await phone.locator('.alert').allTextContents()).toEqual([
      expect.stringContaining('A reset'),
      expect.stringContaining('1 wrong passcode'),
    ]);
    await click(phone, 'Cancel the request');
    await sees(phone, '1 pending request was cancelled');

    await click(phone, 'Show my key');
    await sees(phone, 'Anybody with this key', 'printed-key');
    const printed = String(await phone.locator('.qr + code').textContent()).replace('\n', ' ');
    await unlock(laptop, 'Printed key', printed);
    expect(await laptop.getByLabel('Link to your reset').count()).toBe(0);
    await click(laptop, 'Show my key');
    await sees(laptop, 'Anybody with this key');

    await click(phone, 'I lost a device');
    await sees(phone, 'Lock a lost device out', 'lost-device');
    expect(await declined(() => enter(phone, 'New passcode', '55190273'))).toContain('Replace your key?');
    await enter(phone, 'New passcode', '55190273');
    await sees(phone, 'Your key is replaced');
    await click(laptop, 'Check again');
    await sees(laptop, 'Your key was replaced on another device', 'key-replaced');
    for (const page of [phone, laptop]) expect(await page.locator('.qr').count()).toBe(0);
    await click(laptop, 'Unlock');
    await enter(laptop, 'Printed key', printed);
    await sees(laptop, 'This is not the current key');
    await enter(laptop, 'Passcode', '55190273');
    await sees(laptop, 'Backups are on');

    await laptop.route(/\/v1\//, (route) => route.abort());
    await reload(laptop);
    await sees(laptop, 'Last checked', 'offline');
    expect(await laptop.getByRole('heading', { level: 1 }).textContent()).toBe('Backups are on');
    await click(phone, 'Sign out');
    await sees(phone, 'User name');
  });

  test('a person with a locked passcode resets the account to a passkey, and turns backups off', async () => {
    const first = await newDevice('erik');
    await choosePasscode(first);
    await enter(first, 'New passcode', PASSCODE);
    await sees(first, 'Backups are on');
    const page = await newDevice('erik');
    await SecurityKey.plugIn(page);
    await click(page, 'Unlock');
    for (let left = 9; left > 0; left -= 1) {
      await enter(page, 'Passcode', `0000000${left}`);
      await sees(page, `Guesses left: ${left}.`);
    }
    await enter(page, 'Passcode', '00000000');
    await click(page, 'Cancel');
    await sees(page, 'Your backups are locked', 'locked');
    const forgetful = await newDevice('erik');
    await click(forgetful, 'Request a reset');
    await click(forgetful, 'Copy');
    await sees(forgetful, 'Copied.');
    await page.goto(await forgetful.evaluate<string>('navigator.clipboard.readText()'));
    await sees(page, 'Link to your reset');
    await sees(page, 'Finish it to get a new key', 'reset-ready');
    expect(page.url()).toBe(`${url}/`);
    await click(page, 'Finish the reset');
    await expect
      .poll(
        async () => {
          // The nodes' waiting periods end a moment apart, so the first try can be too early.
          await click(page, 'Create a passkey');
          await sees(page, /Backups are on|Try again on/);
          return page.getByRole('heading', { level: 1 }).textContent();
        },
        { timeout: 240_000 },
      )
      .toBe('Backups are on');
    await click(page, 'Sign out');
    await signIn(page, 'erik');
    await click(page, 'Unlock');
    await sees(page, 'Use a passkey', 'passkey-only');
    expect(await page.getByLabel('Passcode').count()).toBe(0);
    await click(page, 'Use a passkey');
    await click(page, 'Turn off');
    await sees(page, 'Backups are off');

    await page.route(/\/v1\//, (route) => route.abort());
    await reload(page);
    await sees(page, 'Backups are unavailable', 'unavailable');

    await page.unrouteAll();
    await page.route(/\/login\?/, (route) => route.fulfill({ status: 502, body: 'Bad Gateway' }));
    await reload(page);
    await sees(page, 'Backups are unavailable');
    expect(await page.getByText('Sign in').count()).toBe(0);
  });

  test('Ctrl-C stops the backend and the fleet', async () => {
    await pressCtrlC();
    await expect(fetch(url)).rejects.toThrow();
    const { members } = await fleetStatus(requireLayout(join(folder, 'fleet')));
    expect(members.filter(({ pid }) => pid !== undefined)).toEqual([]);
  });
});
