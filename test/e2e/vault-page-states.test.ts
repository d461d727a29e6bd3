/** The web client tells the truth after a reset, a deletion and a rotation, in an outage, and in its history. */
import { createHash, randomBytes } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Encrypter } from 'age-encryption';
import type { Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { Secret } from '#protocol/base';
import { ownerOf } from '#protocol/client';
import { KDF_MIN, PASSCODE } from '#protocol/registration';
import { withLargeText } from '../../scripts/pages/large-text.ts';
import { buildVaultPage } from '../../scripts/pages/vault.ts';
import { chooseMethods, choosePasscode, signIn, writeDown } from '../../scripts/pages/vault-steps.ts';
import { texts } from '../../src/backup/web/texts.ts';
import { DEFAULT_POLICY } from '../../src/client/vault/low-level/options.ts';
import { normalisePasscode } from '../../src/client/vault/passcode/passcode.ts';
import { Devices, giveFolders, heading, ownDisk, press, type } from './devices.ts';
import { TestFleet } from './fleet.ts';
import { guessWrongly } from './guess.ts';
import { faultsOf } from './web/axe.ts';

const PROJECT = join(import.meta.dirname, '../..');
const [PIN, NEW_PIN] = ['830947', '592716'];
const DATE = /\d\d? [A-Z][a-z]+ at \d\d:\d\d/;
vi.setConfig({ testTimeout: 300_000, hookTimeout: 300_000 });

let fleet: TestFleet;
let url: string;
let devices: Devices;

beforeAll(async () => {
  buildVaultPage(PROJECT, join(PROJECT, 'share/vault'));
  fleet = await TestFleet.up(3);
  url = `http://localhost:${(fleet.config('accounts')['vaultPage'] as { port: number }).port}`;
  devices = await Devices.start();
});
afterEach(() => devices?.lose());
afterAll(async () => {
  await devices?.stop();
  await fleet?.down();
});

/** Gives the user a key under the passcode, whose reset waits only seconds. @returns the printed key */
async function protectedKey(user: string): Promise<string> {
  const key = randomBytes(32);
  const options = { kdf: KDF_MIN, policy: { ...DEFAULT_POLICY, coolingOffSeconds: 5 } };
  const device = await fleet.device(user);
  await device.deposit(PASSCODE, new Secret(new Uint8Array(key)), normalisePasscode(PIN), options);
  return key.toString('hex');
}

/** Signs in on a new device, whose browser can write into folders, as Chromium can. */
async function newDevice(user: string): Promise<Page> {
  const page = await devices.new();
  await giveFolders(page, true);
  await signIn(page, url, user);
  await page.getByRole('button', { name: texts.signOut }).waitFor();
  return page;
}

async function download(page: Page, action: string = texts.restore.download) {
  const [file] = await Promise.all([page.waitForEvent('download'), press(page, action)]);
  return { name: file.suggestedFilename(), mimeType: '', buffer: readFileSync(await file.path()) };
}
type Download = Awaited<ReturnType<typeof download>>;

/** Backs up from Home, and returns there. @param passcode needed in a browser that does not know the key yet */
async function backUp(page: Page, passcode?: string): Promise<Download> {
  await press(page, texts.overview.backUp);
  if (passcode) await type(page, passcode);
  await page.getByLabel(texts.backUp.files).setInputFiles(join(PROJECT, 'package.json'));
  const backup = await download(page, texts.backUp.download);
  await press(page, texts.download.found);
  await page.getByText(texts.overview.canOpen).waitFor();
  return backup;
}

async function chooseBackup(page: Page, backup: Download): Promise<void> {
  await heading(page, texts.restore.title);
  await page.getByLabel(texts.restore.choose).setInputFiles(backup);
}

const lastBackup = (page: Page) => page.locator('.item', { hasText: texts.overview.last });
const goodMarks = (within: Pick<Page, 'locator'>) => within.locator('[data-tone=good]').count();
const focusedTag = (page: Page) => page.evaluate(() => document.activeElement?.tagName);

async function history(page: Page): Promise<readonly string[]> {
  await page.goto(`${url}/#account`);
  await page.getByRole('listitem').first().waitFor();
  return page.getByRole('listitem').allInnerTexts();
}

it('whoever requested a reset learns that it was cancelled', async () => {
  await protectedKey('ann');
  const [requester, owner] = [await newDevice('ann'), await newDevice('ann')];
  await requester.goto(`${url}/#anew`);
  await press(requester, texts.anew.request);
  await requester.getByText(texts.anew.keepLink).waitFor();
  await owner.goto(`${url}/#change/object`);
  await type(owner, PIN, texts.change.object.action);
  await heading(owner, texts.cancelled);
  await requester.getByText(/Your reset was cancelled/).waitFor();
  expect((await history(owner)).join()).toMatch(/cancelled a reset.*asked to reset/s);
});

it('a browser without the key withdraws its reset, and after a later reset and a rotation no page promises the first backup', async () => {
  await protectedKey('amy');
  const page = await newDevice('amy');
  const first = await backUp(page, PIN);
  await press(page, texts.signOut);
  await heading(page, texts.welcome.title);
  await signIn(page, url, 'amy');
  await heading(page, texts.overview.title);
  await page.goto(`${url}/#anew`);
  await press(page, texts.anew.request);
  await page.getByText(texts.overview.resetRequested).waitFor();
  expect(await page.getByText(texts.overview.canOpen).count()).toBe(0);
  expect(await faultsOf(page)).toEqual([]);
  await press(page, texts.anew.withdraw);
  await page.getByText(texts.anew.withdrawn).waitFor();
  await sleep(5000);
  await page.reload();
  await page.getByText(texts.overview.canOpen).waitFor();
  expect(await page.locator('main').innerText()).not.toMatch(/reset is ready|was requested|This link/);

  await page.goto(`${url}/#anew`);
  await press(page, texts.anew.request);
  await page.getByText('Your reset is ready').waitFor();
  await press(page, texts.next);
  await press(page, texts.anew.finish);
  await choosePasscode(page, NEW_PIN);
  await press(page, texts.protect.code.written);
  await page.getByRole('button', { name: texts.anew.deleteOld }).waitFor();
  expect(await faultsOf(page)).toEqual([]);
  await press(page, texts.protect.check.again);
  const code = await writeDown(page);
  await heading(page, texts.anew.done);
  await page.goto(`${url}/#lost-device`);
  await press(page, texts.lost.ready);
  await press(page, texts.open.use.recoveryCode);
  await type(page, code);
  await choosePasscode(page, NEW_PIN);
  await page.getByText(texts.lost.oldPasscode).waitFor();
  await chooseMethods(page, '406183');
  await heading(page, texts.lost.done);
  expect(await page.locator('main').innerText()).toContain('It opens none from before a reset.');
  await press(page, texts.home);
  await lastBackup(page).getByText('only the printed key of that time opens it').waitFor();
  await press(page, texts.overview.restore);
  await chooseBackup(page, first);
  await type(page, '406183');
  await page.getByText(texts.restore.otherKey.earlier).waitFor();
});

it('"Forgot passcode?" offers the recovery code first, the last guess is announced, and a lock keeps the advice about the password', async () => {
  const page = await newDevice('kim');
  await chooseMethods(page, PIN);
  await heading(page, texts.change.passkey.title);
  await page.goto(`${url}/#overview`);
  await backUp(page);
  expect(await goodMarks(page)).toBe(2);
  await guessWrongly(await fleet.device('kim'), 9);
  await page.goto(`${url}/#change/passcode`);
  await page.getByText(texts.open.lastGuess).waitFor();
  expect(await faultsOf(page)).toEqual([]);
  expect(await page.getByRole('button', { name: texts.open.none }).count()).toBe(0);
  await press(page, texts.open.forgot);
  await page.getByLabel(texts.open.label.recoveryCode).waitFor();
  await page.getByText(texts.open.instead(['recovery code'])).waitFor();
  await press(page, texts.open.none);
  await page.getByText(texts.anew.needless('recovery code')).waitFor();

  await guessWrongly(await fleet.device('kim'), 1);
  await page.goto(`${url}/#overview`);
  await page.getByText(texts.overview.whoGuessed).waitFor();
  await page.getByText('With your recovery code', { exact: true }).waitFor();
  expect(await goodMarks(page)).toBe(0);
  expect(await faultsOf(page)).toEqual([]);
});

it('a download counts only once the person has found it, and a folder of downloads restores the newest, named by local time', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-downloads-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  await protectedKey('lou');
  const page = await newDevice('lou');
  const timeZone = 'Pacific/Kiritimati';
  await (await page.context().newCDPSession(page)).send('Emulation.setTimezoneOverride', {
    timezoneId: timeZone,
  });
  const older = await backUp(page, PIN);
  await press(page, texts.overview.backUp);
  const names = Array.from({ length: 7 }, (_, i) => `letter-${i}.txt`);
  await page
    .getByLabel(texts.backUp.files)
    .setInputFiles(names.map((name) => ({ name, mimeType: '', buffer: Buffer.of(1) })));
  await page.getByText(texts.backUp.encrypted).waitFor();
  expect(await faultsOf(page)).toEqual([]);
  await press(page, texts.backUp.all(7));
  expect(await page.getByRole('listitem').allInnerTexts()).toEqual(names);
  await (await Promise.all([page.waitForEvent('download'), press(page, texts.backUp.download)]))[0].cancel();
  await heading(page, texts.download.title);
  expect([await goodMarks(page), await faultsOf(page)]).toEqual([0, []]);
  const newer = await download(page, texts.download.again);
  await page.getByRole('link', { name: texts.home }).click();
  await page.getByText(texts.overview.canOpen).waitFor();
  expect(await lastBackup(page).textContent()).toContain(texts.overview.unconfirmed);
  expect(await goodMarks(lastBackup(page))).toBe(0);

  const downloads = join(folder, 'Downloads');
  mkdirSync(downloads);
  for (const name of ['a.pdf', 'b.pdf']) writeFileSync(join(downloads, name), name);
  await press(page, texts.overview.restore);
  const choose = () => page.getByLabel(texts.restore.chooseFolder).setInputFiles(downloads);
  await choose();
  await page.getByText(texts.restore.noneInFolder('Downloads')).waitFor();
  for (const { name, buffer } of [older, newer]) writeFileSync(join(downloads, name), buffer);
  await choose();
  await type(page, PIN);
  await page.getByText('7 files').waitFor();
  rmSync(join(downloads, newer.name));
  await press(page, texts.restore.start);
  await page.getByText(texts.failed.unreadable(newer.name)).waitFor();
  writeFileSync(join(downloads, newer.name), newer.buffer);
  await press(page, texts.restore.other);
  await choose();
  const localName = () => {
    const time = new Date().toLocaleString('sv', { timeZone, dateStyle: 'short', timeStyle: 'short' });
    return `Restored ${time.replace(':', '.')}`;
  };
  await heading(page, texts.restore.ready);
  const before = localName();
  await press(page, texts.restore.start);
  await heading(page, texts.restore.done);
  expect([before, localName()]).toContain((await ownDisk(page)).find((name) => name.startsWith('Restored')));
});

