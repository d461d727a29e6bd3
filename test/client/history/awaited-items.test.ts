/**
 * Tests which items a device still awaits from a restore after failed calls, concurrent backups and prunes
 * (src/client/history/unmarked/README.md, "Awaited items").
 */
import { buffer } from 'node:stream/consumers';
import { describe, expect, it } from 'vitest';
import { memoryTexts } from '../../../src/client/device-state/versioned-json.ts';
import type { History, Item, ItemInfo, Snapshot } from '../../../src/client/history/index.ts';
import { database, type Given, photo, photos, restored, Site } from './site.ts';

const ITEMS = [database(40), ...photos(12, 100)];
const LOST = 'media/0';
const REST = ITEMS.filter(({ name }) => name !== LOST);
const CONTINUES = { isDefault: true, rivals: 0 };
const RESEMBLES = { isDefault: true, rivals: 1 };
const DIFFERS = { isDefault: false, rivals: 1 };

const named = (wanted: string) => (item: ItemInfo) => item.name === wanted;
const interrupt = (snapshot: Snapshot, only: (item: ItemInfo) => boolean = () => true) =>
  expect(snapshot.restore(() => Promise.reject(new Error('interrupted')), { only })).rejects.toThrow(
    'interrupted',
  );

async function backUp(history: History, items: readonly Item[]) {
  const { isDefault, rivals = [] } = await history.backup(items);
  return { isDefault, rivals: rivals.length };
}

/** A device that has backed up, and has opened that snapshot. */
async function phoneWith(items: readonly Given[] = ITEMS) {
  const [site, state] = [new Site(), memoryTexts()];
  const beforeManifest: (() => Promise<unknown>)[] = [];
  const put: Site['storage']['put'] = async (name, ...rest) => {
    if (name.startsWith('manifests/')) await beforeManifest.pop()?.();
    return site.storage.put(name, ...rest);
  };
  const history = site.device({ state, storage: { ...site.storage, put } });
  await history.backup(items);
  return {
    site,
    history,
    beforeManifest,
    snapshot: await history.open(),
    activity: async () => String(await state.getItem('holdfast.history.main.activity')),
    failToOpen: () => expect(history.open({ id: 'none' })).rejects.toThrow(),
  };
}

describe('after a failed open()', () => {
  it('backup keeps the previous snapshot if a photo is gone', async () => {
    const { history, failToOpen } = await phoneWith();
    await failToOpen();
    expect(await backUp(history, REST)).toEqual(RESEMBLES);
  });

  it('backup counts a missing photo as deleted if a later restore had brought it', async () => {
    const { history, snapshot, failToOpen } = await phoneWith();
    await failToOpen();
    await restored(snapshot);
    expect(await backUp(history, REST)).toEqual(CONTINUES);
  });

  it('a second backup does not descend from a snapshot that the first one conflicted with', async () => {
    const { history, snapshot, beforeManifest, failToOpen } = await phoneWith();
    await interrupt(snapshot);
    beforeManifest.push(failToOpen);
    for (const _ of [1, 2]) expect(await backUp(history, REST)).toEqual(DIFFERS);
  });
});

describe('after a finished restore', () => {
  it('backup counts a missing photo as deleted, even if the former phone has pruned the snapshot', async () => {
    const { site, history: former } = await phoneWith();
    const next = site.device();
    await restored(await next.open());
    await former.backup([...ITEMS, photo(20, 100)]);
    await former.prune({ keep: 1 });
    await restored(await next.open());
    expect(await backUp(next, [...REST, photo(20, 100)])).toEqual(CONTINUES);
  });

  it('backup counts a missing photo as deleted, even if the restored snapshot was deleted', async () => {
    const { site, history } = await phoneWith();
    const { id } = await site.device().backup([photo(70, 100)]);
    await restored(await history.open({ id }));
    await history.delete({ id });
    expect(await backUp(history, REST)).toEqual(CONTINUES);
  });

  it('backup treats missing photos as not yet restored once a repeated restore is interrupted', async () => {
    const { history, snapshot } = await phoneWith();
    await restored(snapshot);
    await interrupt(snapshot);
    expect(await backUp(history, REST)).toEqual(DIFFERS);
  });
});

