/** Tests how the samples of release 0.7 handle restores and a full quota, and what they tell the person. */
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { buffer } from 'node:stream/consumers';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import type { BackedUp, HistoryStorage } from '../../../src/client/history/index.ts';
import { memoryTexts } from '../../../src/client/index.ts';
import { DAY_MS, idsOf, Phone } from './marked.ts';
import { importOldPage, importPage, importSample, newFolder } from './samples.ts';
import { interruptAfter } from './scenarios.ts';
import { KEY, noise, Site } from './site.ts';

afterEach(() => void vi.useRealTimers());

async function phoneOf(site: Site, ...photos: string[]) {
  const app = {
    ...(await importOldPage('history', 'history-erase')),
    ...(await importOldPage('history-databases')),
  };
  const home = newFolder();
  const media = `${home}/data/media`;
  mkdirSync(media, { recursive: true });
  for (const name of photos) writeFileSync(`${media}/${name}`, noise(name, 500));
  const person = { tell: vi.fn(), tellOfDamage: vi.fn(), mayDropDays: vi.fn(async () => false) };
  const historyIn = (storage: HistoryStorage) => app.historyOf(site.vault, KEY, storage, home);
  async function copy(): Promise<void> {
    using database = app.openDatabase(`${home}/data/messages.db`);
    await app.copySqlite(database, `${home}/copy.db`);
  }
  return {
    home,
    media,
    person,
    restore: (id?: string, storage = site.storage) => app.restore(historyIn(storage), home, id),
    backUp: (storage = site.storage): Promise<BackedUp> =>
      copy().then(() => app.backUp(historyIn(storage), home, readdirSync(media), [], person)),
    erase: () =>
      copy().then(() => app.erase(historyIn(site.storage), home, readdirSync(media), () => true, person)),
    /** Restores, and ends the app once the database is in place. */
    interruptRestore(id?: string) {
      const get: HistoryStorage['get'] = (...given) =>
        (existsSync(`${home}/data/messages.db`) ? interruptAfter(site.storage, -1) : site.storage).get(
          ...given,
        );
      return expect(this.restore(id, { ...site.storage, get })).rejects.toThrow('interrupted');
    },
  };
}

it.each([0, 1, 8])(
  'the sample resumes the restore of a conflicting snapshot after %i backups',
  async (backups) => {
    const site = new Site();
    await (await phoneOf(site, 'default')).backUp();
    const { id } = await (await phoneOf(site, 'a', 'b')).backUp();
    const phone = await phoneOf(site);
    await phone.interruptRestore(id);
    for (let count = 0; count < backups; count += 1) expect((await phone.backUp()).gone).toEqual([]);
    await phone.restore();
    expect(readdirSync(phone.media)).toEqual(['a', 'b']);
    rmSync(`${phone.media}/a`);
    expect(await phone.backUp()).toMatchObject({ skipped: [], gone: [{ name: 'media/a' }] });
  },
);

it('the sample begins no other restore until the unfinished one is moved aside', async () => {
  const site = new Site();
  const other = await (await phoneOf(site, 'other')).backUp();
  const { id } = await (await phoneOf(site, 'a')).backUp();
  const phone = await phoneOf(site);
  await phone.interruptRestore(id);
  await expect(phone.restore(other.id)).rejects.toThrow('Another restore is unfinished');
  expect(await phone.backUp()).toMatchObject({ gone: [], skipped: [{ name: 'media/a', kept: true }] });
  renameSync(`${phone.home}/data`, `${phone.home}/aside`);
  expect((await phone.restore(other.id)).failed).toEqual([]);
  expect(readdirSync(phone.media)).toEqual(['other']);
});

it('the sample prunes nothing during a restore, even if the quota is full', async () => {
  const site = new Site();
  const { id } = await (await phoneOf(site, 'a')).backUp();
  const phone = await phoneOf(site);
  await phone.interruptRestore();
  for (let count = 0; count < 8; count += 1) await phone.backUp();
  phone.person.mayDropDays.mockResolvedValue(true);
  await expect(phone.backUp(site.withQuota(site.bytes()))).rejects.toThrow('Finish the restore');
  expect(idsOf(await site.device().list())).toContain(id);
});