it('an open setup page learns that another device has turned backups on, and a sign-out reaches every tab', async () => {
  const page = await newDevice('max');
  await choosePasscode(page, NEW_PIN);
  await heading(page, texts.protect.code.title);
  await protectedKey('max');
  await heading(page, texts.failed.superseded);

  // This tab warns before it is left, because it shows a recovery code.
  await page.goto(`${url}/#change/code`);
  await type(page, PIN);
  await heading(page, texts.protect.code.title);
  const [other, away] = [await page.context().newPage(), await page.context().newPage()];
  for (const tab of [other, away]) {
    await signIn(tab, url, 'max');
    await heading(tab, texts.overview.title);
  }
  await away.goto(`${url}/icon.svg`);
  page.on('dialog', (dialog) => void dialog.dismiss());
  await press(other, texts.signOut);
  await heading(page, texts.welcome.title);
  await away.goto(url);
  await heading(away, texts.welcome.title);
});

it('the history of an account with only a recovery code names no passcode, even after a deletion', async () => {
  const page = await newDevice('ned');
  const setUp = async () => {
    await press(page, texts.protect.noPasscode.title);
    await press(page, texts.protect.noPasscode.code);
    const code = await writeDown(page);
    await heading(page, texts.protect.done.title);
    return code;
  };
  const code = await setUp();
  await page.goto(`${url}/#change/delete`);
  await type(page, code, texts.change.delete.action);
  await press(page, texts.deleted.again);
  await setUp();
  const lines = (await history(page)).join();
  expect(lines).toContain('A recovery code was added');
  expect(lines).not.toContain('passcode');
  expect(await faultsOf(page)).toEqual([]);
});

