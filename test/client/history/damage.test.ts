/** Tests a history against a storage that changes, swaps, loses or hides objects. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { HistoryStorage } from '../../../src/client/history.ts';
import { nodePrimitives } from '../../../src/client/platforms/node/history/primitives.ts';
import { contentOf, photo, Site } from './site.ts';

const UNFAITHFUL = { code: 'storage-unfaithful' };
const ITEMS = [0, 1, 2].map((seed) => photo(seed, 50_000));

/** Three snapshots, each with one more item. Each has four objects: the item's pack, the pack with its list of items, a manifest and a record. */
async function threeDays() {
  const site = new Site();
  const phone = site.device();
  const ids: string[] = [];
  for (const day of [1, 2, 3]) ids.push((await phone.backup(ITEMS.slice(0, day))).id);
  return { site, phone, ids };
}

it('restore reports any damage and delivers the rest, and the backup after a check repairs it', () => {
  const harm = fc.record({
    kind: fc.constantFrom('flip', 'truncate', 'swap', 'lose'),
    object: fc.nat(11),
    at: fc.nat(),
  });
  const harms = fc.uniqueArray(harm, { minLength: 1, maxLength: 4, selector: ({ object }) => object });
  const property = fc.property(harms, async (all) => {
    const { site, phone, ids } = await threeDays();
    const objects = [...site.objects];
    const packs = site.names('packs/').filter((_, at) => at % 2 === 0);
    const lists = site.names('packs/').filter((_, at) => at % 2 === 1);
    const harmed = all.map(({ kind, object, at }) => {
      const [name, bytes] = objects[object]!;
      // The rest of a pack is its index and padding, which a restore does not read.
      const inData = at % Math.min(bytes.length, lists.includes(name) ? 60 : 50_000);
      if (kind === 'flip') site.flip(name, inData);
      if (kind === 'truncate') site.objects.set(name, bytes.slice(0, inData));
      if (kind === 'swap') site.objects.set(name, objects[(object + 4) % 12]![1].slice());
      if (kind === 'lose') site.objects.delete(name);
      return name;
    });
    const { damage } = await phone.check();
    for (const [day, id] of ids.entries()) {
      const items = ITEMS.slice(0, day + 1);
      const lost = items.filter((_, at) => harmed.includes(packs[at]!)).map(({ name }) => name);
      const named = damage.filter(({ snapshot }) => snapshot === id).map(({ item }) => item);
      const isClosed = harmed.some((name) => name.endsWith(id) || name === lists[day]);
      expect(named).toEqual(isClosed ? [undefined] : lost);
      const failures = Object.fromEntries(lost.map((name) => [name, 'failed']));
      if (isClosed) await expect(phone.open({ id })).rejects.toMatchObject(UNFAITHFUL);
      else expect(await site.restored(id)).toEqual({ ...contentOf(items), ...failures });
    }
    await phone.backup(ITEMS);
    await phone.prune({ keep: 1 });
    expect(await site.restored()).toEqual(contentOf(ITEMS));
    expect((await phone.check()).damage).toEqual([]);
  });
  return fc.assert(property, { numRuns: process.env['HOLDFAST_LONG'] === '1' ? 2000 : 60 });
});

it('prune keeps the last intact snapshot if the later ones are damaged', async () => {
  const { site, phone, ids } = await threeDays();
  site.flip(site.names('packs/')[2]!);
  await phone.check();
  expect((await site.device().prune({ keep: 1 })).removed).toEqual([]);
  expect((await phone.check()).intact).toEqual([ids[0]]);
});

it.each([0, 1, 2])(
  'a device notices that the storage hides snapshot %i, and prune deletes nothing that it needs',
  async (day) => {
    const { site, phone, ids } = await threeDays();
    for (const folder of ['snapshots', 'manifests']) site.objects.delete(`${folder}/${ids[day]}`);
    expect(await phone.list()).toContainEqual({ id: ids[day], status: 'missing', earlierKey: false });
    if (day === 2) await expect(phone.open()).rejects.toMatchObject(UNFAITHFUL);
    expect((await phone.backup([])).missing).toEqual([ids[day]]);
    expect(await phone.prune({ keep: 4 })).toEqual({ removed: [], freedBytes: 0, blockedBy: [ids[day]] });
  },
);

it('list ignores snapshot records and prune markers that the storage has forged', async () => {
  const { site, phone, ids } = await threeDays();
  site.objects.set(`snapshots/${ids[0]!.replace('-00000001-', '-ffffffff-')}`, new Uint8Array(1024));
  site.objects.set('snapshots/.DS_Store', new Uint8Array(1));
  site.objects.set(`floors/${ids[2]}.${'0'.repeat(32)}`, new Uint8Array());
  site.objects.delete(`snapshots/${ids[0]}`);
  expect((await phone.list()).map(({ status }) => status)).toEqual(['ok', 'ok', 'missing']);
});

it.each(['packs/', 'manifests/', 'snapshots/'])(
  'backup fails if the storage silently drops %s',
  async (prefix) => {
    const site = new Site();
    const put: HistoryStorage['put'] = async (name, ...rest) =>
      name.startsWith(prefix) ? undefined : site.storage.put(name, ...rest);
    await expect(site.device({ storage: { ...site.storage, put } }).backup(ITEMS)).rejects.toMatchObject(
      UNFAITHFUL,
    );
  },
);

it('the backup after a check reuses no damaged pack of an interrupted backup', () => {
  const property = fc.property(fc.noBias(fc.nat()), fc.subarray(ITEMS), async (at, between) => {
    const site = new Site();
    const put: HistoryStorage['put'] = (name, ...rest) =>
      name.startsWith('packs/') ? site.storage.put(name, ...rest) : Promise.reject(new Error('interrupted'));
    await expect(site.device({ storage: { ...site.storage, put } }).backup(ITEMS)).rejects.toThrow(
      'interrupted',
    );
    for (const items of [between, []]) await site.device().backup(items);
    site.flip(site.names('packs/')[0]!, at);
    await site.device().check();
    const { id } = await site.device().backup(ITEMS);
    expect(await site.restored(id)).toEqual(contentOf(ITEMS));
  });
  return fc.assert(property, { numRuns: 15 });
});

/** Flips one bit, as a memory fault of the writer would after the item was hashed. */
const spoiled = (data: Uint8Array) => (data.length === 50_000 ? data.with(7, data[7]! ^ 1) : data);

it('restore reports a chunk that its writer compressed wrongly', async () => {
  const site = new Site();
  const primitives = { deflate: (data: Uint8Array) => nodePrimitives.deflate(spoiled(data)) };
  await site.device({ primitives }).backup([{ name: 'text', data: new Uint8Array(50_000) }]);
  expect(await site.restored()).toEqual({ text: 'failed' });
});

it('check reports a chunk that its writer encrypted wrongly', async () => {
  const encrypt: typeof nodePrimitives.encrypt = (key, nonce, data) =>
    nodePrimitives.encrypt(key, nonce, spoiled(data));
  const phone = new Site().device({ primitives: { encrypt } });
  await phone.backup([photo(1, 50_000)]);
  expect((await phone.check()).damage).toMatchObject([{ item: 'media/1' }]);
});