it('the sample does not switch to another snapshot if the one being restored has vanished', async () => {
  const site = new Site();
  await (await phoneOf(site, 'other')).backUp();
  const { id } = await (await phoneOf(site, 'a')).backUp();
  const phone = await phoneOf(site);
  await phone.interruptRestore(id);
  const during = await phone.backUp();
  await site.device().delete({ id });
  await expect(phone.restore()).rejects.toMatchObject({ code: 'missing' });
  expect(readdirSync(phone.media)).toEqual([]);
  renameSync(`${phone.home}/data`, `${phone.home}/aside`);
  await phone.restore(during.id);
  expect(readdirSync(phone.media)).toEqual(['a']);
});

it.each(['damaged', 'taken'])(
  'the sample still records the restore as unfinished if the database is %s',
  async (fault) => {
    const site = new Site();
    const { id } = await (await phoneOf(site, 'a')).backUp();
    const phone = await phoneOf(site);
    const database = `${phone.home}/data/messages.db`;
    if (fault === 'taken') writeFileSync(database, 'made by the app');
    const pack = fault === 'damaged' ? await damage(site, 'messages.db') : undefined;
    for (const _ of [1, 2]) {
      expect(await phone.restore()).toMatchObject({ failed: [{ name: 'messages.db' }] });
      expect(readFileSync(`${phone.home}/data/restoring`, 'utf8')).toBe(id);
    }
    rmSync(database, { force: true });
    if (pack !== undefined) site.flip(pack);
    expect((await phone.restore()).failed).toEqual([]);
    expect(readdirSync(`${phone.home}/data`)).toEqual(['media', 'messages.db']);
  },
);

it('the sample refuses a snapshot without a database, and can then restore another', async () => {
  const site = new Site();
  const { id } = await (await phoneOf(site, 'a')).backUp();
  const empty = await site.device().backup([]);
  const phone = await phoneOf(site);
  await expect(phone.restore(empty.id)).rejects.toThrow('no database');
  expect((await phone.restore(id)).failed).toEqual([]);
});

it('the sample reports no success if another phone deletes the snapshot during the restore', async () => {
  const site = new Site();
  const former = await phoneOf(site, 'a');
  const { id } = await former.backUp();
  const phone = await phoneOf(site);
  let pruned: Promise<unknown> | undefined;
  const get: HistoryStorage['get'] = async (name, ...rest) => {
    if (existsSync(`${phone.home}/data/restoring`)) {
      pruned ??= site.device().delete({ id });
      await pruned;
    }
    return site.storage.get(name, ...rest);
  };
  const outcome = await phone.restore(id, { ...site.storage, get }).catch((error: Error) => error);
  expect(await pruned).toMatchObject({ removed: [id] });
  expect(outcome).not.toMatchObject({ failed: [] });
  expect(readFileSync(`${phone.home}/data/restoring`, 'utf8')).toBe(id);
});

/**
 * Flips the first byte of this item.
 * @returns the item's pack
 */
async function damage(site: Site, item: string): Promise<string> {
  for (const pack of site.names('packs/')) {
    site.flip(pack);
    const content = await site.restored().catch((): Record<string, string> => ({}));
    if (content[item] === 'failed') return pack;
    site.flip(pack);
  }
  return expect.fail('no pack begins with that item');
}

it.each([true, false])(
  'the sample can finish a restore after another phone has pruned the snapshot (own backup: %s)',
  async (backsUp) => {
    const site = new Site();
    const former = await phoneOf(site, 'a', 'b');
    const { id } = await former.backUp();
    const phone = await phoneOf(site);
    await phone.interruptRestore();
    if (backsUp) await phone.backUp();
    rmSync(`${former.media}/b`);
    const { id: others } = await former.backUp();
    expect((await site.device().prune({ keep: 1 })).removed).toContain(id);
    await expect(phone.restore()).rejects.toMatchObject({ code: 'missing' });
    const own = await phone.backUp();
    const database = readFileSync(`${phone.home}/data/messages.db`);
    writeFileSync(`${phone.home}/data/restoring`, `${own.skipped.length > 0 ? own.id : others} database`);
    expect((await phone.restore()).failed).toEqual([]);
    expect(readdirSync(phone.media)).toEqual(backsUp ? ['a', 'b'] : ['a']);
    expect(readFileSync(`${phone.home}/data/messages.db`)).toEqual(database);
    expect(await phone.backUp()).toMatchObject({ gone: [], skipped: [] });
    expect(idsOf(await site.device().list())).toContain(others);
  },
);

