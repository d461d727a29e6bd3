/**
 * Tests scenarios in which a restore does not become the device's data, or displaces it
 * (src/client/history/unmarked/README.md, "Lineage").
 */
import { buffer } from 'node:stream/consumers';
import { describe, expect, it } from 'vitest';
import { restoreFiles } from '../../../src/client/history/files/restore-files.ts';
import { type History, openHistory, type Snapshot } from '../../../src/client/history/index.ts';
import { nodeFileSystem } from '../../../src/client/history/node/file-system.ts';
import { restoreToFolder } from '../../../src/client/history/node/index.ts';
import { newFolder } from './samples.ts';
import { killed } from './scenarios.ts';
import { backUpTwiceAndPrune } from './scheduled-backups.ts';
import { contentOf, database, type Given, MIB, noise, photo, photos, restored, Site } from './site.ts';

const COMMON = photos(10, 100);
const EXTRA = [20, 21, 22].map((seed) => photo(seed, 100));
const interruptInPlan = (snapshot: Snapshot) =>
  expect(snapshot.restore(killed, { plan: killed })).rejects.toThrow('interrupted');

/**
 * Backs up twice and prunes.
 * @returns the names of the wanted items whose content no snapshot has afterwards
 */
async function lostAfterPrune(
  site: Site,
  history: History,
  items: readonly Given[],
  wanted: readonly Given[],
) {
  await backUpTwiceAndPrune(history, items);
  const kept = new Set<string>();
  for (const { id } of await history.list())
    for (const digest of Object.values(await site.restored(id))) kept.add(digest);
  return Object.entries(contentOf(wanted)).flatMap(([name, digest]) => (kept.has(digest) ? [] : [name]));
}

async function verdicts(history: History, items: readonly Given[]) {
  const all: string[] = [];
  for (const _ of [1, 2]) {
    const { isDefault, rivals = [] } = await history.backup(items);
    all.push(`${isDefault ? 'default' : 'not default'}, ${rivals.length} rivals`);
  }
  return all.join('; ');
}
const NO_RIVAL = 'default, 0 rivals; default, 0 rivals';

describe('exporting a snapshot loses no data, if', () => {
  it.each([
    ['its last snapshot is there', false, false],
    ['its last snapshot is pruned', true, false],
    ['with a database, its last snapshot is there', false, true],
    ['with a database, its last snapshot is pruned', true, true],
  ])('an old phone exports the default (%s)', async (_, isPruned, hasDatabase) => {
    const site = new Site();
    const [old, next] = [site.device(), site.device()];
    const mine = [...(hasDatabase ? [database(40)] : []), ...COMMON];
    const theirs = [...(hasDatabase ? [database(60)] : []), ...COMMON, ...EXTRA];
    await old.backup(mine);
    await restored(await next.open());
    await next.backup(theirs);
    if (isPruned) await next.prune({ keep: 1 });
    await restoreToFolder(await old.open(), newFolder());
    expect(await lostAfterPrune(site, old, mine, theirs)).toEqual([]);
  });

  it('both devices have given the same names to different new items', async () => {
    const site = new Site();
    const note = (at: number, by: string) => ({ name: `notes/${at}`, data: noise(by + at, 100) });
    const theirs = [1, 2, 3].map((at) => note(at, 'theirs'));
    const { id } = await site.device().backup([...COMMON, ...theirs]);
    const phone = site.device();
    await phone.backup(COMMON);
    await restoreToFolder(await phone.open({ id }), newFolder());
    const mine = [...COMMON, note(1, 'mine'), note(2, 'mine')];
    expect(await lostAfterPrune(site, phone, mine, theirs)).toEqual([]);
  });

  it('an item was only shown, and a later restore brings it among others', async () => {
    const site = new Site();
    const [other, phone] = [site.device(), site.device()];
    const first = await other.backup([...COMMON, EXTRA[0]!]);
    await phone.backup(COMMON);
    await (await phone.open(first)).read('media/20');
    await restored(await phone.open(await other.backup([...COMMON, ...EXTRA])));
    const mine = [...COMMON, ...EXTRA.slice(1)];
    expect((await phone.backup(mine)).rivals).toHaveLength(1);
    expect(await lostAfterPrune(site, phone, mine, EXTRA)).toEqual([]);
  });
});

