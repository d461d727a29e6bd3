/** Tests which snapshots are pruned in favour of later ones, and what only an explicit call deletes. */
import { buffer } from 'node:stream/consumers';
import { describe, expect, it } from 'vitest';
import type { History, Snapshot } from '../../../src/client/history/index.ts';
import { openHistory } from '../../../src/client/history/node/main.ts';
import {
  absent,
  contentOf,
  database,
  type Given,
  KEY,
  NEW_KEY,
  photo,
  photos,
  restored,
  Site,
} from './site.ts';

const PHOTOS = photos(10, 9000);
const FULL = [database(8), ...PHOTOS];

async function scheduledBackup(history: History, items: readonly Given[], replaces: string[] = []) {
  const result = await history.backup(items, { replaces });
  await history.prune({ keep: 1 });
  return result;
}

async function begin() {
  const site = new Site();
  const phone = site.device({ device: 'first' });
  const stateless = () => openHistory({ storage: site.storage, key: KEY });
  return { site, phone, stateless, id: (await phone.backup(FULL)).id };
}

describe.each(['the same', 'a new', 'a stateless'])('on %s device', (which) => {
  it.each([
    ['most items', FULL.slice(0, 4)],
    ['most bytes', [database(8), ...photos(10, 1).map((item) => ({ ...item, version: '2' }))]],
    ['the messages', [database(1, 'empty'), ...PHOTOS]],
  ])(
    'a backup that lacks %s conflicts with the default snapshot until the app passes "replaces"',
    async (_, items) => {
      const { site, phone, stateless, id } = await begin();
      const kept = which === 'a new' ? site.device() : phone;
      const device = () => (which === 'a stateless' ? stateless() : kept);
      await device().open();
      for (const _ of [1, 2])
        expect(await scheduledBackup(device(), items)).toMatchObject({
          isDefault: false,
          rivals: [{ id, device: 'first' }],
        });
      expect(await site.restored()).toEqual(contentOf(FULL));
      expect((await site.device().open()).rivals).toHaveLength(1);
      await scheduledBackup(device(), items, [id]);
      expect(await phone.list()).toMatchObject([{ isDefault: true, items: items.length }]);
    },
  );
});

it.each([true, false])(
  "a new phone's backup descends from the default snapshot, and the former phone's does not (state: %s)",
  async (hasState) => {
    const { site, phone, stateless, id } = await begin();
    const successor = site.device();
    await restored(await successor.open());
    const later = [database(12), ...PHOTOS.slice(1)];
    await scheduledBackup(hasState ? successor : stateless(), later);
    expect(await phone.list()).toMatchObject([{ parent: id }]);
    expect((await scheduledBackup(hasState ? phone : stateless(), FULL)).isDefault).toBe(false);
    expect(await site.restored()).toEqual(contentOf(later));
  },
);

it.each([true, false])(
  "a backup becomes the default snapshot only once the device's restore has finished (the state is older: %s)",
  async (isOlder) => {
    const { site, phone } = await begin();
    const device = isOlder ? phone : site.device();
    await restored(await device.open(), ({ name }) => name !== 'media/9');
    expect((await scheduledBackup(device, [database(9), ...PHOTOS.slice(0, 9)])).isDefault).toBe(false);
    await restored(await device.open(), ({ name }) => name === 'media/9');
    expect(await scheduledBackup(device, [database(10), ...PHOTOS])).toMatchObject({
      isDefault: true,
      rivals: [],
    });
  },
);

it('a backup descends from the default snapshot again if its photos come back, but not if a new database grows', async () => {
  const { phone } = await begin();
  await scheduledBackup(phone, [database(9)]);
  expect(await scheduledBackup(phone, [database(10), ...PHOTOS])).toMatchObject({
    isDefault: true,
    rivals: [],
  });
  for (const pages of [1, 20])
    expect((await scheduledBackup(phone, [database(pages, 'new'), ...PHOTOS])).isDefault).toBe(false);
});

it('a late restore keeps the snapshot that has the messages which the restore overwrites', async () => {
  const { site } = await begin();
  const phone = site.device();
  const { id } = await scheduledBackup(phone, [database(3, 'new')]);
  await restored(await phone.open());
  expect(await scheduledBackup(phone, [database(9), ...PHOTOS])).toMatchObject({
    isDefault: true,
    rivals: [{ id }],
  });
});

