/**
 * Tests which data a device treats as its own after damage, interrupted backups and restores
 * (src/client/history/unmarked/README.md, "Lineage").
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { describe, expect, it } from 'vitest';
import { memoryTexts } from '../../../src/client/device-state/versioned-json.ts';
import { newFolder } from './samples.ts';
import { day, interruptibleDevice, isKept, killed, NO_RIVAL, pages } from './scenarios.ts';
import { backUpTwiceAndPrune } from './scheduled-backups.ts';
import { database, type Given, noise, photo, photos, restored, Site } from './site.ts';

const COMMON = photos(10, 100);
const X = photo(20, 100);

it("backup treats only restored items as unused, if the record of the device's last snapshot is damaged", async () => {
  const site = new Site();
  const history = site.device();
  await history.backup([database(50), ...COMMON]);
  site.flip(`snapshots/${(await history.backup([database(50), ...COMMON])).id}`);
  const items = [...COMMON, photo(20, 100)];
  const { id } = await site.device().backup([database(50), ...items]);
  await (await history.open({ id })).read('media/20');
  expect(await history.backup([database(51), ...items])).toMatchObject({ isDefault: true, rivals: [] });
});

it('backup descends from the snapshot before one with a damaged record, even if the database has changed', async () => {
  const site = new Site();
  const history = site.device();
  await history.backup([database(50)]);
  site.flip(`snapshots/${(await history.backup([database(51)])).id}`);
  expect(await history.backup([database(52)])).toMatchObject({ isDefault: true, rivals: [] });
});

it('backup does not mistake a conflicting snapshot for the parent of a snapshot with a damaged record', async () => {
  const site = new Site();
  const [mine, theirs] = [site.device({ device: 'iPhone' }), site.device({ device: 'iPhone' })];
  await theirs.backup([...COMMON, photo(20, 100)]);
  site.flip(`snapshots/${(await mine.backup(COMMON)).id}`);
  await mine.backup(COMMON);
  await mine.prune({ keep: 1 });
  expect(await isKept(site, photo(20, 100))).toBe(true);
});

describe('after a backup that was interrupted once its snapshot record was uploaded', () => {
  it("a new phone's next backup descends from that snapshot, even without a photo taken since the restore", async () => {
    const site = new Site();
    await site.device().backup([day(1), ...COMMON]);
    const { history, interruptBackup } = interruptibleDevice(site);
    await restored(await history.open());
    await interruptBackup([day(2), ...COMMON, photo(20, 100)]);
    expect(await history.list()).toHaveLength(2);
    expect(await backUpTwiceAndPrune(history, [day(3), ...COMMON])).toMatchObject(NO_RIVAL);
  });

  it('a phone can restore that snapshot and descend from it, even if the previous snapshot is pruned', async () => {
    const { history, interruptBackup } = interruptibleDevice(new Site());
    await history.backup([database(50)]);
    await interruptBackup([database(51)]);
    await history.prune({ keep: 1 });
    await restored(await history.open());
    expect(await backUpTwiceAndPrune(history, [database(52)])).toMatchObject(NO_RIVAL);
  });
});

describe('a backup after a rollback to an ancestor becomes the default, and the later snapshot is kept', () => {
  const later = day(2);

  it.each(['before', 'during', 'interrupted'])(
    'if the same pages change again (the later backup: %s)',
    async (when) => {
      const site = new Site();
      const { history, interruptBackup } = interruptibleDevice(site);
      const { id } = await history.backup([day(1)]);
      const goBack = async () => restored(await history.open({ id }));
      const data = async () => {
        if (when === 'during') await goBack();
        return later.data;
      };
      await (when === 'interrupted' ? interruptBackup([later]) : history.backup([{ ...later, data }]));
      if (when !== 'during') await goBack();
      expect(await backUpTwiceAndPrune(history, [day(3)])).toMatchObject({ isDefault: true });
      expect(await isKept(site, later)).toBe(true);
    },
  );

  it('if other pages change', async () => {
    const history = new Site().device();
    const { id } = await history.backup([day(1)]);
    await history.backup([later]);
    await restored(await history.open({ id }));
    const outcome = await backUpTwiceAndPrune(history, [pages('header 3', 'leaf 1')]);
    expect(outcome).toMatchObject({ isDefault: true, rivals: 1 });
  });
});

describe("exporting another phone's snapshot keeps that phone's item", () => {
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
    await backUpTwiceAndPrune(mine, [...COMMON, ...after]);
    expect(await isKept(site, item)).toBe(true);
  });
});

it('backup creates no conflict if the person deletes just half of the newly restored items', async () => {
  const site = new Site();
  const { id } = await site.device().backup([...COMMON, photo(20, 100), photo(21, 100)]);
  const history = site.device();
  await history.backup(COMMON);
  await restored(await history.open({ id }));
  expect(await backUpTwiceAndPrune(history, [...COMMON, photo(20, 100)])).toMatchObject(NO_RIVAL);
});

it('the items that a partial restore left out affect only the first backup afterwards', async () => {
  const site = new Site();
  const { id } = await site.device().backup([database(50), photo(20, 100)]);
  const history = site.device();
  await restored(await history.open(), ({ name }) => name === 'db');
  await history.backup([database(50), ...COMMON]);
  const { rivals } = await history.backup([database(50), ...COMMON.slice(1)]);
  expect(rivals.map((rival) => rival.id)).toEqual([id]);
});

it('a device does not mistake its own snapshot for a restored one whose record is damaged', async () => {
  const site = new Site();
  const history = site.device();
  const own = await history.backup(COMMON);
  const other = await site.device().backup([photo(20, 100), photo(21, 100)]);
  const only = ({ name }: { name: string }) => name === 'media/0';
  await expect((await history.open({ id: own.id })).restore(killed, { only })).rejects.toThrow('interrupted');
  await (await history.open({ id: other.id })).read('media/20');
  const items = [...COMMON.slice(1), photo(20, 100)];
  await history.backup(items);
  site.flip(`snapshots/${other.id}`);
  expect((await history.backup(items)).rivals.map(({ id }) => id)).toContain(own.id);
});

it.each([false, true])(
  'prune keeps a conflicting snapshot that "replaces" did not name (last record damaged: %s)',
  async (isDamaged) => {
    const site = new Site();
    const kept = await site.device().backup([...COMMON, X]);
    const replaced = await site.device().backup([...COMMON.slice(1), X, photo(21, 100)]);
    const history = site.device();
    const last = await history.backup(COMMON, { replaces: [replaced.id] });
    expect(last.rivals.map(({ id }) => id)).toEqual([kept.id]);
    if (isDamaged) site.flip(`snapshots/${last.id}`);
    await backUpTwiceAndPrune(history, COMMON);
    expect(await isKept(site, X)).toBe(true);
  },
);

it('after a rollback, the newer snapshot is kept even if the restored one is pruned before the next backup', async () => {
  const site = new Site();
  const history = site.device();
  const { id } = await history.backup([day(1), ...COMMON]);
  await history.backup([day(2), ...COMMON, X]);
  await restored(await history.open({ id }));
  await history.prune({ keep: 1 });
  await backUpTwiceAndPrune(history, [day(3), ...COMMON]);
  expect([await isKept(site, day(2)), await isKept(site, X)]).toEqual([true, true]);
});

it('a newer snapshot is kept if a new phone restores it, then rolls back to an older one that is later pruned', async () => {
  const site = new Site();
  const [former, history] = [site.device(), site.device()];
  const { id } = await former.backup(COMMON);
  await former.backup([...COMMON, X]);
  await restored(await history.open());
  await restored(await history.open({ id }));
  await former.prune({ keep: 1 });
  await backUpTwiceAndPrune(history, COMMON);
  expect(await isKept(site, X)).toBe(true);
});

it.each(['delete', 'wal'])(
  'the later snapshot is kept after a rollback of a real SQLite database (%s)',
  async (mode) => {
    const folder = newFolder();
    const after = (before: Given | undefined, sql: string): Given => {
      const path = join(folder, 'db');
      writeFileSync(path, before?.data ?? '');
      const db = new DatabaseSync(path);
      db.exec(`pragma journal_mode=${mode}; ${sql}`);
      db.close();
      return { name: 'db', inPlace: true, data: readFileSync(path) };
    };
    const first = after(
      undefined,
      `create table m(t); with recursive n(i) as (select 1 union all select i+1 from n where i<3000)
     insert into m select printf('%0100d', i) from n`,
    );
    const later = after(first, "insert into m values('only in the later snapshot')");
    const site = new Site();
    const history = site.device();
    const { id } = await history.backup([first]);
    await history.backup([later]);
    await restored(await history.open({ id }));
    await backUpTwiceAndPrune(history, [after(first, "insert into m values('another')")]);
    expect(await isKept(site, later)).toBe(true);
  },
);

it('backup creates no conflict if a new phone displays a photo after an interrupted backup', async () => {
  const site = new Site();
  await site.device().backup([day(1), ...COMMON]);
  const { history, interruptBackup } = interruptibleDevice(site);
  const snapshot = await history.open();
  await restored(snapshot, ({ name }) => name === 'db');
  await interruptBackup([day(2), ...COMMON]);
  await (await history.open()).read('media/3');
  expect(await backUpTwiceAndPrune(history, [day(3), ...COMMON])).toMatchObject(NO_RIVAL);
});

it('backup creates no conflict if a new phone displays a photo during its first backup', async () => {
  const site = new Site();
  await site.device().backup([day(1), ...COMMON]);
  const history = site.device();
  const snapshot = await history.open();
  await restored(snapshot, ({ name }) => name === 'db');
  const data = () => snapshot.read('media/3').then(() => day(2).data);
  expect((await history.backup([{ ...day(2), data }, ...COMMON])).rivals).toEqual([]);
  expect(await backUpTwiceAndPrune(history, [day(3), ...COMMON])).toMatchObject(NO_RIVAL);
});

it("the device's saved state stops growing if backups keep failing before they upload their record", async () => {
  const state = memoryTexts();
  const { history, interruptBackup } = interruptibleDevice(new Site(), false, state);
  for (let round = 0; round < 8; round++) await history.backup(COMMON);
  const sizes: number[] = [];
  for (let round = 1; round <= 40; round++) {
    await interruptBackup(COMMON);
    if (round % 20 === 0) sizes.push((await state.getItem('holdfast.history.main.activity'))!.length);
  }
  expect(sizes[1]).toBe(sizes[0]);
});

it('backup falls back to the newest ancestor of a damaged record, even after a read from an older one', async () => {
  const site = new Site();
  const history = site.device();
  const old = await history.backup(COMMON);
  await history.backup([...COMMON, day(1), X]);
  await (await history.open({ id: old.id })).read('media/3');
  site.flip(`snapshots/${(await history.backup([...COMMON, day(2), X])).id}`);
  expect(await backUpTwiceAndPrune(history, [...COMMON, day(3)])).toMatchObject(NO_RIVAL);
});

it('backup does not fall back to an ancestor of a last snapshot that the person has deleted', async () => {
  const history = new Site().device();
  await history.backup([...COMMON, X]);
  await history.delete({ id: (await history.backup(COMMON)).id });
  expect((await backUpTwiceAndPrune(history, COMMON)).kept).toContain(X.name);
});

it('a device still knows its last snapshot after a backup whose record was never uploaded', async () => {
  const { history, interruptBackup } = interruptibleDevice(new Site(), false);
  await history.backup([database(50)]);
  await interruptBackup([database(51)]);
  await restored(await history.open());
  expect(await backUpTwiceAndPrune(history, [database(52)])).toMatchObject(NO_RIVAL);
});

it('a backup stops tracking its unrestored items even while another history is being restored', async () => {
  const [history, other] = [new Site().device(), new Site().device()];
  await other.backup([X]);
  await history.backup([...COMMON, X]);
  await expect((await history.open()).restore(killed, { plan: killed })).rejects.toThrow('interrupted');
  const plan = () => history.backup([...COMMON, X]).then(() => new Map());
  await (await other.open()).restore(killed, { plan });
  expect(await backUpTwiceAndPrune(history, COMMON)).toMatchObject(NO_RIVAL);
});

it('backup creates no conflict if the person deletes a note that an interrupted backup had edited', async () => {
  const note = (seed: string): Given => ({ name: 'note', data: noise(seed, 100) });
  const { history, interruptBackup } = interruptibleDevice(new Site(), true);
  await history.backup([...COMMON, note('old')]);
  await interruptBackup([...COMMON, note('edited')]);
  expect(await backUpTwiceAndPrune(history, COMMON)).toMatchObject(NO_RIVAL);
});

it('backup descends from a snapshot restored in two steps, even if a shared photo is deleted in between', async () => {
  const site = new Site();
  const history = site.device();
  const late = photo(21, 100);
  await history.backup([...COMMON, X]);
  const { id } = await site.device().backup([...COMMON, X, late]);
  await restored(await history.open({ id }), ({ name }) => name === X.name);
  await history.backup(COMMON);
  await restored(await history.open({ id }), ({ name }) => name === late.name);
  expect(await backUpTwiceAndPrune(history, [...COMMON, late])).toMatchObject(NO_RIVAL);
});