it('a running backup keeps an item that was not yet restored when it started, even if it arrives meanwhile', async () => {
  const { history, snapshot } = await phoneWith();
  await interrupt(snapshot, named(LOST));
  const { data, ...slow } = photo(99, 100);
  const restoreMeanwhile = async () => {
    await restored(snapshot, named(LOST));
    await interrupt(snapshot, named('media/1'));
    return data;
  };
  expect(await backUp(history, [...REST, { ...slow, data: restoreMeanwhile }])).toEqual(RESEMBLES);
});

it('backup keeps the previous snapshot if an interrupted restore left only the start of a large database', async () => {
  const { history, snapshot } = await phoneWith();
  await interrupt(snapshot);
  expect(await backUp(history, [database(30), ...ITEMS.slice(1)])).toEqual(RESEMBLES);
});

it.each([
  ['fewer bytes', [...REST, { ...photo(0, 50), version: '2' }], RESEMBLES],
  ['fewer items', [...REST.slice(0, -1), photo(99, 1000)], RESEMBLES],
  ['as much', ITEMS, CONTINUES],
])(
  'backup falls back to comparing totals if the manifest of its last snapshot is damaged: %s',
  async (_, items, expected) => {
    const { site, history, snapshot } = await phoneWith();
    await interrupt(snapshot);
    site.flip(`manifests/${snapshot.info.id}`);
    expect(await backUp(history, items)).toEqual(expected);
  },
);

describe("the device's saved state", () => {
  it('is unchanged by a restore that selects no items', async () => {
    const { snapshot, activity } = await phoneWith();
    const before = await activity();
    await restored(snapshot, () => false);
    expect(await activity()).toBe(before);
  });

  it('records no item positions from a manifest that is partly lost', async () => {
    const [site, state, many] = [new Site(), memoryTexts(), photos(900, 10)];
    const history = site.device({ format: 2, state });
    await history.backup(many);
    const before = new Set(site.names('packs/'));
    await history.backup([...many, photo(5000, 10)]);
    for (const name of site.names('packs/')) if (!before.has(name)) site.objects.delete(name);
    await restored(await history.open({ partial: true }), named(LOST));
    expect(await state.getItem('holdfast.history.main.activity')).toMatch(/"pending":\s*\[\s*0,\s*901\s*\]/);
  });

  it('lists at most ten snapshots after many interrupted restores', async () => {
    const { site, history, activity } = await phoneWith();
    const other = site.device();
    for (let day = 0; day < 15; day++)
      await interrupt(await history.open(await other.backup([photo(day, 10)])));
    // Expect the device's own snapshot, the last eight, and one entry that stands for all earlier ones.
    expect((await activity()).match(/"id"/g)).toHaveLength(10);
  });

  it('holds at most 2,000 ranges of items that are not yet restored', { timeout: 60_000 }, async () => {
    const data = new Uint8Array();
    const { snapshot, activity } = await phoneWith(
      Array.from({ length: 4100 }, (_, at) => ({ name: `${at}`, version: '1', data })),
    );
    await interrupt(snapshot, ({ name }) => Number(name) % 2 === 0);
    expect(/"pending":\s*\[([^\]]*)/.exec(await activity())?.[1]?.split(',')).toHaveLength(2 * 2000);
  });
});

describe('an item whose pieces the app does not read during a restore', () => {
  it.each([
    ['is restored if "offset" says so', 100, CONTINUES],
    ['is awaited if a byte is missing', 99, DIFFERS],
  ])('%s', async (_, offset, expected) => {
    const { history, snapshot } = await phoneWith();
    await snapshot.restore(async ({ name }, pieces) => name === LOST || buffer(pieces), {
      offset: ({ name }) => (name === LOST ? offset : 0),
    });
    expect(await backUp(history, REST)).toEqual(expected);
  });

  it('still counts as not restored if it is empty, because the app may have skipped it', async () => {
    const { history, snapshot } = await phoneWith([...REST, photo(0, 0)]);
    await snapshot.restore(async ({ name }, pieces) => name === LOST || buffer(pieces));
    expect(await backUp(history, REST)).toEqual(DIFFERS);
  });
});