it('prune keeps the largest conflicting snapshots up to keepRivals, and open notices a hidden one', async () => {
  const { site, phone, id } = await begin();
  for (const size of [3, 1, 2, 4]) await site.device().backup([photo(100 + size, size)]);
  await phone.prune({ keep: 1, keepRivals: 2 });
  expect((await phone.list()).map(({ bytes }) => bytes)).toEqual([4, 2, 3, expect.any(Number)]);
  site.objects.delete(`snapshots/${id}`);
  await expect(site.device().open()).rejects.toMatchObject({ code: 'storage-unfaithful' });
  expect((await phone.prune({ keep: 1 })).blockedBy).toEqual([id]);
});

it('prune removes near-duplicate snapshots before the only conflicting snapshot with the earlier messages', async () => {
  const { site, phone, id } = await begin();
  for (const pages of [9, 10, 11, 12]) {
    await expect(phone.open({ signal: AbortSignal.abort() })).rejects.toThrow();
    const { rivals } = await phone.backup([database(pages, 'new'), ...PHOTOS]);
    expect(rivals).toHaveLength(pages - 8);
  }
  await phone.prune({ keep: 1, keepRivals: 1 });
  expect(await phone.list()).toHaveLength(2);
  expect(await site.restored(id)).toEqual(contentOf(FULL));
});

it('prune ranks a conflicting snapshot by its full size if it alone has a large database', async () => {
  const phone = new Site().device({ device: 'first' });
  const album = photos(4, 200_000);
  const { id } = await phone.backup([database(40), ...album]);
  await expect(phone.open({ signal: AbortSignal.abort() })).rejects.toThrow();
  const fewer = album.slice(1);
  await phone.backup([database(60, 'second'), ...fewer]);
  await expect(phone.open({ signal: AbortSignal.abort() })).rejects.toThrow();
  const { rivals } = await phone.backup([database(61, 'third'), ...fewer.slice(1)]);
  expect(rivals).toHaveLength(2);
  await phone.prune({ keep: 1, keepRivals: 1 });
  expect(await phone.list()).toMatchObject([{ isDefault: true }, { id }]);
});

it('delete and deleteHistory work only if a fleet confirms the key, and backups work afterwards', async () => {
  const { site, phone, id } = await begin();
  const second = await phone.backup([...FULL, photo(99)]);
  site.isFleetUp = false;
  await expect(phone.delete(second)).rejects.toMatchObject({ code: 'unreachable' });
  site.isFleetUp = true;
  expect((await site.device().delete(second)).freedBytes).toBeGreaterThan(100_000);
  expect(await phone.list()).toMatchObject([{ id, isDefault: true }]);
  await phone.prune({ keep: 1 });
  await phone.deleteHistory(await phone.usage());
  expect([site.bytes(), await phone.list()]).toEqual([0, []]);
  expect(await scheduledBackup(phone, [photo(1)])).toMatchObject({ isDefault: true, missing: [] });
});

it("a stale tablet that stores its old key again harms none of the later key's photos", async () => {
  const { site, phone: tablet, id } = await begin();
  site.keys.unshift(NEW_KEY);
  await site.device().backup(FULL);
  const [later] = (await tablet.usage()).others;
  await expect(tablet.deleteHistory(later!)).rejects.toMatchObject({ code: 'superseded' });
  site.keys.shift();
  for (let day = 0; day < 10; day += 1) await scheduledBackup(tablet, [database(1, `day ${day}`)], [id]);
  expect(site.names('packs/')).toHaveLength(3);
  await tablet.deleteHistory(await tablet.usage());
  expect(await restored(await site.device({ key: NEW_KEY, vault: undefined }).open())).toEqual(
    contentOf(FULL),
  );
});

it('deleteHistory deletes a history whose keys are lost, but refuses if only one of its two key ids is passed', async () => {
  const { site } = await begin();
  site.keys.unshift(NEW_KEY);
  await site.device().backup(FULL);
  site.keys.splice(0, 2, '03'.repeat(32));
  const phone = site.device();
  await phone.backup([photo(1)]);
  const { others } = await phone.usage();
  await expect(phone.deleteHistory(others[0]!)).rejects.toMatchObject({ code: 'not-allowed' });
  await phone.deleteHistory({ keyId: others.map(({ keyId }) => keyId) });
  expect(await phone.usage()).toMatchObject({ bytes: site.bytes(), others: [] });
  expect(await site.restored()).toEqual(contentOf([photo(1)]));
});

