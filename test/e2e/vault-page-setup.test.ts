/** The first visit to the web client, with a wrong clock, a reload, lost answers and odd names. */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, expect, it, onTestFinished } from 'vitest';
import { readRecoveryCode } from '#protocol/client';
import { PASSCODE, RECOVERY_CODE } from '#protocol/registration';
import { buildVaultPage } from '../../scripts/pages/vault.ts';
import {
  chooseMethods,
  choosePasscode,
  protect,
  signIn,
  writeDown,
} from '../../scripts/pages/vault-steps.ts';
import { texts } from '../../src/backup/web/texts.ts';
import { Device } from '../cli/person.ts';
import { Devices, heading, interruptActivation, press, storedBy, type } from './devices.ts';
import { TestFleet } from './fleet.ts';
import { guessWrongly } from './guess.ts';
import { countPrompts, SecurityKey } from './security-key.ts';
import { faultsOf } from './web/axe.ts';

const PROJECT = join(import.meta.dirname, '../..');
const BUSY_MS = 300_000;
const PIN = '830947';

let fleet: TestFleet;
let url: string;
let devices: Devices;

beforeAll(async () => {
  buildVaultPage(PROJECT, join(PROJECT, 'share/vault'));
  fleet = await TestFleet.up(3, undefined, 'over-the-air');
  url = `http://localhost:${(fleet.config('accounts')['vaultPage'] as { port: number }).port}`;
  devices = await Devices.start();
}, BUSY_MS);
afterEach(() => devices?.lose());
afterAll(async () => {
  await devices?.stop();
  await fleet?.down();
}, BUSY_MS);

const opens = async (user: string, code: string) =>
  (await (await fleet.device(user)).recover(RECOVERY_CODE, readRecoveryCode(code))).kind === 'opened';

it(
  'setup works if the clock is ten minutes fast, and adds a passkey with two prompts',
  async () => {
    const page = await devices.new();
    await page.clock.setSystemTime(Date.now() + 600_000);
    await SecurityKey.plugIn(page);
    await signIn(page, url, 'alice');
    await choosePasscode(page, PIN);
    await writeDown(page);
    const prompts = await countPrompts(page);
    await press(page, texts.passkey.add);
    await heading(page, texts.protect.done.title);
    expect(await prompts()).toBe(2);
    await press(page, texts.home);
    await page.getByText('With your passcode, recovery code, or passkey').waitFor();
  },
  BUSY_MS,
);

it(
  'setup stores the passcode only together with its recovery code, even after lost replies, and an old code works until the new one is confirmed',
  async () => {
    const page = await devices.new();
    await signIn(page, url, 'bob');
    await choosePasscode(page, PIN);
    await page.getByText(texts.protect.code.notYet).waitFor();
    expect(await (await fleet.device('bob')).holds(PASSCODE)).toBe('nothing');
    // The nodes answer nothing more as soon as the passcode is active.
    let activated = false;
    await page.route('**/v1/*', (route) => {
      if (activated) return route.abort();
      activated = route.request().method() === 'POST' && route.request().url().endsWith('/v1/activate');
      return route.continue();
    });
    const first = await writeDown(page);
    await page.getByText(texts.failed.unfinished).waitFor();
    await page.unroute('**/v1/*');
    await press(page, texts.next);
    await heading(page, texts.change.passkey.title);

    await page.goto(`${url}/#change/code`);
    await type(page, PIN);
    await page.getByText(texts.protect.code.replaces).waitFor();
    expect(await opens('bob', first)).toBe(true);
    const second = await writeDown(page);
    await heading(page, texts.saved);
    expect(await opens('bob', second)).toBe(true);
  },
  BUSY_MS,
);

it(
  'setup loses nothing if the page is reloaded while the key is deposited, and says that the code may not work',
  async () => {
    const page = await devices.new();
    page.on('dialog', (dialog) => void dialog.accept());
    await signIn(page, url, 'dora');
    await interruptActivation(page, () => chooseMethods(page, PIN));
    await page.goto('about:blank');
    await page.unroute('**/v1/activate');
    await page.goto(url);
    await page.getByText('Saving your new recovery code was interrupted').waitFor();
    await press(page, texts.overview.makeCode);
    await type(page, PIN);
    const code = await writeDown(page);
    await heading(page, texts.saved);
    expect(await opens('dora', code)).toBe(true);
  },
  BUSY_MS,
);

