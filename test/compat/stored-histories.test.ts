/** Today's SDK reads and continues the histories that each release wrote (writers/histories-program.ts). */
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { type HistoryOptions, type Item, openHistory } from '../../src/client/history/index.ts';
import {
  folderStorage,
  hasUnfinishedRestore,
  nodePrimitives,
  restoreToFolder,
} from '../../src/client/history/node/index.ts';
import { fileStorage } from '../../src/client/node/index.ts';
import { Device } from '../cli/person.ts';
import { contentsOf, type SnapshotContents } from './history-contents.ts';
import { releasesSince } from './releases.ts';
import { unpack } from './stored-fixtures.ts';
import { keyOf, sha256 } from './stored-secrets.ts';

const KINDS = ['pruned', 'rotated', 'interrupted', 'damaged'] as const;
type Kind = (typeof KINDS)[number];

describe.each(releasesSince('0.5'))('the histories of $version', ({ version }) => {
  let folder: string;
  beforeEach(() => {
    folder = unpack(version, 'histories');
  });
  afterEach(() => rmSync(folder, { recursive: true }));

  const at = (...names: string[]): string => join(folder, ...names);
  const readJson = (kind: Kind, name: string) => JSON.parse(readFileSync(at(kind, name), 'utf8'));
  const recorded = (kind: Kind): SnapshotContents[] => readJson(kind, 'contents.json');
  const idsOf = (kind: Kind): string[] => recorded(kind).map(({ info }) => info.id);
  const storageOf = (kind: Kind) => folderStorage(at(kind, 'storage'));
  const onNewDevice = (kind: Kind, options: Partial<HistoryOptions> = {}) =>
    openHistory({ key: keyOf('history', kind === 'rotated' ? 1 : 0), storage: storageOf(kind), ...options });
  const onPhone = (kind: Kind) =>
    onNewDevice(kind, { state: fileStorage(at(kind, 'phone')), primitives: nodePrimitives });
  const itemsOf = (kind: Kind): Item[] =>
    readJson(kind, 'items.json').map((item: Item) => ({
      ...item,
      data: readFileSync(at(kind, 'files', item.name)),
    }));

  function expectFiles(kind: Kind, restored: string): void {
    const digestsIn = (root: string) =>
      itemsOf(kind).map(({ name }) => [name, sha256(readFileSync(join(root, name)))]);
    expect(digestsIn(restored)).toEqual(digestsIn(at(kind, 'files')));
  }

  test.each(KINDS)(
    '%s: every item of every snapshot reads as it did, with and without state',
    async (kind) => {
      for (const history of [onNewDevice(kind), onPhone(kind)])
        expect(await contentsOf(history)).toMatchObject(recorded(kind));
    },
  );

  test.each(KINDS)('%s: the phone backs up and prunes, and a new device restores all', async (kind) => {
    const added = { name: 'media/new.jpg', data: Buffer.from('a cat') };
    const { id, missing } = await onPhone(kind).backup([...itemsOf(kind), added]);
    expect(missing).toEqual([]);
    expect(await onPhone(kind).prune({ keep: 1 })).toMatchObject({
      removed: expect.arrayContaining([idsOf(kind).at(-1)]),
      blockedBy: [],
    });

    expect(await onNewDevice(kind).check()).toMatchObject({ intact: [id], damage: [] });
    await restoreToFolder(await onNewDevice(kind).open(), at('restored'));
    expectFiles(kind, at('restored'));
    expect(readFileSync(at('restored', added.name), 'utf8')).toBe('a cat');
  });

  test.each(['pruned', 'rotated', 'interrupted'] as const)('%s: no data is uploaded again', async (kind) => {
    const packs = () => storageOf(kind).list('packs/', {});
    const before = await packs();
    await onPhone(kind).backup(itemsOf(kind));
    expect(await packs()).toHaveLength(before.length);
  });

  test.each(['pruned', 'rotated'] as const)(
    '%s: an item of a known version is not read again',
    async (kind) => {
      const data = () => expect.unreachable('the item was read');
      await onPhone(kind).backup(itemsOf(kind).map((item) => (item.version ? { ...item, data } : item)));
    },
  );

  test('a check finds the damage that the release found, and no other', async () => {
    expect(await onPhone('pruned').check()).toMatchObject({ intact: idsOf('pruned'), damage: [] });
    const { items } = recorded('damaged')[0]!;
    const unreadable = items.filter(({ content }) => content === 'storage-unfaithful');
    expect((await onPhone('damaged').check()).damage).toMatchObject(
      unreadable.map(({ name }) => ({ item: name })),
    );
  });

  test("the phone's state reveals that the storage hides the newest snapshot", async () => {
    const [newest = ''] = idsOf('pruned');
    for (const prefix of ['snapshots', 'manifests'])
      await storageOf('pruned').delete(`${prefix}/${newest}`, {});
    await expect(onPhone('pruned').open()).rejects.toMatchObject({ code: 'storage-unfaithful' });
    expect((await onPhone('pruned').backup(itemsOf('pruned'))).missing).toEqual([newest]);
  });

  test("the tablet's state keeps it from using the replaced key, even on an emptied storage", async () => {
    const tablet = openHistory({
      key: keyOf('history'),
      storage: folderStorage(at('emptied')),
      state: fileStorage(at('rotated/tablet')),
      stateName: 'chats',
    });
    await expect(tablet.backup(itemsOf('rotated'))).rejects.toMatchObject({ code: 'superseded' });
  });

  test('an interrupted restore resumes', async () => {
    const target = at('pruned/half-restored');
    expect(await hasUnfinishedRestore(target)).toBe(true);
    expect((await restoreToFolder(await onPhone('pruned').open(), target)).failed).toEqual([]);
    expectFiles('pruned', target);
    expect(await hasUnfinishedRestore(target)).toBe(false);
  });

  test("the command restores the owner's newest snapshot, and not the thief's", async () => {
    const restore = ['restore', at('rotated/storage'), '--to', at('restored')];
    await new Device(at('home')).json(restore, { key64: keyOf('history', 1) });
    expectFiles('rotated', at('restored'));
  });
});
