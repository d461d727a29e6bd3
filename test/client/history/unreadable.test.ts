/**
 * Tests that a backup which skips an item loses no copy of it (src/client/history/unmarked/README.md,
 * "Lineage").
 */
import { describe, expect, it, vi } from 'vitest';
import { memoryTexts } from '../../../src/client/device-state/versioned-json.ts';
import type { History, Item } from '../../../src/client/history/index.ts';
import { day, interruptibleDevice, isKept, killed, NO_RIVAL } from './scenarios.ts';
import { backUpTwiceAndPrune } from './scheduled-backups.ts';
import { absent, photo, photos, restored, Site } from './site.ts';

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
    expect(made).toMatchObject({ isDefault: true, rivals: [{ id }] });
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

it.each([0, 1])(
  'prune keeps an item that is gone after a failed open() and %i backups with its last copy',
  async (rounds) => {
    const site = new Site();
    const history = site.device();
    await history.backup([...COMMON, X]);
    await expect(history.open({ signal: AbortSignal.abort() })).rejects.toThrow();
    if (rounds) await history.backup([...COMMON, absent({ ...X, version: '2' })], SKIP);
    await backUpTwiceAndPrune(history, COMMON);
    expect(await isKept(site, X)).toBe(true);
  },
);

it('deleting an item that was once unreadable creates no conflicting snapshot', async () => {
  const history = new Site().device();
  await history.backup([...COMMON, X]);
  await history.backup([...COMMON, absent({ ...X, version: '2' })], { skipUnreadable: true });
  expect(await backUpTwiceAndPrune(history, COMMON)).toMatchObject(NO_RIVAL);
});

describe('a photo that a new phone has never downloaded still counts as not yet restored', () => {
  async function awaitPhoto(site: Site, history: History): Promise<void> {
    await site.device().backup([day(1), ...COMMON, X]);
    await restored(await history.open(), ({ name }) => name !== X.name);
    await history.backup([day(1), ...COMMON, { name: X.name, data: killed }], SKIP);
  }

  it('if an interrupted backup reuses it by its version, and a prune follows', async () => {
    const site = new Site();
    const { history, interruptBackup } = interruptibleDevice(site);
    await awaitPhoto(site, history);
    await interruptBackup([day(2), ...COMMON, absent(X)]);
    await history.prune({ keep: 1 });
    await backUpTwiceAndPrune(history, [day(3), ...COMMON]);
    expect(await isKept(site, X)).toBe(true);
  });

  it('for a slow backup, if another one overtakes it and reuses the photo by its version', async () => {
    const site = new Site();
    const state = memoryTexts();
    const history = site.device({ state });
    await awaitPhoto(site, history);
    // Reset the modules to imitate another process, because only that can overtake a backup.
    vi.resetModules();
    const other = new (await import('./site.ts')).Site().device({ state, storage: site.storage });
    const data = () => other.backup([day(2), ...COMMON, absent(X)]).then(() => day(2).data);
    await history.backup([{ ...day(2), data }, ...COMMON]);
    await history.prune({ keep: 1 });
    expect(await isKept(site, X)).toBe(true);
  });
});
