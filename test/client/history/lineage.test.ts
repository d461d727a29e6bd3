/** Tests what a prune keeps, and what only an explicit call deletes. */
import { expect, it } from 'vitest';
import {
  absent,
  contentOf,
  database,
  type Given,
  type MarkingHistory,
  NEW_KEY,
  photo,
  photos,
  restored,
  Site,
} from './site.ts';

const PHOTOS = photos(10, 9000);
const FULL = [database(8), ...PHOTOS];

async function scheduledBackup(history: MarkingHistory, items: readonly Given[], replaces: string[] = []) {
  const result = await history.backup(items, { replaces });
  await history.prune({ keep: 1 });
  return result;
}

async function begin() {
  const site = new Site();
  const phone = site.device({ device: 'first' });
  return { site, phone, id: (await phone.backup(FULL)).id };
}

it('prune keeps every conflicting snapshot, and open notices a hidden one', async () => {
  const { site, phone, id } = await begin();
  for (let count = 1; count <= 12; count += 1) await site.device().backup([photo(100 + count, count)]);
  await phone.prune({ keep: 1 });
  expect(await phone.list()).toHaveLength(13);
  site.objects.delete(`snapshots/${id}`);
  await expect(site.device().open()).rejects.toMatchObject({ code: 'storage-unfaithful' });
  expect((await phone.prune({ keep: 1 })).blockedBy).toEqual([id]);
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

it('a tablet that goes back to an old key cannot prune or delete the backups made under the later key', async () => {
  const { site, phone: tablet, id } = await begin();
  site.keys.unshift(NEW_KEY);
  const phone = site.device();
  await restored(await phone.open({ id }));
  await phone.backup(FULL);
  const [later] = (await tablet.usage()).others;
  await expect(tablet.deleteHistory(later!)).rejects.toMatchObject({ code: 'superseded' });
  site.keys.shift();
  for (let day = 0; day < 10; day += 1) await scheduledBackup(tablet, [database(1, `day ${day}`)], [id]);
  // Each of the three snapshots that are left has a pack of data, and one with its list of items.
  expect(site.names('packs/')).toHaveLength(6);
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

it.each(['voice/1', 'voice'])(
  'backup does not count %s as deleted if it is unreadable and its last copy is lost',
  async (name) => {
    const site = new Site();
    const phone = site.device();
    const { id } = await phone.backup([...FULL, { ...photo(99, 9), name: 'voice/1' }]);
    for (const object of site.objects.keys()) if (object.startsWith('packs/')) site.objects.delete(object);
    const result = await phone.backup([...FULL, { ...absent(photo(99)), name }], { skipUnreadable: true });
    expect(result).toMatchObject({ skipped: [{ kept: false }], held: [id] });
  },
);