it('after a reset, each page shows the new key, and the printed key opens the old backup', async () => {
  const printed = await protectedKey('ben');
  const page = await newDevice('ben');
  const old = await backUp(page, PIN);
  await page.goto(`${url}/#anew`);
  await press(page, texts.anew.request);
  await page.getByText('Your reset is ready').waitFor();
  await press(page, texts.next);
  await press(page, texts.anew.finish);
  const code = await chooseMethods(page, NEW_PIN);
  await heading(page, texts.anew.done);
  expect(await faultsOf(page)).toEqual([]);
  await press(page, texts.home);
  await heading(page, texts.overview.title);
  expect(await lastBackup(page).textContent()).toContain(texts.overview.ofLostKey);
  expect(await goodMarks(lastBackup(page))).toBe(0);
  await backUp(page);
  expect(await goodMarks(lastBackup(page))).toBe(1);
  expect((await history(page)).join()).toMatch(/The backup key was stored.*The account was reset/s);

  await page.goto(`${url}/#restore`);
  await chooseBackup(page, old);
  await press(page, texts.open.use.recoveryCode);
  await type(page, code);
  await page.getByText(texts.restore.otherKey.earlier).waitFor();
  const mistyped = `${printed.startsWith('0') ? '1' : '0'}${printed.slice(1)}`;
  await type(page, mistyped);
  await page.getByText(texts.restore.wrongKey.mistyped(1)).waitFor();
  const field = page.getByLabel(texts.open.label.key);
  expect(await field.inputValue()).toBe(mistyped.match(/.{4}/g)?.join(' '));
  expect(await focusedTag(page)).toBe('TEXTAREA');
  const showsFourLines = () =>
    field.evaluate((area) => {
      const lines = area.scrollHeight / Number.parseFloat(getComputedStyle(area).lineHeight);
      return Math.floor(lines) === 4 && area.scrollHeight <= area.clientHeight;
    });
  expect([await showsFourLines(), await withLargeText(page, showsFourLines)]).toEqual([true, true]);
  expect(await faultsOf(page)).toEqual([]);
  // A correction in the first group stays there.
  await field.evaluate((area: HTMLTextAreaElement) => area.setSelectionRange(1, 1));
  await page.keyboard.press('Backspace');
  await page.keyboard.type(printed.slice(0, 1));
  expect((await field.inputValue()).replaceAll(' ', '')).toBe(printed);
  await type(page, printed);
  await page.getByText(texts.restore.earlier).waitFor();
  expect((await download(page)).buffer.includes(readFileSync(join(PROJECT, 'package.json')))).toBe(true);

  await protectedKey('bea');
  const stranger = await newDevice('bea');
  await press(stranger, texts.overview.restore);
  await chooseBackup(stranger, old);
  await type(stranger, PIN);
  await stranger.getByText(texts.restore.otherKey.foreign).waitFor();
});