it(
  'setup keeps no recovery code that was skipped, and a backup keeps empty folders',
  async () => {
    const page = await devices.new();
    await signIn(page, url, 'carol');
    await choosePasscode(page, PIN);
    await press(page, texts.later);
    await press(page, texts.protect.code.skipAnyway);
    await heading(page, texts.change.passkey.title);
    await press(page, texts.later);
    await press(page, texts.home);
    await page.getByText(texts.overview.noCode).waitFor();

    // A picker cannot be driven. This one gives a folder once, and then the page saves a download.
    await page.evaluate(async () => {
      const folder = await (await navigator.storage.getDirectory()).getDirectoryHandle('notes', {
        create: true,
      });
      await folder.getDirectoryHandle('empty', { create: true });
      await folder.getFileHandle('note.txt', { create: true });
      window.showDirectoryPicker = async () => {
        window.showDirectoryPicker = undefined;
        return folder;
      };
    });
    await press(page, texts.overview.backUp);
    await page.getByText(texts.backUp.folder).click();
    const [file] = await Promise.all([page.waitForEvent('download'), press(page, texts.backUp.start)]);
    const root = mkdtempSync(join(tmpdir(), 'holdfast-setup-'));
    onTestFinished(() => rmSync(root, { recursive: true }));
    await file.saveAs(join(root, 'backup.tar'));
    const terminal = new Device(join(root, 'home'));
    await terminal.json(['setup', '--profile', join(fleet.folder, 'profile.json'), '--user', 'carol']);
    await terminal.json(['restore', join(root, 'backup.tar'), '--to', join(root, 'back')], { passcode: PIN });
    expect(readdirSync(join(root, 'back/notes')).sort()).toEqual(['empty', 'note.txt']);
  },
  BUSY_MS,
);

