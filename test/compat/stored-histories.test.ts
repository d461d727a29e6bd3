/** Today's SDK reads and continues the histories that each release wrote (writers/histories-program.ts). */
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { HistoryOptions, Item } from '../../src/client/history.ts';
import { folderStorage, restoreToFolder } from '../../src/client/platforms/node/history/index.ts';
import { nodePrimitives } from '../../src/client/platforms/node/history/primitives.ts';
import { hasUnfinishedRestore } from '../../src/client/platforms/node/history/restore-to-folder.ts';
import { fileStorage } from '../../src/client/platforms/node/index.ts';
import { Device } from '../cli/person.ts';
import { openMarking } from '../client/history/site.ts';
import { contentsOf, type SnapshotContents, withoutDefault } from './history-contents.ts';
import { isSince } from './releases.ts';
import { releasesWith, unpack } from './stored-fixtures.ts';
import { keyOf, sha256 } from './stored-secrets.ts';

const KINDS = ['pruned', 'rotated', 'interrupted', 'damaged'] as const;
type Kind = (typeof KINDS)[number] | 'rivals' | 'restoring';

const FIXTURES = [
  ...releasesWith('histories', '0.5').map(
    ({ version }) => ({ version, format: 1, part: 'histories' }) as const,
  ),
  ...releasesWith('histories-2', '0.6').map(
    ({ version }) => ({ version, format: 2, part: 'histories-2' }) as const,
  ),
];

describe.each(FIXTURES)('the histories of $version in format $format', ({ version, format, part }) => {
  let folder: string;
  beforeEach(() => {
    folder = unpack(version, part);
  });
  afterEach(() => rmSync(folder, { recursive: true }));

  const at = (...names: string[]): string => join(folder, ...names);
  const readJson = (kind: Kind, name: string) => JSON.parse(readFileSync(at(kind, name), 'utf8'));
  const stored = (kind: Kind): SnapshotContents[] => readJson(kind, 'contents.json');
  const recorded = (kind: Kind) => withoutDefault(stored(kind));
  const idsOf = (kind: Kind): string[] => recorded(kind).map(({ info }) => info.id);
  const storageOf = (kind: Kind) => folderStorage(at(kind, 'storage'));
  const onNewDevice = (kind: Kind, options: Partial<HistoryOptions> = {}) =>
    openMarking({
      key: keyOf('history', kind === 'rotated' ? 1 : 0),
      storage: storageOf(kind),
      primitives: nodePrimitives,
      ...options,
    });
  const onDevice = (kind: Kind, device: string) =>
    onNewDevice(kind, {
      state: fileStorage(at(kind, device)),
      ...(format === 2 && { cache: folderStorage(at(kind, `${device}-cache`)) }),
    });
  const onPhone = (kind: Kind) => onDevice(kind, 'phone');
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
      for (const history of [onNewDevice(kind, { primitives: {} }), onPhone(kind)])
        expect(await contentsOf(history)).toMatchObject(recorded(kind));
    },
  );

  test.each(KINDS)('%s: the phone backs up and prunes, and a new device restores all', async (kind) => {
    const added = { name: 'media/new.jpg', data: Buffer.from('a cat') };
    const phone = onPhone(kind);
    const first = await phone.backup([...itemsOf(kind), added]);
    expect(first).toMatchObject({ missing: [] });
    const replaces = first.rivals.map((rival) => rival.id);
    const { id } = await phone.backup([...itemsOf(kind), added], { replaces });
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
    // The list of items has a pack of its own, which a history in format 1 lacks.
    expect(await packs()).toHaveLength(before.length + (format === 1 ? 1 : 0));
  });

  test.each(['pruned', 'rotated'] as const)(
    '%s: an item whose `version` is unchanged is not read again',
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
    const tablet = openMarking({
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

  test("the CLI restores the owner's newest snapshot, and not the thief's", async () => {
    const restore = ['restore', at('rotated/storage'), '--to', at('restored')];
    await new Device(at('home')).json(restore, { key64: keyOf('history', 1) });
    expectFiles('rotated', at('restored'));
  });

  if (!isSince(version, '0.6')) return;

  describe('with conflicting snapshots', () => {
    test('a new device refuses to pick a snapshot by itself, and restores the one that the person chooses', async () => {
      const history = onNewDevice('rivals');
      expect(await contentsOf(history)).toMatchObject(recorded('rivals'));
      await expect(history.open()).rejects.toMatchObject({ code: 'not-allowed' });
      const { id } = stored('rivals').find(({ info }) => info.isDefault)!.info;
      const restored = await restoreToFolder(await history.open({ id }), at('restored'));
      expect(restored.rivals?.map(({ device }) => device).sort()).toEqual(['laptop', 'tablet']);
      expectFiles('rivals', at('restored'));
    });

    test("the conflicting snapshots survive the phone's backups and prunes, until it replaces them", async () => {
      const phone = onPhone('rivals');
      const items = itemsOf('rivals').slice(0, -1);
      const { id } = await phone.backup(items);
      await phone.prune({ keep: 1 });
      const [newest, ...others] = await contentsOf(onNewDevice('rivals'));
      expect(newest).toMatchObject({ info: { id, isRival: true } });
      const heads = stored('rivals').filter(({ info }) => info.isRival || info.isDefault);
      expect(others.filter(({ info }) => info.isRival).map(({ items }) => items)).toEqual(
        heads.map(({ items }) => items),
      );

      const last = await phone.backup(items, { replaces: heads.map(({ info }) => info.id) });
      await phone.prune({ keep: 1 });
      expect(await onNewDevice('rivals').check()).toMatchObject({ intact: [last.id], damage: [] });
    });

    test('the phone reads only the photo whose fingerprint has changed', async () => {
      const read = new Set<string>();
      const watched = (item: Item): Item => ({
        ...item,
        fingerprint: () => item.name.replace('media/2.jpg', 'changed'),
        data: () => {
          read.add(item.name);
          return item.data as Uint8Array;
        },
      });
      await onPhone('rivals').backup(itemsOf('rivals').map((item) => (item.version ? watched(item) : item)));
      expect([...read]).toEqual(['media/2.jpg']);
    });

    test('a check with a budget finishes the round of checks that the old release began', async () => {
      expect(await onPhone('rivals').check({ budgetBytes: 1e9 })).toMatchObject({
        roundEnded: true,
        damage: [],
      });
    });
  });

  describe('on a new phone in the middle of its restore', () => {
    const target = () => at('restoring/half-restored');

    test('the restore resumes, and the next backup keeps the restored snapshot', async () => {
      const history = onDevice('restoring', 'new-phone');
      const only = ({ name }: { name: string }) => name !== 'messages.db';
      expect((await restoreToFolder(await history.open(), target(), { only })).failed).toEqual([]);
      expectFiles('restoring', target());

      const items = itemsOf('restoring').slice(0, -1);
      (items[0]!.data as Buffer).write('a new message');
      await history.backup(items);
      expect((await history.prune({ keep: 1 })).removed).not.toContain(idsOf('restoring')[0]);
    });

    test('a backup and a prune before the restore resumes lose nothing', async () => {
      const history = onDevice('restoring', 'new-phone');
      const arrived = itemsOf('restoring').filter(({ name }) => existsSync(join(target(), name)));
      expect(await history.backup(arrived)).toMatchObject({ isDefault: false });
      await history.prune({ keep: 1 });
      await restoreToFolder(
        await onNewDevice('restoring').open({ id: idsOf('restoring')[0] }),
        at('restored'),
      );
      expectFiles('restoring', at('restored'));
    });
  });
});