describe('deleting files to make room for a restore loses no data, if', () => {
  it.each(['an earlier snapshot', 'a rival'])(
    'the app deletes its files in "plan" to restore %s, and is killed',
    async (which) => {
      const site = new Site();
      const phone = site.device();
      const { id } = await (which === 'a rival'
        ? site.device().backup([...COMMON, photo(70, 100)])
        : phone.backup(COMMON));
      await phone.backup([...COMMON, ...EXTRA]);
      // The app has deleted the three newest files.
      await interruptInPlan(await phone.open({ id }));
      expect(await lostAfterPrune(site, phone, COMMON, EXTRA)).toEqual([]);
    },
  );

  it('the app deletes its files to restore an earlier snapshot, and the restore finishes', async () => {
    const site = new Site();
    const phone = site.device();
    const { id } = await phone.backup(COMMON);
    await phone.backup([...COMMON, ...EXTRA]);
    await restored(await phone.open({ id }));
    expect(await lostAfterPrune(site, phone, COMMON, EXTRA)).toEqual([]);
  });

  it.each([
    ['for the first time', false],
    ['after an interrupted try', true],
  ])('a restore deletes files in "plan" while a backup uploads, and is killed (%s)', async (_, isSecond) => {
    const site = new Site();
    const phone = site.device();
    await phone.backup(COMMON);
    const snapshot = await phone.open();
    if (isSecond) await interruptInPlan(snapshot);
    const slow = photo(99, 100);
    await phone.backup([...COMMON, { ...slow, data: () => interruptInPlan(snapshot).then(() => slow.data) }]);
    expect(await lostAfterPrune(site, phone, [...COMMON.slice(3), slow], COMMON)).toEqual([]);
  });
});

describe('which items count as restored', () => {
  it('an item in "failed" does not count as restored', async () => {
    const site = new Site();
    const [other, phone] = [site.device(), site.device()];
    const rest = photos(4, MIB / 2);
    const video = photo(50, 1000);
    await other.backup(rest);
    const before = new Set(site.names('packs/'));
    await other.backup([...rest, video]);
    for (const name of site.names('packs/')) if (!before.has(name)) site.flip(name);
    // The app has the complete partial file, and renames it only once the pieces have ended.
    const { failed } = await (await phone.open()).restore((_, pieces) => buffer(pieces), {
      offset: ({ name, bytes }) => (name === video.name ? bytes : 0),
    });
    expect(failed.map(({ name }) => name)).toEqual([video.name]);
    expect((await phone.backup(rest)).rivals).toHaveLength(1);
  });

  it('an item that was read but not used creates a conflict only with the snapshots that have it', async () => {
    const site = new Site();
    const { id } = await site.device().backup([...COMMON, ...EXTRA]);
    const phone = site.device();
    await phone.backup(COMMON);
    await (await phone.open({ id })).read('media/20');
    expect((await phone.backup(COMMON)).rivals).toMatchObject([{ id }]);
  });

  it('a database that was only read is kept if the app backs up another one', async () => {
    const site = new Site();
    await site.device().backup([database(40), ...COMMON]);
    const phone = site.device();
    await (await phone.open()).read('db');
    expect((await phone.backup([database(41, 'other'), ...COMMON])).rivals).toHaveLength(1);
  });

  it('an item that an interrupted restore compared while planning must be compared again', async () => {
    const site = new Site();
    const phone = site.device();
    await phone.backup(COMMON);
    const snapshot = await phone.open();
    const plan = () => snapshot.compare('media/0', COMMON[0]!.data).then(killed);
    await expect(snapshot.restore(killed, { plan })).rejects.toThrow('interrupted');
    await restored(snapshot, ({ name }) => name === 'media/1');
    expect(await lostAfterPrune(site, phone, COMMON.slice(1), COMMON)).toEqual([]);
  });

  it('the last files of a restore count as restored, even on a slow disk', async () => {
    const site = new Site();
    await site.device().backup(COMMON);
    const phone = site.device();
    const syncFile = () => new Promise<void>((done) => setTimeout(done, 300));
    await restoreFiles({ ...nodeFileSystem, syncFile }, await phone.open(), newFolder(), {});
    expect(await verdicts(phone, COMMON.slice(0, -1))).toBe(NO_RIVAL);
  });

  it.each([100, 600_000])(
    'a file of %i bytes counts as restored, even if its write begins late',
    async (bytes) => {
      const site = new Site();
      const items = [photo(1, 2 * bytes), photo(2, bytes), photo(3, bytes)];
      await site.device().backup(items);
      const phone = site.device();
      const write: typeof nodeFileSystem.write = (...given) =>
        new Promise((done) => setTimeout(done, 20)).then(() => nodeFileSystem.write(...given));
      await restoreFiles({ ...nodeFileSystem, write }, await phone.open(), newFolder(), {});
      expect(await verdicts(phone, items.slice(0, -1))).toBe(NO_RIVAL);
    },
  );

  it('a skipped item does not count as restored, even in a process without saved state', async () => {
    const site = new Site();
    const many = photos(20, 100);
    await site.device().backup(many);
    const phone = openHistory({ storage: site.storage, key: site.keys[0]! });
    await restored(await phone.open(), ({ name }) => name !== 'media/0');
    expect((await phone.backup(many.slice(1))).rivals).toHaveLength(1);
  });
});
