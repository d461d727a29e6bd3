/**
 * The web client as a person uses it: the built files in a real Chromium, at a real fleet. A new browser
 * profile is a new device. What the browser saves, the CLI opens, and the other way round.
 */
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import type { Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { Secret } from '#protocol/base';
import { PASSCODE } from '#protocol/registration';
import { buildVaultPage } from '../../scripts/pages/vault.ts';
import {
  chooseMethods,
  choosePasscode,
  protect,
  signIn,
  signInHere,
} from '../../scripts/pages/vault-steps.ts';
import { parseVersionName } from '../../src/backup/storage/version-name.ts';
import { texts } from '../../src/backup/web/texts.ts';
import { normalisePasscode } from '../../src/client/vault/passcode/passcode.ts';
import { startProxy } from '../backup/s3/location.ts';
import { startStore, storeInstalled } from '../backup/s3/object-store.ts';
import { Device } from '../cli/person.ts';
import {
  Devices,
  giveFolders,
  heading,
  interruptActivation,
  nameStore,
  type as open,
  ownDisk,
  press,
  storedBy,
  strangersArchive,
} from './devices.ts';
import { QUICK, TestFleet } from './fleet.ts';
import { SecurityKey } from './security-key.ts';
import { faultsOf } from './web/axe.ts';

const PROJECT = join(import.meta.dirname, '../..');
const BUSY_MS = 300_000;
const PIN = '830947';
const LETTER = 'Dear Bob,\n';

let fleet: TestFleet;
let url: string;
let root: string;
let devices: Devices;

beforeAll(async () => {
  root = mkdtempSync(join(tmpdir(), 'holdfast-vault-page-'));
  buildVaultPage(PROJECT, join(PROJECT, 'share/vault'));
  fleet = await TestFleet.up(3);
  const { port } = fleet.config('accounts')['vaultPage'] as { port: number };
  url = `http://localhost:${port}`;
  devices = await Devices.start();
}, BUSY_MS);
afterEach(() => devices?.lose());
afterAll(async () => {
  await devices?.stop();
  await fleet?.down();
  rmSync(root, { recursive: true, force: true });
}, BUSY_MS);

async function newDevice(folders = false): Promise<Page> {
  const page = await devices.new();
  await giveFolders(page, folders);
  return page;
}

/** A person who has protected a key on another device. */
async function protectedKey(user: string): Promise<Secret<Uint8Array>> {
  const key = new Secret(new Uint8Array(randomBytes(32)));
  const device = await fleet.device(user);
  expect(await device.deposit(PASSCODE, key, normalisePasscode(PIN), QUICK)).toMatchObject({
    kind: 'deposited',
  });
  return key;
}

async function chooseBackup(page: Page, file: { name: string; mimeType: string; buffer: Buffer }) {
  await page.goto(`${url}/#restore`);
  await page.getByLabel(texts.restore.choose).setInputFiles(file);
}

/** Presses a button that ends in a download. @returns the file */
async function download(page: Page, action: string): Promise<string> {
  const [file] = await Promise.all([page.waitForEvent('download'), press(page, action)]);
  const path = join(root, file.suggestedFilename());
  await file.saveAs(path);
  return path;
}

async function commandLine(user: string, name = 'terminal'): Promise<Device> {
  const device = new Device(join(root, `${user}-${name}`));
  await device.json(['setup', '--profile', join(fleet.folder, 'profile.json'), '--user', user]);
  return device;
}

describe('a person', () => {
  let code: string;
  let backup: string;

  it(
    'protects a key and backs up a folder, which the CLI restores',
    async () => {
      const page = await newDevice();
      await signIn(page, url, 'alice');
      code = await protect(page, PIN);
      await press(page, texts.protect.done.backUp);
      const documents = join(root, 'documents');
      mkdirSync(join(documents, 'letters'), { recursive: true });
      writeFileSync(join(documents, 'letters', 'bob.txt'), LETTER);
      writeFileSync(join(documents, 'large.bin'), randomBytes(9_000_000));
      await page.getByLabel(texts.backUp.folder).setInputFiles(documents);
      backup = await download(page, texts.backUp.start);
      await press(page, texts.download.found);
      await page.getByText(/ at \d\d:\d\d · 2 files, 9.0 MB/).waitFor();
      await page.getByText('With your passcode or recovery code').waitFor();

      const to = join(root, 'restored');
      const told = await (await commandLine('alice')).json(['restore', backup, '--to', to], {
        passcode: PIN,
      });
      expect(told).toMatchObject({ genuine: true });
      expect(readFileSync(join(to, 'documents/letters/bob.txt'), 'utf8')).toBe(LETTER);
      expect(
        readFileSync(join(to, 'documents/large.bin')).equals(readFileSync(join(documents, 'large.bin'))),
      ).toBe(true);
    },
    BUSY_MS,
  );

  it(
    'who has lost the device restores with the passcode, after a wrong one',
    async () => {
      const page = await newDevice();
      await signIn(page, url, 'alice');
      await press(page, texts.overview.restore);
      await page.getByLabel(texts.restore.choose).setInputFiles(backup);
      await open(page, '000001');
      await page.getByText('Wrong passcode. 9 guesses are left.').waitFor();
      await open(page, PIN);
      await page.getByText(texts.restore.vouched).waitFor();
      const restored = await download(page, texts.restore.start);
      // On a shared computer, nothing that was decrypted outlasts the sign-out.
      expect(await ownDisk(page)).toHaveLength(1);
      expect(await storedBy(page)).toContain('ownerScalar');
      await press(page, texts.signOut);
      await heading(page, texts.welcome.title);
      await expect.poll(() => ownDisk(page)).toEqual([]);
      expect(await storedBy(page)).not.toContain('ownerScalar');
      expect(
        execFileSync('tar', ['-xOf', restored, './documents/letters/bob.txt'], {
          encoding: 'utf8',
        }),
      ).toBe(LETTER);
    },
    BUSY_MS,
  );

  it(
    'who has forgotten the passcode restores a backup of the CLI with the recovery code',
    async () => {
      const terminal = await commandLine('alice');
      await terminal.json(['restore', backup, '--to', join(root, 'again')], { passcode: PIN });
      for (const name of ['10:30.txt', 'old.lnk']) writeFileSync(join(root, 'documents/letters', name), name);
      writeFileSync(
        Buffer.concat([Buffer.from(join(root, 'documents/letters/')), Buffer.of(0xe9)]),
        'Latin-1',
      );
      mkdirSync(join(root, 'documents/letters/empty'));
      await terminal.json(['backup', join(root, 'documents'), '--to', join(root, 'backup')]);
      // The storage presents a copy as a newer version.
      const [version = ''] = readdirSync(join(root, 'backup')).filter(parseVersionName);
      cpSync(join(root, 'backup', version), join(root, 'backup', version.replace(/^2/, '3')), {
        recursive: true,
      });
      const page = await newDevice(true);
      await signIn(page, url, 'alice');
      await press(page, texts.overview.restore);
      await page.getByLabel(texts.restore.chooseFolder).setInputFiles(join(root, 'backup'));
      await press(page, texts.open.use.recoveryCode);
      await open(page, code.toLowerCase());
      await page.getByText(texts.restore.skipped(1)).waitFor();
      await press(page, texts.restore.start);
      await heading(page, texts.restore.done);
      expect(await page.getByText(texts.restore.unvouched).count()).toBe(0);
      const found = await page.evaluate(async () => {
        const top = await navigator.storage.getDirectory();
        for await (const made of top.values()) {
          if (!(made instanceof FileSystemDirectoryHandle)) continue;
          const letters = await made.getDirectoryHandle('letters');
          const letter = await (await (await letters.getFileHandle('bob.txt')).getFile()).text();
          const names: string[] = [];
          for await (const name of letters.keys()) names.push(name);
          return { letter, names: names.sort() };
        }
        return undefined;
      });
      expect(found).toEqual({
        letter: LETTER,
        names: ['%E9', '10%3A30.txt', '_old.lnk_', 'bob.txt', 'empty'],
      });
    },
    BUSY_MS,
  );
});

it(
  'the CLI adds a passkey in the browser and restores with it, and only that process can read the key that the page sends',
  async () => {
    const backup = join(root, 'hanna');
    const laptop = await commandLine('hanna');
    await laptop.json(['backup', join(PROJECT, 'softhsm'), '--to', backup], { passcode: PIN });
    const page = await newDevice();
    await SecurityKey.plugIn(page);
    const done = page.getByText('Your terminal has the answer');

    const adding = await laptop.begin(['passkey', 'add'], /http:\S+\n/);
    await page.goto(adding.said);
    await signInHere(page, 'hanna');
    await open(page, PIN);
    await page.getByLabel(texts.passkey.name).waitFor();
    await open(page, 'blue key', texts.passkey.add);
    await done.waitFor();
    expect(await adding.ended).toMatchObject({ code: 0, out: expect.stringContaining('Added "blue key"') });

    const phone = await commandLine('hanna', 'phone');
    const back = join(root, 'hanna-back');
    const restoring = await phone.begin(['restore', backup, '--to', back, '--passkey'], /http:\S+\n/);
    const [, port] = /terminal.key.(\d+)/.exec(restoring.said) ?? [];
    const to = `http://127.0.0.1:${port}/`;
    expect((await fetch(to, { method: 'POST', body: 'sealed=AAAA' })).status, 'of somebody else').toBe(400);
    const sent = page.waitForRequest(to);
    await page.goto(restoring.said);
    await heading(page, texts.terminal.title);
    const words = await page.locator('main .words li').allInnerTexts();
    expect(await faultsOf(page)).toEqual([]);
    await press(page, texts.passkey.useTo(texts.terminal.action));
    const sealed = new URLSearchParams((await sent).postData() ?? '').get('sealed') ?? '';
    expect(Buffer.from(sealed, 'base64url').toString()).toMatch(/^age-encryption.org.v1\n-> X25519 /);
    await done.waitFor();
    expect(await restoring.ended).toMatchObject({ code: 0, err: expect.stringContaining(words.join(' ')) });
    expect(readdirSync(back)).toEqual(readdirSync(join(PROJECT, 'softhsm')));
  },
  BUSY_MS,
);

it('several backups to one folder are all kept, each with a record', {
  tags: 'long',
  timeout: BUSY_MS,
}, async () => {
  await protectedKey('frank');
  const page = await newDevice(true);
  await signIn(page, url, 'frank');
  await press(page, texts.overview.backUp);
  await open(page, PIN);
  for (const _ of ['once', 'again']) {
    await page.getByLabel(texts.backUp.folder).setInputFiles(join(PROJECT, 'softhsm'));
    await press(page, texts.backUp.start);
    await heading(page, texts.backUp.done);
    await press(page, texts.backUp.again);
  }
  expect((await ownDisk(page)).map(parseVersionName)).toEqual([expect.anything(), expect.anything()]);

  // The CLI finds that the page vouches for them.
  const stored = await page.evaluate(async () => {
    const files: [version: string, name: string, bytes: number[]][] = [];
    for await (const [version, folder] of await navigator.storage.getDirectory())
      for await (const [name, file] of folder as FileSystemDirectoryHandle) {
        const bytes = await (await (file as FileSystemFileHandle).getFile()).arrayBuffer();
        files.push([version, name, [...new Uint8Array(bytes)]]);
      }
    return files;
  });
  for (const [version, name, bytes] of stored) {
    mkdirSync(join(root, 'frank-usb', version), { recursive: true });
    writeFileSync(join(root, 'frank-usb', version, name), Uint8Array.from(bytes));
  }
  const terminal = await commandLine('frank');
  expect(await terminal.json(['check', join(root, 'frank-usb')], { passcode: PIN })).toMatchObject({
    genuine: true,
  });
});

it.skipIf(!storeInstalled)(
  'a backup to an S3-compatible store is restored on a new device, and the page says why a store refuses a backup',
  { tags: 'long' },
  async () => {
    await using store = await startStore();
    const [{ endpoint, accessKeyId: keyId }, right] = [
      store.settings,
      store.settings.secretAccessKey.reveal(),
    ];
    await store.ask('PUT', '/bucket');
    await using withoutCors = await startProxy(endpoint, () => [403, '']);
    await protectedKey('sam');
    const page = await newDevice(true);
    await signIn(page, url, 'sam');
    await press(page, texts.overview.backUp);
    await open(page, PIN);
    await page.getByLabel(texts.backUp.folder).setInputFiles(join(PROJECT, 'softhsm'));
    await press(page, texts.store.save);
    const give = (to: Page, bucket: string, secret = right, at = endpoint) =>
      nameStore(to, { address: at.href, bucket, keyId, secret });
    for (const [bucket, secret, told, at] of [
      ['bucket/laptop', 'wrong', texts.store.refused],
      ['missing/laptop', undefined, texts.store.missing],
      ['bucket/laptop', undefined, texts.store.unreachable(url), withoutCors.endpoint],
    ] as const) {
      await give(page, bucket, secret, at);
      await press(page, texts.backUp.start);
      await page.getByText(told).waitFor();
    }
    await give(page, 'bucket/laptop');
    await page.route('**/backup.tar.age*', () => undefined);
    await press(page, texts.backUp.start);
    await page.getByRole('progressbar', { name: texts.backUp.working }).waitFor();
    await press(page, texts.cancel);
    await page.getByText(texts.failed.cancelled).waitFor();
    await page.unroute('**/backup.tar.age*');
    await press(page, texts.backUp.start);
    await heading(page, texts.backUp.done);
    // A reload forgets the secret, and no other page can read it.
    expect(
      await page.evaluate(() => JSON.stringify([{ ...localStorage }, { ...sessionStorage }])),
    ).not.toContain(right);

    await devices.lose();
    const next = await newDevice(true);
    await signIn(next, url, 'sam');
    await press(next, texts.overview.restore);
    await press(next, texts.store.from);
    await give(next, 'bucket/laptop');
    await press(next, texts.store.find);
    await heading(next, texts.store.choose);
    await next.getByRole('main').getByRole('button').first().click();
    await open(next, PIN);
    await press(next, texts.restore.start);
    await heading(next, texts.restore.done);
    expect(await next.getByText(texts.restore.unvouched).count()).toBe(0);
  },
);

it(
  'two tabs can open the vault at once, and a backup that anybody could have made is not restored without a warning',
  async () => {
    const archive = await strangersArchive(await protectedKey('gina'));
    const cut = { ...archive, buffer: archive.buffer.subarray(0, -1) };
    const page = await newDevice();
    const other = await page.context().newPage();
    await signIn(page, url, 'gina');
    await signIn(other, url, 'gina');
    for (const tab of [page, other]) {
      await tab.goto(`${url}/#restore`);
      await tab.reload();
      await tab.getByLabel(texts.restore.choose).setInputFiles(join(PROJECT, 'package.json'));
      await tab.getByText(texts.restore.noBackup('package.json')).waitFor();
      await tab.getByLabel(texts.restore.choose).setInputFiles(tab === page ? cut : archive);
    }
    await Promise.all([page, other].map((tab) => open(tab, PIN)));
    for (const tab of [page, other]) await tab.getByText(texts.restore.unvouched).waitFor();
    expect(await other.getByRole('button', { name: texts.restore.start }).count()).toBe(0);
    await press(page, texts.restore.anyway);
    await page.getByText(texts.restore.damaged).waitFor();
  },
  BUSY_MS,
);

it(
  'a backup is never encrypted to a key that the vault does not keep, even after another tab deposits or another device starts over',
  async () => {
    const page = await newDevice();
    const other = await page.context().newPage();
    for (const tab of [page, other]) {
      await signIn(tab, url, 'erin');
      await heading(tab, texts.protect.passcode.title);
    }
    // The first tab's key has the votes, and is not active.
    await interruptActivation(page, () => chooseMethods(page, PIN));
    await page.getByRole('alert').waitFor();
    // The first tab has said that it failed, so its key gives way.
    await chooseMethods(other, '592716');
    await heading(other, texts.change.passkey.title);
    await press(page, texts.next);
    await heading(page, texts.failed.superseded);
    await press(page, texts.next);
    await press(page, texts.overview.backUp);
    await page.getByLabel(texts.backUp.folder).waitFor({ state: 'attached' });

    const terminal = await commandLine('erin');
    await terminal.json(['delete', '--yes'], { passcode: '592716' });
    await terminal.json(['backup', join(PROJECT, 'softhsm'), '--to', join(root, 'anew')], { passcode: PIN });
    await page.reload();
    await page.getByText(texts.backUp.replaced).waitFor();
  },
  BUSY_MS,
);

it(
  'a reload in the middle of a guess does not count it twice, and the browser’s database has nothing to test passcodes with',
  async () => {
    const archive = await strangersArchive(await protectedKey('rosa'));
    const page = await devices.new();
    await signIn(page, url, 'rosa');
    await heading(page, texts.overview.title);
    await chooseBackup(page, archive);
    await heading(page, texts.restore.unlock);
    const counted = new Promise<void>((done) => {
      void page.route('**/v1/attempt', async (route) => {
        await route.fetch();
        done();
      });
    });
    await open(page, '000001');
    await counted;
    const kept = await page.evaluate(async () => {
      const texts: string[] = [];
      for (const { name = '' } of await indexedDB.databases()) {
        const database = await new Promise<IDBDatabase>((done) => {
          const opening = indexedDB.open(name);
          opening.onsuccess = () => done(opening.result);
        });
        const all = database.transaction('holdfast').objectStore('holdfast').getAll();
        await new Promise((done) => {
          all.onsuccess = done;
        });
        texts.push(...all.result.map((one: unknown) => JSON.stringify(one)));
        database.close();
      }
      return texts;
    });
    expect(kept.length).toBeGreaterThan(0);
    expect(kept.join()).not.toContain('blind');
    await page.unroute('**/v1/attempt');
    await page.reload();
    await chooseBackup(page, archive);
    await heading(page, texts.restore.unlock);
    await open(page, '000001');
    await page.getByText('Wrong passcode. 9 guesses are left.').waitFor();
  },
  BUSY_MS,
);

it(
  'a backup fails if its worker does not load, and names a file that has changed since it was chosen',
  async () => {
    const page = await newDevice();
    await signIn(page, url, 'ingrid');
    await protect(page, PIN);
    await press(page, texts.protect.done.backUp);
    const folder = mkdtempSync(join(root, 'changing-'));
    for (const name of ['a', 'b', 'c']) writeFileSync(join(folder, name), 'before');
    await page.getByLabel(texts.backUp.folder).setInputFiles(folder);

    await page.route('**/sha256-worker.js', (route) => route.abort(), { times: 1 });
    await press(page, texts.backUp.start);
    await page.getByText(texts.failed.script).waitFor();

    writeFileSync(join(folder, 'b'), 'after!');
    await press(page, texts.backUp.start);
    await page.getByText(texts.failed.unreadable(`${basename(folder)}/b`)).waitFor();
    await page.getByLabel(texts.backUp.folder).setInputFiles(folder);
    await download(page, texts.backUp.start);
  },
  BUSY_MS,
);

it('a file name with a right-to-left override is shown with that character replaced', async () => {
  await protectedKey('ruth');
  const page = await devices.new();
  await signIn(page, url, 'ruth');
  await heading(page, texts.overview.title);
  await chooseBackup(page, { name: 'a\u202eb', mimeType: '', buffer: Buffer.of(1) });
  await page.getByText(texts.restore.noBackup('a\ufffdb')).waitFor();
});

it('another site cannot show the page inside its own, whatever the web server sends', async () => {
  const page = await newDevice();
  await page.route(`${url}/`, async (route) => {
    const response = await route.fetch();
    await route.fulfill({ response, headers: { 'content-type': 'text/html' } });
  });
  await page.setContent(`<iframe src="${url}/"></iframe>`);
  await page.frameLocator('iframe').getByText(texts.failed.framed).waitFor();
});

it('an invalid URL or port does not crash the development server', async () => {
  for (const path of ['//', '/relay/127.0.0.1:99999/x'])
    expect((await fetch(`${url}${path}`)).status, path).toBe(400);
  expect((await fetch(url)).status).toBe(200);
});

it('axe finds no accessibility violations on the pages', { tags: 'long', timeout: BUSY_MS }, async () => {
  const page = await newDevice();
  await page.goto(url);
  await heading(page, texts.welcome.title);
  expect((await page.locator('body').allInnerTexts()).join().split(/\s+/).length).toBeLessThan(50);
  expect(await faultsOf(page), 'welcome').toEqual([]);
  await signIn(page, url, 'dora');
  await heading(page, texts.protect.passcode.title);
  expect(await page.locator('input[inputmode=numeric]').count()).toBe(2);
  expect(await faultsOf(page), 'passcode').toEqual([]);
  await choosePasscode(page, PIN);
  await page.locator('.code').waitFor();
  expect(await faultsOf(page), 'recovery code').toEqual([]);
  await press(page, texts.signOut);
  await protectedKey('lena');
  await signIn(page, url, 'lena');
  await heading(page, texts.overview.title);
  for (const place of ['overview', 'back-up', 'account', 'anew', 'security', 'restore']) {
    await page.goto(`${url}/#${place}`);
    expect(await faultsOf(page), place).toEqual([]);
  }
  await press(page, texts.store.from);
  expect(await faultsOf(page), 'store').toEqual([]);
});
