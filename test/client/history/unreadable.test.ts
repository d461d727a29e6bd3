/** Tests that a backup which skips an item replaces no snapshot that may have it. */
import { describe, expect, it } from 'vitest';
import type { Item } from '../../../src/client/history.ts';
import { day, isKept, killed } from './scenarios.ts';
import { absent, photo, photos, Site } from './site.ts';

const COMMON = photos(10, 100);
const X = photo(20, 100);
const SKIP = { skipUnreadable: true };

describe('backup with "replaces" and an unreadable item', () => {
  const folder = { name: 'media', mayBeFolder: true, data: killed };

  it.each<[string, Item[]]>([
    ['the merged photo', [day(1), ...COMMON, absent({ ...X, version: '2' })]],
    ['that photo under another name', [day(1), ...COMMON, absent({ ...X, name: 'media/20 (2)' })]],
    ['its folder', [day(1), folder]],
    ['the merged database', [absent(day(3)), ...COMMON, X]],
  ])('keeps the replaced snapshot if %s is unreadable', async (_, items) => {
    const site = new Site();
    const history = site.device();
    await history.backup([day(1), ...COMMON]);
    const { id } = await site.device().backup([day(2), ...COMMON, X]);
    const made = await history.backup(items, { ...SKIP, replaces: [id] });
    expect(made).toMatchObject({ isDefault: false, rivals: [{ id }] });
    await history.prune({ keep: 1 });
    expect([await isKept(site, X), await isKept(site, day(2))]).toEqual([true, true]);
    expect((await history.backup([day(3), ...COMMON, X], { ...SKIP, replaces: [id] })).rivals).toEqual([]);
  });

  it('still descends from the snapshots that it would without "replaces"', async () => {
    const history = new Site().device();
    const { id } = await history.backup(COMMON);
    expect((await history.backup([...COMMON, absent(X)], { ...SKIP, replaces: [id] })).rivals).toEqual([]);
  });
});
