/** Tests `Backups` in Chromium, with each kind of database. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { launchBrowsers } from '../../../scripts/pages/browser.ts';
import { openBackups, sqliteDatabase } from '../../../src/client/platforms/node/history/index.ts';
import { newFolder } from '../history/samples.ts';
import type { Design } from './app-program.ts';
import type { Tab } from './server.ts';
import { Site } from './site.ts';

vi.setConfig({ testTimeout: 300_000, hookTimeout: 300_000 });

const DONE = { kind: 'done' };
const PHOTOS = { '1.jpg': 'one', 'Zoë 100% 🙂.jpg': 'two'.repeat(500_000) };

let browser: Browser;
beforeAll(async () => {
  browser = await launchBrowsers();
});
afterAll(() => browser?.close());

const newSite = () => Site.start(() => browser.newContext());
const alertsOf = async (tab: Tab) => (await tab.state()).alerts.map(({ kind }) => kind);

async function usedDevice(site: Site, design: Design): Promise<Tab> {
  const tab = await site.device({ device: 'first', ...design });
  if (design.kind !== 'files') await tab.add('hello');
  await tab.shoot('1.jpg', 'one');
  await tab.shoot('Zoë 100% 🙂.jpg', 'two', 500_000);
  expect(await tab.backUp()).toMatchObject(DONE);
  return tab;
}

describe.each(['opfs', 'opfs-sahpool', 'dexie'] as const)('with %s', { tags: 'long' }, (kind) => {
  it('a new device restores, names a deletion, answers an alert, restores over its data, and signs out', async () => {
    const site = await newSite();
    await usedDevice(site, { kind });
    const tab = await site.device({ kind, device: 'second' });
    expect(await tab.restore()).toMatchObject(DONE);
    expect([await tab.notes(), await tab.photos()]).toEqual([['hello'], PHOTOS]);

    await tab.remove('Zoë 100% 🙂.jpg', true);
    await tab.remove('1.jpg', false);
    expect(await tab.backUp()).toMatchObject(DONE);
    expect((await tab.state()).alerts).toMatchObject([{ kind: 'vanished-files', names: ['media/1.jpg'] }]);
    expect(await tab.answer('restore')).toMatchObject(DONE);
    expect(await tab.devices()).toMatchObject([{ device: 'second' }]);

    await tab.add('unsaved');
    await tab.shoot('1.jpg', 'edited');
    expect(await tab.ask()).toMatchObject({ kind: 'confirm', losses: ['device-data'] });
    expect(await tab.restore()).toMatchObject(DONE);
    expect([await tab.notes(), await tab.photos()]).toEqual([['hello'], { '1.jpg': 'one' }]);
    expect(await tab.restore((await tab.list()).find(({ isReplaced }) => isReplaced)?.id)).toMatchObject(
      DONE,
    );
    expect([await tab.notes(), await tab.photos()]).toEqual([['hello', 'unsaved'], { '1.jpg': 'edited' }]);
    expect([await tab.erase(), await alertsOf(tab)]).toMatchObject([DONE, []]);
    await tab.add('last');
    expect(await tab.signOut()).toMatchObject(DONE);
    const third = await site.device({ kind });
    await third.restore();
    expect(await third.notes()).toEqual(['hello', 'unsaved', 'last']);
  });

  it('a restore that the app refuses is undone', async () => {
    const site = await newSite();
    await usedDevice(site, { kind, schema: 2 });
    const tab = await site.device({ kind });
    await tab.add('own');
    expect(await tab.restore()).toMatchObject({ kind: 'refused', reason: 'cannot-open' });
    expect([await tab.notes(), await tab.photos()]).toEqual([['own'], {}]);
    expect(await tab.backUp()).toMatchObject(DONE);
    expect((await tab.list()).filter(({ isReplaced }) => isReplaced)).toEqual([]);
  });
});

it('an app with only files backs up and restores in a page', async () => {
  const site = await newSite();
  await usedDevice(site, { kind: 'files' });
  const tab = await site.device({ kind: 'files' });
  expect([await tab.restore(), await tab.photos()]).toMatchObject([DONE, PHOTOS]);
});

it('a backup moves from a desktop in WAL mode to a browser and back, with one line of descent', async () => {
  const site = await newSite();
  const folder = newFolder();
  const path = join(folder, 'notes.db');
  let db!: DatabaseSync;
  const account = site.accountInNode();
  const database = sqliteDatabase(path, () => (db = new DatabaseSync(path)));
  const desktop = openBackups({ account, folder, database, device: 'desktop', stateFolder: newFolder() });
  await desktop.start();
  onTestFinished(() => db.close());
  db.exec(
    "PRAGMA journal_mode = WAL; CREATE TABLE notes (text); INSERT INTO notes VALUES ('desk'); PRAGMA user_version = 1",
  );
  mkdirSync(join(folder, 'media'));
  writeFileSync(join(folder, 'media/1.jpg'), 'one');
  await account.turnOn({ printedKey: site.key });
  expect(await desktop.backUp()).toMatchObject(DONE);

  const tab = await site.device({ kind: 'opfs-sahpool', device: 'browser' });
  expect([await tab.restore(), await tab.photos()]).toMatchObject([DONE, { '1.jpg': 'one' }]);
  await tab.add('web');
  await tab.shoot('2.jpg', 'two');
  await tab.backUp();
  expect(await tab.devices()).toMatchObject([{ device: 'browser' }]);

  expect(await desktop.restore({ accept: ['device-data'] })).toMatchObject(DONE);
  expect(db.prepare('SELECT text FROM notes').all()).toMatchObject([{ text: 'desk' }, { text: 'web' }]);
  expect(readFileSync(join(folder, 'media/2.jpg'), 'utf8')).toBe('two');
  await desktop.backUp();
  expect(await desktop.devices()).toMatchObject([{ device: 'desktop' }]);
});

it('a second tab starts during a backup, waits with its own, and follows a restore', {
  tags: 'long',
}, async () => {
  const site = await newSite();
  const design = { kind: 'opfs' } as const;
  const first = await usedDevice(site, design);
  const { promise, resolve } = Promise.withResolvers<void>();
  site.gate = promise;
  const running = first.backUp();
  await expect.poll(async () => (await first.state()).isBusy, { timeout: 60_000 }).toBe(true);
  const second = await site.secondTab(first, design);
  expect(await second.state()).toMatchObject({ isBusy: true });
  await second.remove('1.jpg', true);
  const waiting = second.backUp();
  resolve();
  expect(await Promise.all([running, waiting])).toMatchObject([DONE, DONE]);
  expect([await second.devices(), await alertsOf(second)]).toMatchObject([[{}], []]);

  await second.add('unsaved');
  expect(await first.restore()).toMatchObject(DONE);
  await expect.poll(() => second.notes(), { timeout: 60_000 }).toEqual(['hello']);
  await second.add('later');
  expect(await first.notes()).toEqual(['hello', 'later']);
});

it.each(['opfs-sahpool', 'dexie'] as const)(
  'a browser that has cleared the site is a new device, and its empty %s replaces no backup',
  { tags: 'long' },
  async (kind) => {
    const site = await newSite();
    const { page } = await usedDevice(site, { kind });
    await page.goto('about:blank');
    const tools = await page.context().newCDPSession(page);
    await tools.send('Storage.clearDataForOrigin', { origin: site.origin, storageTypes: 'all' });
    const tab = await site.reopen({ page } as Tab, { kind, device: 'cleared' });
    await tab.unlock(site.key);
    await tab.backUp();
    expect(await tab.ask()).toMatchObject({ kind: 'confirm', proposal: { device: 'first' } });
    await tab.restore();
    expect([await tab.notes(), await tab.photos()]).toEqual([['hello'], PHOTOS]);
  },
);

it.each(['opfs-sahpool', 'dexie'] as const)(
  'a full quota is a result that says so, with %s',
  { tags: 'long' },
  async (kind) => {
    const site = await newSite();
    await usedDevice(site, { kind });
    const tab = await site.device({ kind });
    const tools = await tab.page.context().newCDPSession(tab.page);
    const { origin } = site;
    const { usage } = await tools.send('Storage.getUsageAndQuota', { origin });
    await tools.send('Storage.overrideQuotaForOrigin', { origin, quotaSize: usage + 1e6 });
    expect((await tab.restore()).message).toContain('too little space');
    await tools.send('Storage.overrideQuotaForOrigin', { origin });
    expect([await tab.restore(), await tab.notes(), await tab.photos()]).toMatchObject([
      DONE,
      ['hello'],
      PHOTOS,
    ]);
  },
);

it('a database that outlives its folder is not backed up for the next person', async () => {
  const site = await newSite();
  const design = { kind: 'opfs-sahpool' } as const;
  const first = await usedDevice(site, design);
  await first.page.evaluate(
    `navigator.storage.getDirectory().then((root) => root.removeEntry('app', { recursive: true }))`,
  );
  site.objects.clear();
  const next = await site.reopen(first, { ...design, userId: 'erin' });
  await next.turnOn(site.key);
  expect([await next.backUp(), await alertsOf(next)]).toMatchObject([{ kind: 'skipped' }, ['other-account']]);
});