it('after a deletion, no device shows the old account, and the printed key still restores', async () => {
  const printed = await protectedKey('cai');
  const [page, other] = [await newDevice('cai'), await newDevice('cai')];
  const backup = await backUp(other, PIN);
  await page.goto(`${url}/#change/delete`);
  await page.getByText(/Only a printed key/).waitFor();
  await type(page, PIN, texts.change.delete.action);
  await heading(page, texts.deleted.title);
  await press(page, texts.deleted.again);
  await heading(page, texts.protect.passcode.title);

  await other.getByText('Backups were turned off on another device').waitFor();
  expect(await other.getByText(texts.overview.canOpen).count()).toBe(0);
  await press(other, texts.restore.withKey);
  await chooseBackup(other, backup);
  await other.getByLabel(texts.open.label.key).focus();
  // Line by line, with Enter after each. Only the last one submits.
  for (const line of printed.match(/.{16}/g) ?? []) await other.keyboard.type(`${line}\n`);
  await heading(other, texts.restore.ready);
});

it('after a rotation the page still shows the last backup, and the next backup uses the new key', async () => {
  await protectedKey('dee');
  const page = await newDevice('dee');
  await backUp(page, PIN);
  const [date = ''] = DATE.exec(String(await lastBackup(page).textContent())) ?? [];
  await press(page, texts.lost.title);
  await press(page, texts.lost.ready);
  await type(page, PIN);
  const code = await chooseMethods(page, NEW_PIN);
  await heading(page, texts.lost.done);
  await press(page, texts.home);
  await heading(page, texts.overview.title);
  expect(await lastBackup(page).textContent()).toMatch(
    new RegExp(`${date}.*${texts.overview.ofEarlierKey}`, 's'),
  );
  const backup = await backUp(page);
  const lines = (await history(page)).join();
  expect(lines).toContain('The backup key was replaced');
  expect(lines).not.toMatch(/[0-9a-f]{32}|new passcode was set/);
  await page.goto(`${url}/#restore`);
  await chooseBackup(page, backup);
  await press(page, texts.open.use.recoveryCode);
  await type(page, code);
  await page.getByText(texts.restore.vouched).waitFor();
});