it('the sample reports the damage that its scheduled check finds', async () => {
  const site = new Site();
  const phone = await phoneOf(site, 'a');
  await phone.backUp();
  await damage(site, 'media/a');
  await phone.backUp();
  expect(phone.person.tellOfDamage.mock.lastCall?.[0]).toContainEqual(
    expect.objectContaining({ item: 'media/a' }),
  );
});

it('the example messenger keeps its snapshot during a restore, and gives advice if the quota is full', async () => {
  const app = await importSample(readFileSync('examples/messenger.ts', 'utf8'));
  const site = new Site();
  const phone = new Phone(site);
  const backUp = (restoring: boolean, history = phone.history) => {
    phone.marks.push(crypto.randomUUID());
    return app.backUp(history, noise('database', 500), new Map(), phone.marks, restoring, () => {});
  };
  await backUp(false);
  const { id } = await app.restore(phone.history);
  for (let count = 0; count < 8; count += 1) await backUp(true);
  expect((await app.restore(phone.history, id)).id).toBe(id);
  const full = site.device({ ...phone.options, storage: site.withQuota(site.bytes()) });
  await expect(backUp(false, full)).rejects.toThrow('Get more space');
});

it('the sample keeps an item that the restore could not download, and refuses to erase meanwhile', async () => {
  const site = new Site();
  await (await phoneOf(site, 'a', 'b', 'c')).backUp();
  const phone = await phoneOf(site);
  mkdirSync(`${phone.media}/a`);
  expect((await phone.restore()).failed).toMatchObject([{ name: 'media/a' }]);
  rmSync(`${phone.media}/a`, { recursive: true });
  expect(await phone.backUp()).toMatchObject({ gone: [], skipped: [{ name: 'media/a', kept: true }] });
  await expect(phone.erase()).rejects.toThrow('Finish the restore');
});

it.each(['prune', 'erasure'])('the sample reports vanished items even if the %s fails', async (step) => {
  const site = new Site();
  const phone = await phoneOf(site, 'a', 'b');
  await phone.backUp();
  await (await phoneOf(site)).backUp();
  rmSync(`${phone.media}/a`);
  const list: HistoryStorage['list'] = (...given) =>
    (phone.person.tell.mock.calls.length > 1 ? interruptAfter(site.storage, -1) : site.storage).list(
      ...given,
    );
  await expect(step === 'prune' ? phone.backUp({ ...site.storage, list }) : phone.erase()).rejects.toThrow(
    /interrupted|rivals/,
  );
  expect(phone.person.tell.mock.lastCall).toMatchObject([{ gone: [{ name: 'media/a' }] }]);
});

it('the sample deletes older daily backups at a full quota only if the person agrees', async () => {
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

it('the low-level samples of the manual back up and restore', async () => {
  const texts = memoryTexts();
  vi.stubGlobal('localStorage', texts);
  onTestFinished(() => void vi.unstubAllGlobals());
  const { historyOf, backUp, restore } = await importPage('history');
  const site = new Site();
  const history = historyOf(site.vault, KEY, site.storage);
  const items = ['messages.db', 'cat.jpg'].map((name) => ({ name, data: noise(name, 100) }));
  expect(await backUp(history, items, [crypto.randomUUID()])).toMatchObject({ isDefault: true });
  const { messages, photo } = await restore(history);
  const restored = [Buffer.from(messages), await buffer(photo('cat.jpg'))];
  expect(restored).toEqual(items.map(({ data }) => data));
});
