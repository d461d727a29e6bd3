/** A backup that skips an item gives up no copy of it (docs/spec/history.md, "Lineage"). */
import { describe, expect, it } from 'vitest';
import type { Item } from '../../../src/client/history/index.ts';
import { twoNights } from './nights.ts';
import { absent, contentOf, type Given, noise, photo, photos, restored, Site } from './site.ts';
import { day, deviceWithCuts, isKept, killed, NO_RIVAL } from './stories.ts';

const COMMON = photos(10, 100);
const X = photo(20, 100);
const SKIP = { skipUnreadable: true };

describe('"replaces" takes effect only once all items can be read', () => {
  const folder = { name: 'media', mayBeFolder: true, data: killed };

  it.each<[string, Item[]]>([
    ['the merged photo', [day(1), ...COMMON, absent({ ...X, version: '2' })]],
    ['that photo under another name', [day(1), ...COMMON, absent({ ...X, name: 'media/20 (2)' })]],
    ['its folder', [day(1), folder]],
    ['the merged database', [absent(day(3)), ...COMMON, X]],
  ])('%s is unreadable', async (_, items) => {
    const site = new Site();
    const history = site.device();
    await history.backup([day(1), ...COMMON]);
    const { id } = await site.device().backup([day(2), ...COMMON, X]);
    const made = await history.backup(items, { ...SKIP, replaces: [id] });
    expect(made).toMatchObject({ isDefault: true, rivals: [{ id }] });
    await history.prune({ keep: 1 });
    expect([await isKept(site, X), await isKept(site, day(2))]).toEqual([true, true]);
    expect((await history.backup([day(3), ...COMMON, X], { ...SKIP, replaces: [id] })).rivals).toEqual([]);
  });

  it('but the backup continues what it would without "replaces"', async () => {
    const history = new Site().device();
    const { id } = await history.backup(COMMON);
    expect((await history.backup([...COMMON, absent(X)], { ...SKIP, replaces: [id] })).rivals).toEqual([]);
  });
});

it.each([0, 1])(
  'keeps an item that is gone after a failed open, and %i nights with its last copy',
  async (nights) => {
    const site = new Site();
    const history = site.device();
    await history.backup([...COMMON, X]);
    await expect(history.open({ signal: AbortSignal.abort() })).rejects.toThrow();
    if (nights) await history.backup([...COMMON, absent({ ...X, version: '2' })], SKIP);
    await twoNights(history, COMMON);
    expect(await isKept(site, X)).toBe(true);
  },
);

it('does not await an item just because it was unreadable', async () => {
  const history = new Site().device();
  await history.backup([...COMMON, X]);
  await history.backup([...COMMON, absent({ ...X, version: '2' })], { skipUnreadable: true });
  expect(await twoNights(history, COMMON)).toMatchObject(NO_RIVAL);
});

describe('an unreadable item keeps the copy that the device had last', () => {
  const settings = (number: number): Given => ({
    name: 'settings',
    version: '1',
    fingerprint: () => String(number),
    data: noise(number, 100),
  });

  it.each<[string, (number: number) => Given, Item]>([
    ['a database', day, absent(day(0))],
    ['a file without its fingerprint', settings, { ...absent(settings(0)), fingerprint: killed }],
  ])('of %s, after going back to an ancestor', async (_, itemOf, unreadable) => {
    const site = new Site();
    const history = site.device();
    const { id } = await history.backup([itemOf(1), ...COMMON]);
    await history.backup([itemOf(2), ...COMMON]);
    await restored(await history.open({ id }));
    await history.backup([unreadable, ...COMMON], SKIP);
    expect(await site.restored()).toEqual(contentOf([itemOf(1), ...COMMON]));
    expect(await twoNights(history, [itemOf(3), ...COMMON])).toMatchObject({ isDefault: true, rivals: 1 });
    expect(await isKept(site, itemOf(2))).toBe(true);
  });

  it("after reading a photo from another phone's newer snapshot", async () => {
    const site = new Site();
    const history = site.device();
    await history.backup([day(1), ...COMMON]);
    const { id } = await site.device().backup([day(2), ...COMMON]);
    await (await history.open({ id })).read('media/3');
    const made = await history.backup([absent(day(1)), ...COMMON], SKIP);
    expect(await site.restored(made.id)).toEqual(contentOf([day(1), ...COMMON]));
  });

  it('after a restore, a cut backup, and reading a photo', async () => {
    const site = new Site();
    await site.device().backup([day(1), ...COMMON]);
    const { history, cutBackup } = deviceWithCuts(site);
    const snapshot = await history.open();
    await restored(snapshot);
    await cutBackup([day(2), ...COMMON]);
    await snapshot.read('media/3');
    await history.backup([absent(day(2)), ...COMMON], SKIP);
    expect(await site.restored()).toEqual(contentOf([day(2), ...COMMON]));
  });

  it('on a new phone, and makes no rival', async () => {
    const site = new Site();
    await site.device().backup([day(1), ...COMMON]);
    const history = site.device();
    await restored(await history.open());
    await history.backup([absent(day(1)), ...COMMON], SKIP);
    expect(await twoNights(history, [day(2), ...COMMON])).toMatchObject(NO_RIVAL);
  });

  it('and has none if the device has neither had nor asked for it', async () => {
    const site = new Site();
    await site.device().backup([day(1), ...COMMON]);
    const history = site.device();
    await (await history.open()).read('media/3');
    const { skipped } = await history.backup([absent(day(2)), ...COMMON], SKIP);
    expect(skipped).toMatchObject([{ name: 'db', kept: false }]);
  });
});

describe('a kept copy that a restore may have replaced is awaited', () => {
  it('in a folder that the restored snapshot has without it', async () => {
    const site = new Site();
    const history = site.device();
    const { id } = await history.backup(COMMON);
    await history.backup([...COMMON, X]);
    await restored(await history.open({ id }));
    await history.backup([{ name: 'media', mayBeFolder: true, data: killed }], SKIP);
    await twoNights(history, COMMON);
    expect(await isKept(site, X)).toBe(true);
  });

  it.each([1, 2])('for a database that two restores have brought, through %i nights', async (nights) => {
    const site = new Site();
    const history = site.device();
    const mine = await history.backup([day(1), ...COMMON]);
    const theirs = await history.open({ id: (await site.device().backup([day(2), ...COMMON])).id });
    await restored(theirs);
    await restored(await history.open({ id: mine.id }));
    await theirs.read('media/3');
    for (let night = 0; night < nights; night++) await history.backup([absent(day(1)), ...COMMON], SKIP);
    await twoNights(history, [day(3), ...COMMON]);
    expect(await isKept(site, day(2))).toBe(true);
  });
});