it('a lost-device report that release 0.8 saved is shown at once, and stops backups until the key is replaced', async () => {
  await protectedKey('dot');
  const page = await newDevice('dot');
  await page.evaluate(() => localStorage.setItem('rotation-dot', 'true'));
  await page.reload();
  await page.getByText('Replacing your key is not finished').waitFor();
  await press(page, texts.overview.backUp);
  await type(page, PIN);
  await heading(page, texts.backUp.paused);
  await press(page, texts.lost.finish);
  await press(page, texts.lost.ready);
  await type(page, PIN);
  await chooseMethods(page, NEW_PIN);
  await heading(page, texts.lost.done);
  await press(page, texts.home);
  await backUp(page);
});

it('a key that release 0.8 saved during a rotation still finishes it, although the passcode is locked', async () => {
  await protectedKey('dan');
  const other = await newDevice('dan');
  await press(other, texts.lost.title);
  await press(other, texts.lost.ready);
  await type(other, PIN);
  await choosePasscode(other, NEW_PIN);
  await press(other, texts.later);
  await press(other, texts.protect.code.skipAnd(texts.lost.replace));
  await heading(other, texts.lost.done);
  await other.goto(`${url}/#change/print`);
  await type(other, NEW_PIN);
  const key = Buffer.from(
    String(await other.locator('.key-digits').first().textContent()).replace(/\s/g, ''),
    'hex',
  );
  await guessWrongly(await fleet.device('dan'), 10);

  const encrypter = new Encrypter();
  encrypter.setPassphrase(NEW_PIN);
  encrypter.setScryptWorkFactor(10);
  const encrypted = Buffer.from(await encrypter.encrypt(key)).toString('base64url');
  const saved = {
    newOwner: Buffer.from(ownerOf(new Secret(new Uint8Array(key))).publicKey).toString('base64url'),
    encrypted,
    checksum: createHash('sha256').update(encrypted).digest('base64url'),
    savedAtMs: Date.now(),
  };
  const page = await newDevice('dan');
  await page.evaluate((text) => localStorage.setItem('rotation-keys-dan', text), JSON.stringify([saved]));
  await press(page, texts.lost.title);
  await press(page, texts.lost.ready);
  await heading(page, texts.lost.saved.title);
  await type(page, NEW_PIN, texts.lost.finish);
  await heading(page, texts.lost.resumed);
  expect(await page.evaluate(() => localStorage.getItem('rotation-keys-dan'))).toBeNull();
  const opened = await (await fleet.device('dan')).recover(PASSCODE, normalisePasscode(NEW_PIN));
  expect(opened.kind).toBe('opened');
});

