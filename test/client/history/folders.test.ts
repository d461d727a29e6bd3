/** Tests the storage contract, and restores into a folder. */
import { execFileSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it, vi } from 'vitest';
import {
  type HistoryProgress,
  type HistoryStorage,
  memoryStorage,
  testStorage,
} from '../../../src/client/history.ts';
import { nodeFileSystem } from '../../../src/client/platforms/node/history/file-system.ts';
import { folderStorage, restoreToFolder } from '../../../src/client/platforms/node/history/index.ts';
import { hasUnfinishedRestore } from '../../../src/client/platforms/node/history/restore-to-folder.ts';
import { database, digestOf, type Given, MIB, photo, Site } from './site.ts';

const top = mkdtempSync(join(tmpdir(), 'holdfast-history-'));
const newFolder = (): string => mkdtempSync(join(top, 'folder-'));
afterAll(() => rmSync(top, { recursive: true }));

it('memoryStorage and folderStorage pass testStorage', async () => {
  await testStorage(memoryStorage());
  await testStorage(folderStorage(join(top, 'new/folder')), 5);
});

it.each<[string, (storage: HistoryStorage) => Partial<HistoryStorage>]>([
  ['lists one page', ({ list }) => ({ list: async (...given) => (await list(...given)).slice(0, 1000) })],
  ['ignores the prefix', ({ list }) => ({ list: (_, call) => list('', call) })],
  [
    'ignores the offset',
    ({ get }) => ({ get: (name, range, call) => get(name, { ...range, offset: 0 }, call) }),
  ],
  [
    'stores the whole buffer',
    ({ put }) => ({ put: (name, bytes, call) => put(name, new Uint8Array(bytes.buffer), call) }),
  ],
  ['deletes nothing', () => ({ delete: async () => {} })],
])('testStorage rejects a storage adapter that %s', async (_, fault) => {
  const storage = memoryStorage();
  await expect(testStorage({ ...storage, ...fault(storage) })).rejects.toThrow('breaks its contract');
});

async function snapshotOf(items: readonly Given[]) {
  const history = new Site().device();
  await history.backup(items);
  return history.open();
}

it.each([
  ['keeps what it has', false, 3 * MIB],
  ['replaces what a power cut has spoiled', true, 9 * MIB],
])('restoreToFolder after an interruption %s', async (_, isSpoiled, bytesMax) => {
  const items = [photo(0, 0), photo(1, MIB), photo(2, 8 * MIB)];
  const [snapshot, folder] = [await snapshotOf(items), newFolder()];
  const controller = new AbortController();
  const interrupt = ({ bytes }: HistoryProgress) => bytes >= 7 * MIB && controller.abort();
  await expect(
    restoreToFolder(snapshot, folder, { signal: controller.signal, onProgress: interrupt }),
  ).rejects.toThrow('aborted');
  expect([hasUnfinishedRestore(folder), existsSync(join(folder, 'media/2'))]).toEqual([true, false]);
  if (isSpoiled)
    writeFileSync(join(folder, '.holdfast-partial', digestOf(`${snapshot.info.id}media/2`)), 'zeros', {
      flag: 'r+',
    });

  await restoreToFolder(snapshot, folder, { only: ({ name }) => name === 'media/0' });
  const seen: HistoryProgress[] = [];
  expect(await restoreToFolder(snapshot, folder, { onProgress: (one) => seen.push(one) })).toEqual({
    failed: [],
  });
  expect(seen.at(-1)?.downloadedBytes).toBeLessThan(bytesMax);
  for (const { name, data } of items) expect(digestOf(readFileSync(join(folder, name)))).toBe(digestOf(data));
  expect(readdirSync(folder)).toEqual(['media']);
});

it.each([
  ['a small file', MIB],
  ['a file that is synced while it arrives', 48 * MIB],
])(
  'a restore that fails to sync %s does not put it in place, and the next restore downloads it again',
  async (_, bytes) => {
    const [snapshot, folder] = [await snapshotOf([photo(1, bytes)]), newFolder()];
    const failing = vi
      .spyOn(nodeFileSystem, 'syncFile')
      .mockRejectedValueOnce(Object.assign(new Error('EIO'), { code: 'EIO' }));
    await expect(restoreToFolder(snapshot, folder).finally(() => failing.mockRestore())).rejects.toThrow();
    expect(existsSync(join(folder, 'media/1'))).toBe(false);
    const seen: HistoryProgress[] = [];
    await restoreToFolder(snapshot, folder, { onProgress: (one) => seen.push(one) });
    expect(seen.at(-1)?.downloadedBytes).toBeGreaterThanOrEqual(bytes);
  },
);

it('a file that is read again leaves none of its first chunks in the snapshot', async () => {
  const [before, after] = ['first ', 'second '].map((word) => Buffer.from(word.repeat(50_000)));
  let readings = 0;
  const data = () => [readings++ === 0 ? before! : after!];
  const history = new Site().device();
  await history.backup([
    { name: 'notes', data, fingerprint: () => String(Math.min(readings, 1)) },
    photo(1, MIB),
  ]);
  expect(digestOf(await (await history.open()).read('notes'))).toBe(digestOf(after!));
});

