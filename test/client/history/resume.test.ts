/** Tests what an interrupted backup leaves for the next one. */
import { expect, it } from 'vitest';
import type { Item } from '../../../src/client/history.ts';
import { absent, contentOf, MIB, noise, photo, Site } from './site.ts';

const PHOTOS = Array.from({ length: 24 }, (_, seed) => photo(seed, MIB));
/** The same photos, but reading one of the first twelve again fails the backup. */
const RESUMED = PHOTOS.map((item, at) => (at < 12 ? absent(item) : item));

const interruptAfter = (site: Site, items: readonly Item[]): Promise<void> =>
  expect(site.device().backup([...items, absent(photo(99))])).rejects.toThrow('media/99');

it('backup does not read items again that interrupted attempts have uploaded', async () => {
  const site = new Site();
  for (const count of [13, 22]) await interruptAfter(site, PHOTOS.slice(0, count));
  await site.device().backup(RESUMED);
  expect(await site.restored()).toEqual(contentOf(PHOTOS));
});

it('a backup that is interrupted early keeps the checkpoint of an earlier attempt that got further', async () => {
  const site = new Site();
  await interruptAfter(site, PHOTOS);
  await interruptAfter(site, [{ name: 'db', data: noise('db', 22 * MIB) }]);
  await site.device().backup(RESUMED);
  expect(site.names('checkpoints/')).toEqual([]);
});

it('check detects a swapped pack that only the checkpoint of an interrupted backup refers to', async () => {
  const site = new Site();
  await interruptAfter(site, PHOTOS);
  const [first = '', second = ''] = site.names('packs/');
  site.objects.set(first, site.objects.get(second)!);
  await site.device().check();
  await site.device().backup(PHOTOS);
  expect(await site.restored()).toEqual(contentOf(PHOTOS));
});