it("the history lists a stranger's wrong guesses in time order, and the passcode field keeps the focus after a wrong entry", async () => {
  await protectedKey('eli');
  const page = await newDevice('eli');
  await page.goto(`${url}/#change/code`);
  await type(page, '000001');
  await page.getByText('Wrong passcode.').waitFor();
  expect(await focusedTag(page)).toBe('INPUT');
  await page.keyboard.type(PIN);
  await page.keyboard.press('Enter');
  await heading(page, texts.protect.code.title);
  await guessWrongly(await fleet.device('eli'), 2);
  await writeDown(page);
  await heading(page, texts.saved);
  await page.goto(`${url}/#change/print`);
  await type(page, PIN);
  await heading(page, texts.printedKey.title);
  const lines = await history(page);
  expect(lines.slice(0, 3).join()).toMatch(/opened the vault.*code was added.*wrong passcode 2 times/s);
  for (const line of lines) expect(line).toMatch(DATE);
});

it('a sheet that is printed after a rotation has the date, and restores the first backup when the account is deleted', async () => {
  await protectedKey('hal');
  const page = await newDevice('hal');
  const first = await backUp(page, PIN);
  await press(page, texts.lost.title);
  await press(page, texts.lost.ready);
  await type(page, PIN);
  await chooseMethods(page, NEW_PIN);
  await page.getByText(texts.lost.oldSheet).waitFor();
  await press(page, texts.lost.print);
  await type(page, NEW_PIN);
  await page.getByText(texts.printedKey.date(Date.now())).waitFor();
  expect(await faultsOf(page)).toEqual([]);
  const [current = '', earlier = ''] = await page.locator('.key-digits').allInnerTexts();
  const [, name = ''] = (await page.locator('main').innerText()).match(/age1pq1\w+/g) ?? [];
  await page.goto(`${url}/#change/delete`);
  await type(page, NEW_PIN, texts.change.delete.action);
  await heading(page, texts.deleted.title);

  const next = await newDevice('hal');
  await next.goto(`${url}/#restore`);
  await chooseBackup(next, first);
  await type(next, current);
  await next.getByText(texts.restore.wrongKey.other(name)).waitFor();
  await type(next, earlier);
  await heading(next, texts.restore.ready);
  expect((await download(next)).buffer.includes(readFileSync(join(PROJECT, 'package.json')))).toBe(true);
});

