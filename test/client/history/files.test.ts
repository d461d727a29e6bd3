/** Tests that files restore as they were, even if they change or vanish during a backup. */
import { rmSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { ListedFile } from '../../../src/client/history/files/file-item.ts';
import { restoreFiles } from '../../../src/client/history/files/restore-files.ts';
import type { HistoryProgress } from '../../../src/client/history.ts';
import { nodeFileSystem } from '../../../src/client/platforms/node/history/file-system.ts';
import { fileItem, restoreToFolder } from '../../../src/client/platforms/node/history/index.ts';
import { newFolder } from './samples.ts';
import { contentOf, database, digestOf, MIB, noise, photos, Site } from './site.ts';

function withFile() {
  const site = new Site();
  const path = join(newFolder(), 'a');
  return { site, path, phone: site.device(), items: [fileItem('a', path, { version: '1' })] };
}

it('backup reads a file again only if it changed, even if its size and time are the same', async () => {
  const { site, path, phone, items } = withFile();
  for (const text of ['one', 'two']) {
    writeFileSync(path, text);
    utimesSync(path, 1, 1);
    await phone.backup(items);
    expect(await site.restored()).toEqual({ a: digestOf(text) });
  }
  await phone.backup(items, { onProgress: ({ bytes }) => expect(bytes).toBe(0) });
  expect((await phone.open()).items[0]?.version).toBe('1');
});

it('backup never stores a mixture of two states of a file, and keeps the last copy of an unreadable one', async () => {
  const { site, path, phone, items } = withFile();
  const rewriting = (times: number) => ({
    onProgress: ({ bytes }: HistoryProgress) =>
      bytes <= times * MIB && writeFileSync(path, noise(bytes, 2 * MIB)),
  });
  await phone.backup(items, rewriting(1));
  const content = { a: digestOf(noise(MIB, 2 * MIB)) };
  expect(await site.restored()).toEqual(content);
  await expect(phone.backup(items, rewriting(99))).rejects.toThrow('keeps changing');

  const gone = fileItem('b', `${path}.gone`);
  await expect(phone.backup([gone])).rejects.toMatchObject({ code: 'ENOENT', evidence: { item: 'b' } });
  const { skipped } = await phone.backup([...items, gone], { ...rewriting(99), skipUnreadable: true });
  expect(skipped).toMatchObject([
    { name: 'a', kept: true },
    { name: 'b', kept: false },
  ]);
  await phone.prune({ keep: 1 });
  expect(await site.restored()).toEqual(content);
});

it('a file that has changed since its listing is read only after the file system’s clock has ticked', async () => {
  const { path } = withFile();
  writeFileSync(path, 'one');
  let changedMs = 1;
  const files = { ...nodeFileSystem, stat: () => ({ ...nodeFileSystem.stat(path), changedMs }) };
  const origin = { files, inPlace: false, compress: true, pathOf: () => path };
  const item = new ListedFile(origin, 'a', files.stat(), false);
  const listed = await item.fingerprint();
  writeFileSync(path, 'three');
  changedMs = Date.now() + 0.5;
  expect(await item.fingerprint()).not.toBe(listed);
  for await (const piece of item.data()) expect(piece).toHaveLength(5);
  expect(Date.now() - changedMs).toBeGreaterThan(15);
});

it("a restore refuses a database while another database's log has its name", async () => {
  const phone = new Site().device();
  await phone.backup([database(2)]);
  const to = newFolder();
  writeFileSync(join(to, 'db-wal'), 'an old log');
  expect((await restoreToFolder(await phone.open(), to)).failed).toEqual([
    { name: 'db', why: expect.stringContaining('db-wal') },
  ]);
  rmSync(join(to, 'db-wal'));
  expect((await restoreToFolder(await phone.open(), to)).failed).toEqual([]);
});

it('a restore syncs the files that are already in place, and their folders', async () => {
  const phone = new Site().device();
  await phone.backup(photos(3, 9));
  const to = newFolder();
  await restoreToFolder(await phone.open(), to);
  const synced: string[] = [];
  const sync = async (path: string) => void synced.push(path);
  await restoreFiles({ ...nodeFileSystem, syncFile: sync, syncFolder: sync }, await phone.open(), to, {});
  const expected = ['media', 'media/0', 'media/1', 'media/2'].map((name) => join(to, name));
  expect(synced).toEqual(expect.arrayContaining(expected));
});

it('backup keeps the files of a folder that it cannot read', async () => {
  const site = new Site();
  const phone = site.device();
  await phone.backup(photos(2, 9));
  const folder = { name: 'media', mayBeFolder: true, data: () => Promise.reject(new Error('locked')) };
  const { id } = await phone.backup([folder], { skipUnreadable: true });
  expect(await site.restored(id)).toEqual(contentOf(photos(2, 9)));
});