it(
  'recovery contacts that were named in the page work in the CLI and the reverse, unless the owner cancels',
  async () => {
    const words = texts.contacts;
    const root = mkdtempSync(join(tmpdir(), 'holdfast-contacts-'));
    onTestFinished(() => rmSync(root, { recursive: true }));
    const terminal = new Device(root);
    await terminal.json(['setup', '--profile', join(fleet.folder, 'profile.json'), '--user', 'erin']);
    await terminal.json(['passcode', 'set'], { passcode: PIN });
    const add = ['contact', 'add', 'Bob', '--wait', '3600'];
    const { link } = await terminal.json<{ link: string }>(add, { passcode: PIN });

    const page = await devices.new();
    await page.goto(`${url}/${new URL(link).hash.slice(0, -1)}`);
    await heading(page, words.damaged);
    await page.goto('about:blank');
    await page.goto(`${url}/${new URL(link).hash}`);
    await heading(page, words.keep);
    await page.getByText(/Helps erin .* at http.* Made on \d+ \w+ 2/).waitFor();
    const faults = await faultsOf(page);
    await page.goto('about:blank');
    await signIn(page, url, 'erin');
    expect(await page.locator('.pair button').first().textContent()).toBe(texts.overview.restore);
    await page.goto(`${url}/#change/contacts`);
    await type(page, PIN);
    await page.getByLabel(words.name).fill('Bob');
    await press(page, words.add);
    await heading(page, words.replace('Bob'));
    await press(page, texts.account.replace);
    await page.getByText(words.notYet).waitFor();
    await page.getByRole('link', { name: texts.home }).click();
    await page.getByText(words.unsaved('Bob')).waitFor();
    await page.goto(`${url}/#change/contacts`);
    await type(page, PIN);
    await page.getByLabel(words.name).fill('Eve');
    await page.getByLabel(words.together(2)).check();
    faults.push(...(await faultsOf(page)));
    await press(page, words.add);
    const code = String(await page.locator('.contact-code').textContent());
    faults.push(...(await faultsOf(page)));
    await press(page, words.given);
    await page.getByText(words.rule(2, 2, 3600)).waitFor();
    await press(page, `Bob: ${texts.account.removeOne}`);
    await page.getByText('To get back in, you will need the code of your contact.').waitFor();
    await press(page, texts.cancel);

    const recover = async (codes: string) =>
      (await terminal.run(['contact', 'recover'], { codes, 'new-passcode': '551902' })).err;
    expect((await recover(link)).match(/You need the codes of 2 contacts, and have 1\./g)).toHaveLength(1);
    expect(await recover(`${link}, ${code}`)).toContain('cooling-off');
    const { out } = await terminal.run(['status']);
    expect(out).toMatch(/You asked your contacts for help. You can continue on .*holdfast contact recover/);
    // Only the page's change of the contacts is urgent here, and not this device's own request.
    expect(out.match(/URGENT: .*/g)).toEqual([
      expect.stringContaining('Another device changed your recovery contacts'),
    ]);
    const other = new Device(join(root, 'other'));
    await other.json(['setup', '--profile', join(fleet.folder, 'profile.json'), '--user', 'erin']);
    expect((await other.run(['status'])).out).toContain('URGENT: A recovery with the help of your contacts');
    await page.goto(`${url}/#overview`);
    await page.getByText('A recovery with the help of your contacts was requested on').waitFor();
    await press(page, texts.change.object.action);
    await heading(page, texts.change.object.title);
    await press(page, texts.change.object.action);
    await heading(page, texts.cancelled);
    expect(await recover(`${link},${code}`)).toContain('cancelled');
    await page.goto(`${url}/#ask-contacts`);
    await type(page, `${code.startsWith('0') ? '1' : '0'}${code.slice(1)}`);
    await page.getByText('This contact’s code is mistyped, probably in group 1').waitFor();
    await type(page, link);
    await page.getByText('You need the codes of 2 contacts, and have 1.').waitFor();
    await type(page, code);
    await page.getByText(/^Asked/).waitFor();
    await page.goto(`${url}/#overview`);
    await page.getByText(/^You asked your contacts for help. You can continue on/).waitFor();
    expect(await page.getByText('A recovery with the help of your contacts was requested on').count()).toBe(
      0,
    );
    await terminal.json(['contact', 'add', 'Max', '--wait', '1'], { passcode: PIN });
    await expect
      .poll(() => recover(`${link},${code}`), { timeout: BUSY_MS, interval: 1000 })
      .toBe('depositing the backup key under the new passcode\n');

    const left = await terminal.json(['contact', 'remove', 'Eve', '--needed', '1', '--yes'], {
      passcode: '551902',
    });
    expect(left).toEqual({ names: ['Bob', 'Max'], needed: 1, waitSeconds: 1 });
    await page.goto(`${url}/#change/passcode`);
    await press(page, words.ask);
    await heading(page, words.ask);
    await type(page, code);
    await page.getByText(words.useless).waitFor();
    await type(page, link);
    // On a slow machine the waiting time is over before the first call is.
    const asked = page.getByText(/^Asked/);
    await asked.or(page.getByRole('heading', { name: texts.protect.passcode.title })).waitFor();
    if (await asked.isVisible()) await setTimeout(2000).then(() => press(page, texts.next));
    await choosePasscode(page, PIN);
    await heading(page, texts.overview.title);
    await page.goto(`${url}/#change/contacts`);
    await type(page, PIN);
    await press(page, `Max: ${texts.account.removeOne}`);
    await press(page, texts.account.removeOne);
    await page.getByText(words.rule(1, 1, 1)).waitFor();
    expect(await terminal.json(['contact', 'list'], { passcode: PIN })).toMatchObject({ names: ['Bob'] });
    expect(faults).toEqual([]);
  },
  BUSY_MS,
);

it(
  'a vault with only a recovery code never asks for a passcode or counts its guesses',
  async () => {
    const page = await devices.new();
    await signIn(page, url, 'fred');
    await press(page, texts.protect.noPasscode.title);
    expect(await faultsOf(page)).toEqual([]);
    await press(page, texts.protect.noPasscode.code);
    const code = await writeDown(page);
    await heading(page, texts.protect.done.title);
    await guessWrongly(await fleet.device('fred'), 10);

    const next = await devices.new();
    await signIn(next, url, 'fred');
    await heading(next, texts.overview.title);
    await next.getByText('With your recovery code', { exact: true }).waitFor();
    expect(await next.locator('.notice').count()).toBe(0);
    await next.goto(`${url}/#security`);
    await next.getByText(texts.keys.checked).waitFor();
    expect(await next.locator('main').innerText()).not.toMatch(/simulated|token|HSM/);
    expect(await faultsOf(next)).toEqual([]);
    await next.goto(`${url}/#change/passcode`);
    await next.getByLabel(texts.open.label.recoveryCode).waitFor();
    expect(await next.locator('main').textContent()).not.toMatch(/guess|locked|Use passcode/);
    await type(next, code);
    await choosePasscode(next, PIN);
    await press(next, texts.done);
    await next.getByText(texts.open.left(10)).waitFor();
  },
  BUSY_MS,
);

