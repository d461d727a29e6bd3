/** Which data a device takes for its own after damage, cut backups and restores (docs/spec/history.md, "Lineage"). */
import { describe, expect, it } from 'vitest';
import { twoNights } from './nights.ts';
import { database, digestOf, type Given, noise, photo, photos, restored, Site } from './site.ts';

const COMMON = photos(10, 100);
const killed = () => Promise.reject(new Error('cut'));

/** A large database that begins with these pages. */
function pages(...first: string[]): Given {
  const texts = [...first, ...Array.from({ length: 40 }, (_, at) => `page ${at}`)];
  return { name: 'db', inPlace: true, data: Buffer.concat(texts.map((text) => noise(text, 8192))) };
}

async function isKept(site: Site, { name, data }: Given): Promise<boolean> {
  for (const { id } of await site.device().list())
    if ((await site.restored(id))[name] === digestOf(data)) return true;
  return false;
}

/** A device whose backup can be cut after its record has arrived, and before it learns that. */
function deviceWithCuts(site: Site) {
  let cut: AbortController | undefined;
  const put: typeof site.storage.put = async (name, bytes, call) => {
    await site.storage.put(name, bytes, call);
    if (cut === undefined || !name.startsWith('snapshots/')) return;
    cut.abort();
    await killed();
  };
  const history = site.device({ storage: { ...site.storage, put } });
  async function cutBackup(items: readonly Given[]) {
    cut = new AbortController();
    await expect(history.backup(items, { signal: cut.signal })).rejects.toThrow();
    cut = undefined;
  }
  return { history, cutBackup };
}

it('takes only restored items for unused, if the own last record is damaged', async () => {
  const site = new Site();
  const history = site.device();
  await history.backup([database(50), ...COMMON]);
  site.flip(`snapshots/${(await history.backup([database(50), ...COMMON])).id}`);
  const items = [...COMMON, photo(20, 100)];
  const { id } = await site.device().backup([database(50), ...items]);
  await (await history.open({ id })).read('media/20');
  expect(await history.backup([database(51), ...items])).toMatchObject({ isDefault: true, rivals: [] });
});

it('continues the snapshot before a damaged record, although the database has changed', async () => {
  const site = new Site();
  const history = site.device();
  await history.backup([database(50)]);
  site.flip(`snapshots/${(await history.backup([database(51)])).id}`);
  expect(await history.backup([database(52)])).toMatchObject({ isDefault: true, rivals: [] });
});

it('takes no rival for the snapshot before a damaged record', async () => {
  const site = new Site();
  const [mine, theirs] = [site.device({ device: 'iPhone' }), site.device({ device: 'iPhone' })];
  await theirs.backup([...COMMON, photo(20, 100)]);
  site.flip(`snapshots/${(await mine.backup(COMMON)).id}`);
  await mine.backup(COMMON);
  await mine.prune({ keep: 1 });
  expect(await isKept(site, photo(20, 100))).toBe(true);
});

describe('after a backup that was cut when its record had arrived', () => {
  const NO_RIVAL = { isDefault: true, rivals: 0 };

  it('a new phone continues it, also without a photo that it has taken since its restore', async () => {
    const site = new Site();
    await site.device().backup([pages('header 1', 'leaf 1'), ...COMMON]);
    const { history, cutBackup } = deviceWithCuts(site);
    await restored(await history.open());
    await cutBackup([pages('header 2', 'leaf 2'), ...COMMON, photo(20, 100)]);
    expect(await history.list()).toHaveLength(2);
    expect(await twoNights(history, [pages('header 3', 'leaf 3'), ...COMMON])).toMatchObject(NO_RIVAL);
  });

  it('a phone restores and continues it, although the one before is pruned', async () => {
    const { history, cutBackup } = deviceWithCuts(new Site());
    await history.backup([database(50)]);
    await cutBackup([database(51)]);
    await history.prune({ keep: 1 });
    await restored(await history.open());
    expect(await twoNights(history, [database(52)])).toMatchObject(NO_RIVAL);
  });
});