/** Has the effect of waiting until the next reminder. The nodes would refuse a page whose clock is days ahead. */
async function makeReminderDue(page: Page): Promise<void> {
  await page.goto(`${url}/icon.svg`);
  await page.evaluate(async () => {
    const result = <T>(request: IDBRequest<T>) =>
      new Promise<T>((resolve) => request.addEventListener('success', () => resolve(request.result)));
    for (const { name = '' } of await indexedDB.databases()) {
      const database = await result(indexedDB.open(name));
      for (const storeName of database.objectStoreNames) {
        const store = database.transaction(storeName, 'readwrite').objectStore(storeName);
        for (const key of await result(store.getAllKeys())) {
          if (!String(key).includes('holdfast.notes.')) continue;
          const notes = JSON.parse(await result(store.get(key)));
          await result(
            store.put(JSON.stringify({ ...notes, reminder: { ...notes.reminder, dueMs: 0 } }), key),
          );
        }
      }
      database.close();
    }
  });
  await page.goto(`${url}/#overview`);
}

it('a reminder asks for the passcode once, and after a wrong answer the recovery code sets a new one', async () => {
  await protectedKey('ida');
  const page = await newDevice('ida');
  await page.goto(`${url}/#change/code`);
  await type(page, PIN);
  const code = await writeDown(page);
  await heading(page, texts.saved);
  await makeReminderDue(page);
  await press(page, texts.reminder.check);
  await heading(page, texts.reminder.title);
  expect(await faultsOf(page)).toEqual([]);
  await type(page, PIN);
  await heading(page, texts.reminder.right);

  await makeReminderDue(page);
  await press(page, texts.reminder.check);
  await type(page, NEW_PIN);
  await heading(page, texts.reminder.wrong);
  expect(await faultsOf(page)).toEqual([]);
  await press(page, texts.later);
  await heading(page, texts.overview.title);
  expect(await page.getByRole('button', { name: texts.reminder.check }).count()).toBe(0);
  await press(page, texts.overview.choose);
  await page.getByLabel(texts.open.label.recoveryCode).waitFor();
  await type(page, code);
  await choosePasscode(page, NEW_PIN);
  await heading(page, texts.saved);
});

it('a change more than five minutes after the unlock asks for the passcode again, and cancelling changes nothing', async () => {
  await protectedKey('fay');
  const page = await newDevice('fay');
  await heading(page, texts.overview.title);
  // Six minutes pass between two times that the nodes both accept.
  await page.clock.setSystemTime(Date.now() - 180_000);
  await page.goto(`${url}/#change/passcode`);
  await type(page, PIN);
  await heading(page, texts.protect.passcode.title);
  await page.clock.setSystemTime(Date.now() + 180_000);
  await choosePasscode(page, NEW_PIN);
  await heading(page, texts.verify.title);
  expect(await faultsOf(page)).toEqual([]);
  const unlock = async (passcode: string) => {
    await page.getByLabel(texts.open.label.passcode).fill(passcode);
    await press(page, texts.next);
  };
  await unlock(NEW_PIN);
  await page.getByText('Wrong passcode.').waitFor();
  await press(page, texts.cancel);
  await page.getByText('Nothing was changed').waitFor();
  await press(page, texts.protect.passcode.replace);
  await unlock(PIN);
  await heading(page, texts.saved);
  const opened = await (await fleet.device('fay')).recover(PASSCODE, normalisePasscode(NEW_PIN));
  expect(opened.kind).toBe('opened');
});

it('with two nodes stopped, an open tab reports the outage without a reload, and the printed key restores on a new device', async () => {
  const printed = await protectedKey('gus');
  const page = await newDevice('gus');
  const backup = await backUp(page, PIN);
  await fleet.stop(1, 2);
  try {
    await page.getByText(texts.failed.noQuorum).waitFor();
    expect(await page.getByText(texts.overview.canOpen).count()).toBe(0);
    const next = await newDevice('gus');
    await press(next, texts.restore.withKey);
    await chooseBackup(next, backup);
    await type(next, printed);
    await next.getByText(texts.restore.unconfirmed).waitFor();
  } finally {
    await fleet.start(1, 2);
  }
  await page.getByText(texts.overview.canOpen).waitFor();
});