it(
  'a vault with only a passkey cannot remove it, only a button that says so deletes its key, and setup stores nothing if the prompt is dismissed',
  async () => {
    const page = await devices.new();
    await signIn(page, url, 'gail');
    const dismissed = await SecurityKey.plugIn(page);
    await dismissed.cancel();
    await press(page, texts.protect.noPasscode.title);
    await press(page, texts.protect.noPasscode.passkey);
    await press(page, texts.passkey.add);
    await page.getByText(texts.passkey.unused).waitFor();
    expect(await (await fleet.device('gail')).holds(PASSCODE)).toBe('nothing');
    await dismissed.unplug();
    await SecurityKey.plugIn(page);
    await press(page, texts.passkey.add);
    await press(page, texts.home);
    await page.getByText('With your passkey', { exact: true }).waitFor();
    await page.goto(`${url}/#account`);
    await press(page, `${texts.passkey.defaultName(1)}: ${texts.account.removeOne}`);
    await press(page, texts.passkey.useTo(texts.change.unkey.action));
    await page.getByRole('alert').filter({ hasText: 'No other recovery method' }).waitFor();

    await page.goto(`${url}/#change/delete`);
    await press(page, texts.open.use.key);
    expect(await page.getByRole('button', { name: /passkey/ }).allInnerTexts()).toEqual([
      'Delete my key with a passkey',
    ]);
    expect(await faultsOf(page)).toEqual([]);
    await press(page, 'Delete my key with a passkey');
    await heading(page, texts.deleted.title);
  },
  BUSY_MS,
);

it(
  'a setup without a passcode that is reloaded during its first write leaves no key that nobody can open',
  async () => {
    const page = await devices.new();
    page.on('dialog', (dialog) => void dialog.accept());
    await signIn(page, url, 'hugo');
    const begin = async () => {
      await press(page, texts.protect.noPasscode.title);
      await press(page, texts.protect.noPasscode.code);
      return writeDown(page);
    };
    await interruptActivation(page, begin);
    await page.goto('about:blank');
    await page.unroute('**/v1/activate');
    await page.goto(url);
    const code = await begin();
    await heading(page, texts.protect.done.title);
    expect(await opens('hugo', code)).toBe(true);
  },
  BUSY_MS,
);

it(
  'the printed key unlocks a new device without a guess, is stored nowhere, and is asked for again at each change',
  async () => {
    const page = await devices.new();
    await signIn(page, url, 'ines');
    await protect(page, PIN);
    await press(page, texts.home);
    await heading(page, texts.overview.title);
    await page.goto(`${url}/#change/print`);
    await type(page, '000001');
    await page.getByText('Wrong passcode.').waitFor();
    await page.goto(`${url}/#overview`);
    await page.getByText(texts.overview.canOpen).waitFor();
    await page.reload();
    await page.getByText(texts.overview.canOpen).waitFor();
    expect(await page.getByText('wrong passcode').count(), 'after my own typo').toBe(0);
    await page.goto(`${url}/#change/print`);
    await type(page, PIN);
    await page.getByRole('img', { name: texts.printedKey.qr }).waitFor();
    const printed = String(await page.locator('.key-digits').textContent());
    expect(await faultsOf(page)).toEqual([]);
    await guessWrongly(await fleet.device('ines'), 1);

    const next = await devices.new();
    await signIn(next, url, 'ines');
    await next.getByText(/1 wrong passcode was entered on another device, most recently on/).waitFor();
    await next.goto(`${url}/#change/passkey`);
    await press(next, texts.open.use.key);
    await type(next, '0'.repeat(64));
    await next.getByText(texts.open.otherKey).waitFor();
    await type(next, printed);
    await next.getByLabel(texts.passkey.name).waitFor();
    const key = Buffer.from(printed.replace(/\s/g, ''), 'hex');
    for (const device of [page, next]) {
      const stored = await storedBy(device);
      expect(stored).toContain('holdfast.notes');
      for (const form of ['hex', 'base64url'] as const) expect(stored).not.toContain(key.toString(form));
    }
    await next.goto(`${url}/#change/delete`);
    await next.getByText(texts.open.left(9)).waitFor();
  },
  BUSY_MS,
);

it(
  'the page says at once if the browser blocks site data',
  async () => {
    const page = await devices.new();
    await page.addInitScript('delete globalThis.indexedDB');
    await page.goto(url);
    await page.getByText(texts.failed.browser).waitFor();
  },
  BUSY_MS,
);