describe('a phone that goes back to an ancestor has the default, and keeps the later snapshot', () => {
  const later = pages('header 2', 'leaf 2');

  it.each(['before', 'during', 'cut'])(
    'if the same pages change again (the later backup: %s)',
    async (when) => {
      const site = new Site();
      const { history, cutBackup } = deviceWithCuts(site);
      const { id } = await history.backup([pages('header 1', 'leaf 1')]);
      const goBack = async () => restored(await history.open({ id }));
      const data = async () => {
        if (when === 'during') await goBack();
        return later.data;
      };
      await (when === 'cut' ? cutBackup([later]) : history.backup([{ ...later, data }]));
      if (when !== 'during') await goBack();
      expect(await twoNights(history, [pages('header 3', 'leaf 3')])).toMatchObject({ isDefault: true });
      expect(await isKept(site, later)).toBe(true);
    },
  );

  it('if other pages change', async () => {
    const history = new Site().device();
    const { id } = await history.backup([pages('header 1', 'leaf 1')]);
    await history.backup([later]);
    await restored(await history.open({ id }));
    const night = await twoNights(history, [pages('header 3', 'leaf 1')]);
    expect(night).toMatchObject({ isDefault: true, rivals: 1 });
  });
});

describe("an export keeps the other phone's item", () => {
  const note = (seed: string): Given => ({ name: 'note', data: noise(seed, 100) });
  const calls = (seed: string): Given => ({
    name: 'calls.db',
    inPlace: true,
    data: Buffer.concat([noise('schema', 8192), noise(seed, 8192)]),
  });

  it.each<[string, Given[], Given, Given[]]>([
    ['if this phone deletes its own earlier one', [note('old')], note('edited'), []],
    ['if this phone makes its own, with one page alike', [], calls('theirs'), [calls('mine')]],
  ])('%s', async (_, before, item, after) => {
    const site = new Site();
    const [mine, theirs] = [site.device(), site.device()];
    await mine.backup([...COMMON, ...before]);
    await restored(await theirs.open());
    await theirs.backup([...COMMON, item]);
    await restored(await mine.open());
    await twoNights(mine, [...COMMON, ...after]);
    expect(await isKept(site, item)).toBe(true);
  });
});

describe('"replaces" with an unreadable item', () => {
  const [mine, theirs] = [database(40, 'mine'), database(40, 'theirs')];

  it.each<[string, Given, boolean]>([
    ['keeps a snapshot that has the only copy', photo(20, 100), true],
    ['keeps it if the last copy is from before the merge', mine, true],
    ['gives it up if the last copy is the same', COMMON[0]!, false],
  ])('%s', async (_, unreadable, stays) => {
    const site = new Site();
    const history = site.device();
    await history.backup([mine, ...COMMON]);
    const { id } = await site.device().backup([theirs, ...COMMON, photo(20, 100)]);
    const items = [mine, ...COMMON, photo(20, 100)].map((item) =>
      item.name === unreadable.name ? { ...item, version: '2', data: killed } : item,
    );
    const { skipped, isDefault } = await history.backup(items, { skipUnreadable: true, replaces: [id] });
    expect([skipped.length, isDefault]).toEqual([1, true]);
    await history.prune({ keep: 1 });
    expect((await history.list()).some((info) => info.id === id)).toBe(stays);
  });
});

it('makes no rival if the person deletes just half of what the device has gained', async () => {
  const site = new Site();
  const { id } = await site.device().backup([...COMMON, photo(20, 100), photo(21, 100)]);
  const history = site.device();
  await history.backup(COMMON);
  await restored(await history.open({ id }));
  expect(await twoNights(history, [...COMMON, photo(20, 100)])).toMatchObject({ isDefault: true, rivals: 0 });
});

it('forgets that a restore was whole once a backup has judged it', async () => {
  const site = new Site();
  const { id } = await site.device().backup([database(50), photo(20, 100)]);
  const history = site.device();
  await restored(await history.open(), ({ name }) => name === 'db');
  await history.backup([database(50), ...COMMON]);
  const { rivals } = await history.backup([database(50), ...COMMON.slice(1)]);
  expect(rivals.map((rival) => rival.id)).toEqual([id]);
});

it('takes no snapshot of its own for a restored one whose record is damaged', async () => {
  const site = new Site();
  const history = site.device();
  const own = await history.backup(COMMON);
  const other = await site.device().backup([photo(20, 100), photo(21, 100)]);
  const only = ({ name }: { name: string }) => name === 'media/0';
  await expect((await history.open({ id: own.id })).restore(killed, { only })).rejects.toThrow('cut');
  await (await history.open({ id: other.id })).read('media/20');
  const items = [...COMMON.slice(1), photo(20, 100)];
  await history.backup(items);
  site.flip(`snapshots/${other.id}`);
  expect((await history.backup(items)).rivals.map(({ id }) => id)).toContain(own.id);
});
