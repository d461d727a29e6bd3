/** Tests `Backups` in Chromium while the app writes, or a tab is closed, at one chosen step. */
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { launchBrowsers } from '../../../scripts/pages/browser.ts';
import type { Design } from './app-program.ts';
import type { Tab } from './server.ts';
import { Site } from './site.ts';

vi.setConfig({ testTimeout: 300_000, hookTimeout: 300_000 });

const DONE = { kind: 'done' };
const PUBLISHING = 'fetch /bucket/snapshots/.* PUT';
const DOWNLOADING = 'createWritable [0-9a-f]{64}';
const ARRIVING = 'move .*incoming$';

let browser: Browser;
beforeAll(async () => {
  browser = await launchBrowsers();
});
afterAll(() => browser?.close());

async function usedSite(design: Design) {
  const site = await Site.start(() => browser.newContext());
  const tab = await site.device(design);
  if (design.kind !== 'files') await tab.add('hello');
  await tab.shoot('1.jpg', 'one');
  expect(await tab.backUp()).toMatchObject(DONE);
  return { site, tab };
}

/** The device that has turned backups on gets a question first. */
async function lossesOfSignOut(tab: Tab) {
  const question = await tab.signOut();
  const losses = question.kind === 'confirm' ? question.losses : [];
  expect(losses).not.toContain('unsaved-data');
  return losses;
}

it('the backup of an export without data counts as empty', async () => {
  const site = await Site.start(() => browser.newContext());
  const tab = await site.device({ kind: 'dexie' });
  await tab.backUp();
  expect(await tab.devices()).toMatchObject([{ isEmpty: true }]);
});

it('a restore keeps a file that the app writes during its download', async () => {
  const { site } = await usedSite({ kind: 'files' });
  const tab = await site.device({ kind: 'files' });
  // The file of marks is downloaded first.
  await tab.shootBefore(DOWNLOADING, 1, '1.jpg', 'mine');
  await tab.restore();
  expect(await tab.photos()).toEqual({ '1.jpg': 'mine' });
});

it('a sign-out saves a file that the app writes during its backup', async () => {
  const { site, tab } = await usedSite({ kind: 'files' });
  const accept = await lossesOfSignOut(tab);
  await tab.shootBefore(PUBLISHING, 0, '2.jpg', 'late');
  expect(await tab.signOut({ accept })).toMatchObject(DONE);
  const next = await site.device({ kind: 'files' });
  await next.restore();
  expect(await next.photos()).toEqual({ '1.jpg': 'one', '2.jpg': 'late' });
});

it('a sign-out saves a row that the app writes during its backup, under an exclusive lock', async () => {
  const design = { kind: 'opfs-sahpool' } as const;
  const { site, tab } = await usedSite(design);
  await tab.sql('PRAGMA locking_mode = EXCLUSIVE');
  const accept = await lossesOfSignOut(tab);
  await tab.addBefore(PUBLISHING, 'late');
  expect(await tab.signOut({ accept })).toMatchObject(DONE);
  const next = await site.device(design);
  await next.restore();
  expect(await next.notes()).toEqual(['hello', 'late']);
});

it('a second tab finishes the restore of a tab that is closed between its two renames', async () => {
  const design = { kind: 'opfs' } as const;
  const { site, tab } = await usedSite(design);
  const second = await site.secondTab(tab, design);
  await second.add('unsaved');
  expect(await tab.stopRestoreBefore(ARRIVING)).toBe('stopped');
  await tab.page.close();
  await expect.poll(() => second.notes(), { timeout: 20_000, interval: 500 }).toEqual(['hello']);
});

it('what the app writes to IndexedDB after an interrupted restore is kept', async () => {
  const { site, tab } = await usedSite({ kind: 'dexie' });
  expect(await tab.stopRestoreBefore(ARRIVING)).toBe('stopped');
  const next = await site.reopen(tab, { kind: 'dexie', skipsStart: true });
  await next.add('late');
  expect(await next.backUp()).toMatchObject(DONE);
  const found = await next.notes();
  for (const { id } of (await next.list()).filter(({ isReplaced }) => isReplaced)) {
    await next.restore(id);
    found.push(...(await next.notes()));
  }
  expect(found).toContain('late');
});

it('the app gets its own data back if the tab is closed while a refused database is moved away', async () => {
  const design = { kind: 'opfs-sahpool' } as const;
  const { site } = await usedSite({ ...design, schema: 2 });
  const tab = await site.device(design);
  await tab.add('own');
  expect(await tab.stopRestoreBefore('move notes.db.outgoing', 1)).toBe('stopped');
  const next = await site.reopen(tab, design);
  expect(await next.notes()).toEqual(['own']);
});

it('a second tab gets its database back after a restore that the app refuses', async () => {
  const design = { kind: 'opfs' } as const;
  const { site } = await usedSite({ ...design, schema: 2 });
  const tab = await site.device(design);
  await tab.add('own');
  const second = await site.secondTab(tab, design);
  expect(await tab.restore()).toMatchObject({ reason: 'cannot-open' });
  await expect.poll(() => second.notes(), { timeout: 60_000, interval: 500 }).toEqual(['own']);
});

it('a restore gives up, and changes nothing, while a suspended tab keeps the database open', async () => {
  const { tab } = await usedSite({ kind: 'dexie' });
  await tab.add('unsaved');
  // A suspended tab keeps its lock, and answers no message.
  await tab.page.evaluate(`new Promise((locked) =>
    navigator.locks.request('holdfast users of /app/notes.json', { mode: 'shared' }, () =>
      new Promise((resume) => locked(void (globalThis.resume = resume)))))`);
  expect([await tab.restore(), await tab.notes()]).toMatchObject([
    { kind: 'unavailable' },
    ['hello', 'unsaved'],
  ]);
  await tab.page.evaluate('resume()');
  expect([await tab.restore(), await tab.notes()]).toMatchObject([DONE, ['hello']]);
});
