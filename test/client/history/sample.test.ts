/** What the sample of docs/integrate/history.md does about restores, a full quota, and telling the person. */
import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { afterEach, expect, it, vi } from 'vitest';
import type { BackedUp, HistoryStorage } from '../../../src/client/history/index.ts';
import { DAY_MS } from './marked.ts';
import { importPage, newFolder } from './samples.ts';
import { KEY, noise, Site } from './site.ts';
import { cutAfter } from './stories.ts';

afterEach(() => void vi.useRealTimers());

async function phoneOf(site: Site, ...photos: string[]) {
  const app = { ...(await importPage('history')), ...(await importPage('history-databases')) };
  const home = newFolder();
  const media = `${home}/data/media`;
  mkdirSync(media, { recursive: true });
  for (const name of photos) writeFileSync(`${media}/${name}`, noise(name, 500));
  const person = { tell: vi.fn(), mayDropDays: vi.fn(async () => false) };
  const historyIn = (storage: HistoryStorage) => app.historyOf(site.vault, KEY, storage, home);
  async function copy(): Promise<void> {
    using database = app.openDatabase(`${home}/data/messages.db`);
    await app.copySqlite(database, `${home}/copy.db`);
  }
  return {
    media,
    person,
    restore: (id?: string, storage = site.storage) => app.restore(historyIn(storage), home, id),
    backUp: (storage = site.storage): Promise<BackedUp> =>
      copy().then(() => app.backUp(historyIn(storage), home, readdirSync(media), [], person)),
    erase: () =>
      copy().then(() => app.erase(historyIn(site.storage), home, readdirSync(media), () => true, person)),
    /** The app is ended once the database is in its place. */
    cutRestore(id?: string) {
      const get: HistoryStorage['get'] = (...given) =>
        (existsSync(`${home}/data/messages.db`) ? cutAfter(site.storage, -1) : site.storage).get(...given);
      return expect(this.restore(id, { ...site.storage, get })).rejects.toThrow('cut');
    },
  };
}

it.each([0, 1, 8])('resumes the restore of a rival after %i backups', async (backups) => {
  const site = new Site();
  await (await phoneOf(site, 'default')).backUp();
  const { id } = await (await phoneOf(site, 'a', 'b')).backUp();
  const phone = await phoneOf(site);
  await phone.cutRestore(id);
  for (let count = 0; count < backups; count += 1) expect((await phone.backUp()).gone).toEqual([]);
  await phone.restore();
  expect(readdirSync(phone.media)).toEqual(['a', 'b']);
  rmSync(`${phone.media}/a`);
  expect(await phone.backUp()).toMatchObject({ skipped: [], gone: [{ name: 'media/a' }] });
});

it('keeps an item that the restore could not bring, and erases nothing meanwhile', async () => {
  const site = new Site();
  await (await phoneOf(site, 'a', 'b', 'c')).backUp();
  const phone = await phoneOf(site);
  mkdirSync(`${phone.media}/a`);
  expect((await phone.restore()).failed).toMatchObject([{ name: 'media/a' }]);
  rmSync(`${phone.media}/a`, { recursive: true });
  expect(await phone.backUp()).toMatchObject({ gone: [], skipped: [{ name: 'media/a', kept: true }] });
  await expect(phone.erase()).rejects.toThrow('Finish the restore');
});

it.each(['prune', 'erasure'])('tells what is gone although the %s fails', async (step) => {
  const site = new Site();
  const phone = await phoneOf(site, 'a', 'b');
  await phone.backUp();
  await (await phoneOf(site)).backUp();
  rmSync(`${phone.media}/a`);
  const list: HistoryStorage['list'] = (...given) =>
    (phone.person.tell.mock.calls.length > 1 ? cutAfter(site.storage, -1) : site.storage).list(...given);
  await expect(step === 'prune' ? phone.backUp({ ...site.storage, list }) : phone.erase()).rejects.toThrow(
    /cut|rivals/,
  );
  expect(phone.person.tell.mock.lastCall).toMatchObject([{ gone: [{ name: 'media/a' }] }]);
});

it('gives up the earlier days at a full quota only if the person agrees', async () => {
  const site = new Site();
  const phone = await phoneOf(site);
  for (const day of [1, 2, 3, 4]) {
    vi.setSystemTime(day * DAY_MS);
    await phone.backUp();
  }
  const full = site.withQuota(site.bytes());
  await expect(phone.backUp(full)).rejects.toMatchObject({ code: 'disk-full' });
  expect(site.names('snapshots/')).toHaveLength(4);
  phone.person.mayDropDays.mockResolvedValue(true);
  await phone.backUp(full);
  expect(site.names('snapshots/')).toHaveLength(2);
});