it('restoreToFolder overwrites nothing, follows no link, and may run twice at once', async () => {
  const [folder, outside] = [newFolder(), newFolder()];
  mkdirSync(join(folder, 'media'));
  writeFileSync(join(folder, 'media/1'), 'mine');
  symlinkSync(outside, join(folder, 'link'));
  const snapshot = await snapshotOf([photo(1, 4), photo(2), { ...photo(3), name: 'link/a/b' }]);
  for (const { failed } of await Promise.all([1, 2].map(() => restoreToFolder(snapshot, folder))))
    expect(failed.map(({ name }) => name)).toEqual(['media/1', 'link/a/b']);
  expect([readFileSync(join(folder, 'media/1'), 'utf8'), readdirSync(outside)]).toEqual(['mine', []]);
});

it('two concurrent restores through different paths to one folder leave no wrong file', async () => {
  const [folder, alias] = [newFolder(), join(top, 'alias')];
  symlinkSync(folder, alias);
  const { name, data } = photo(1, 6 * MIB);
  const snapshot = await snapshotOf([{ name, data }]);
  await Promise.all([folder, alias].map((path) => restoreToFolder(snapshot, path)));
  expect(digestOf(readFileSync(join(folder, name)))).toBe(digestOf(data));
});

it.each(['mkdir', 'mkfifo'])(
  'restoreToFolder restores the other items if a pack is replaced by %s',
  async (command) => {
    const folder = newFolder();
    const history = new Site().device({ storage: folderStorage(folder) });
    await history.backup([photo(1)]);
    const packs = readdirSync(join(folder, 'packs')).map((name) => join(folder, 'packs', name));
    const pack = packs.find((path) => statSync(path).size > 100_000)!;
    await history.backup([photo(1), photo(2)]);
    rmSync(pack);
    execFileSync(command, [pack]);
    const { failed } = await restoreToFolder(await history.open(), newFolder());
    expect(failed.map(({ name }) => name)).toEqual(['media/1']);
  },
);

it('restoreToFolder does not overwrite a file that appears during the download', async () => {
  const folder = newFolder();
  const path = join(folder, 'media/1');
  const onProgress = ({ done }: HistoryProgress) => done === 0 && writeFileSync(path, 'mine');
  const { failed } = await restoreToFolder(await snapshotOf([photo(1, 9)]), folder, { onProgress });
  expect([failed.length, readFileSync(path, 'utf8')]).toEqual([1, 'mine']);
});

it('restoreToFolder does not place a database beside a log that appears during the download', async () => {
  const folder = newFolder();
  const onProgress = ({ bytes }: HistoryProgress) =>
    bytes > 0 && writeFileSync(join(folder, 'db-wal'), 'log');
  const { failed } = await restoreToFolder(await snapshotOf([database(1)]), folder, { onProgress });
  expect(failed).toEqual([{ name: 'db', why: expect.stringContaining('db-wal') }]);
  expect(readdirSync(folder)).toEqual(['db-wal']);
});

it('restoreToFolder does not mistake a longer file for an item with the same beginning', async () => {
  const folder = newFolder();
  const item = database(1);
  writeFileSync(join(folder, 'db'), Buffer.concat([item.data, item.data]));
  const { failed } = await restoreToFolder(await snapshotOf([item]), folder);
  expect(failed).toEqual([{ name: 'db', why: expect.stringContaining('another file') }]);
});

it('restoreToFolder stops making folders when it is aborted, and the next call finishes', async () => {
  const items = Array.from({ length: 200 }, (_, i) => ({ ...photo(i, 10), name: `chat-${i}/photo` }));
  const [snapshot, folder] = [await snapshotOf(items), newFolder()];
  const controller = new AbortController();
  // Like a real event, this aborts only once the restore lets the event loop run.
  const only = () => Boolean(setImmediate(() => controller.abort()));
  await expect(restoreToFolder(snapshot, folder, { signal: controller.signal, only })).rejects.toThrow(
    'aborted',
  );
  expect(readdirSync(folder).length).toBeLessThan(5);
  expect((await restoreToFolder(snapshot, folder)).failed).toEqual([]);
  expect(readdirSync(folder)).toHaveLength(200);
});

it('restoreToFolder can be aborted during its planning', async () => {
  const snapshot = await snapshotOf(Array.from({ length: 10 }, (_, i) => photo(i, 1000)));
  const controller = new AbortController();
  const only = () => Boolean(setImmediate(() => controller.abort()));
  const restoring = restoreToFolder(snapshot, newFolder(), { signal: controller.signal, only });
  await expect(restoring).rejects.toThrow('aborted');
});

it('an item named like the staging folder can be read, but is not restored as a file', async () => {
  const item = { ...photo(1), name: '.holdfast-partial' };
  const snapshot = await snapshotOf([item]);
  const { failed } = await restoreToFolder(snapshot, newFolder());
  expect(failed).toEqual([{ name: item.name, why: expect.stringContaining('needs this name') }]);
  expect(digestOf(await snapshot.read(item.name))).toBe(digestOf(item.data));
});
