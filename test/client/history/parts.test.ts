/** Tests the parts of manifests, and the cache. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { type HistoryProgress, memoryStorage } from '../../../src/client/history.ts';
import { absent, contentOf, database, photos, restored, Site } from './site.ts';

const PHOTOS = photos(600, 10);

it('every backup can be restored, whatever changes and even if the cache is lost or damaged', () => {
  const backup = fc.record({
    pages: fc.constantFrom(0, 256, 257),
    from: fc.nat(600),
    harm: fc.constantFrom('none', 'lost', 'damaged'),
  });
  const property = fc.property(fc.array(backup, { minLength: 3, maxLength: 3 }), async (backups) => {
    const site = new Site();
    const cache = new Site();
    const replaces: string[] = [];
    for (const { pages, from, harm } of backups) {
      if (harm === 'lost') cache.objects.clear();
      if (harm === 'damaged') for (const name of cache.names('')) cache.flip(name);
      const phone = site.device({ cache: cache.storage });
      const items = [...PHOTOS.slice(from), database(pages), ...PHOTOS.slice(0, from / 2)];
      replaces.push((await phone.backup(items, { replaces })).id);
      expect((await phone.prune({ keep: 1, dropUnfinished: true })).blockedBy).toEqual([]);
      expect(await site.restored()).toEqual(contentOf(items));
    }
  });
  return fc.assert(property, { numRuns: process.env['HOLDFAST_LONG'] === '1' ? 200 : 6 });
});

it('a backup transfers only what changed, in whatever order the items come', async () => {
  const items = photos(5000, 10);
  const phone = new Site().device({ cache: memoryStorage() });
  await phone.backup(items.slice(20));
  let last: HistoryProgress | undefined;
  await phone.backup(items.toReversed(), { onProgress: (progress) => (last = progress) });
  expect(last?.uploadedBytes).toBeLessThan(140_000);
  expect(last?.downloadedBytes).toBeLessThan(10_000);
});

it('a damaged manifest part loses only its items, check finds it despite the cache, and backup repairs it', async () => {
  const site = new Site();
  const phone = site.device();
  const items = [database(300), ...PHOTOS];
  await phone.backup(items);
  site.flip(site.names('packs/').at(-1)!);
  await expect(phone.open()).rejects.toMatchObject({ code: 'storage-unfaithful' });
  expect(await restored(await phone.open({ partial: true }))).toEqual(contentOf(PHOTOS));
  expect((await phone.check({ budgetBytes: 1e9 })).damage).toHaveLength(1);
  await phone.backup([database(300), ...PHOTOS.map(absent)]);
  expect((await phone.prune({ keep: 1 })).blockedBy).toEqual([]);
  expect(await site.restored()).toEqual(contentOf(items));
});