it.each<[string, (snapshot: Snapshot) => Promise<unknown>, boolean]>([
  ['arrives during the backup', (snapshot) => restored(snapshot), true],
  ['was read only from an offset', (snapshot) => buffer(snapshot.stream('media/9', { offset: 5 })), false],
  [
    'the app could not save',
    (snapshot) => snapshot.restore((_, pieces) => buffer(pieces), { confirm: async () => new Set() }),
    false,
  ],
])('backup does not count a photo as deleted if it %s', async (_, fetch, isLate) => {
  const phone = (await begin()).site.device();
  const snapshot = await phone.open();
  await restored(snapshot, ({ name }) => name !== 'media/9');
  if (!isLate) await fetch(snapshot);
  const data = async () => (isLate ? fetch(snapshot).then(() => []) : []);
  expect((await phone.backup([...FULL.slice(0, -1), { name: 'note', data }])).isDefault).toBe(false);
});

it('a backup that has lost the messages keeps its parent snapshot, despite another database or a damaged manifest', async () => {
  const { site, phone } = await begin();
  const index = { ...database(20, 'index'), name: 'index' };
  const { id } = await phone.backup([...FULL, index]);
  site.flip(`manifests/${(await phone.backup([...FULL, index])).id}`);
  await scheduledBackup(phone, [database(1, 'new'), ...PHOTOS, index]);
  expect(await site.restored(id)).toEqual(contentOf([...FULL, index]));
});

it.each([
  ['a new database', true, 8, 1],
  ['a day of messages', false, 8, 0],
  ['a day of messages, in a large database', true, 80, 0],
])(
  'backup keeps the earlier snapshot of a small database only if open() was interrupted: %s',
  async (_, isInterrupted, pages, rivals) => {
    const phone = new Site().device();
    await scheduledBackup(phone, [database(pages)]);
    if (isInterrupted) await expect(phone.open({ signal: AbortSignal.abort() })).rejects.toThrow('aborted');
    await phone.open();
    for (const added of [1, 2]) {
      const result = await scheduledBackup(phone, [database(pages + added)]);
      expect([result.isDefault, result.rivals.length]).toEqual([true, rivals]);
    }
  },
);

it.each([true, false])(
  'after a rotation, backup keeps the last copy of an unreadable photo only if the device had restored it: %s',
  async (isRestored) => {
    const { site } = await begin();
    site.keys.unshift(NEW_KEY);
    const phone = site.device();
    await restored(await phone.open(), ({ name }) => isRestored || name !== 'media/9');
    const vanished = { name: 'media/9', data: () => Promise.reject(new Error('gone')) };
    expect(await phone.backup([...FULL.slice(0, -1), vanished], { skipUnreadable: true })).toMatchObject({
      isDefault: isRestored,
      skipped: [{ kept: isRestored }],
    });
    expect(await site.restored()).toEqual(contentOf(FULL));
  },
);

it.each([
  ['a small database', 8, database(9)],
  ['a large one that shares under a tenth', 40, { ...database(40), data: database(40).data.fill(0, 8192) }],
])('after an interrupted restore, backup keeps the earlier snapshot of %s', async (_, pages, next) => {
  const phone = new Site().device();
  const { id } = await scheduledBackup(phone, [database(pages)]);
  const snapshot = await phone.open();
  await expect(snapshot.restore(() => Promise.reject(new Error('interrupted')))).rejects.toThrow(
    'interrupted',
  );
  expect(await scheduledBackup(phone, [next])).toMatchObject({ isDefault: true, rivals: [{ id }] });
});

it.each(['voice/1', 'voice'])(
  'backup does not count %s as deleted if it is unreadable and its last copy is lost',
  async (name) => {
    const site = new Site();
    const phone = site.device();
    const { id } = await phone.backup([...FULL, { ...photo(99, 9), name: 'voice/1' }]);
    for (const object of site.objects.keys()) if (object.startsWith('packs/')) site.objects.delete(object);
    const result = await phone.backup([...FULL, { ...absent(photo(99)), name }], { skipUnreadable: true });
    expect(result).toMatchObject({ skipped: [{ kept: false }], isDefault: false, rivals: [{ id }] });
  },
);

it.each([
  [8, 1],
  [80, 0],
])(
  'a backup of a database of %i pages that has shrunk a little leaves %i conflicting snapshots',
  async (pages, rivals) => {
    const phone = new Site().device();
    await scheduledBackup(phone, [database(pages)]);
    const result = await scheduledBackup(phone, [database(pages - 1)]);
    expect([result.isDefault, result.rivals.length]).toEqual([true, rivals]);
  },
);
