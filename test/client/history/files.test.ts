/**
 * Tests that files restore as they were, even if they change or vanish during a backup, and tests the recipes
 * for databases.
 * @needs sqlcipher
 */
import '../fast-signatures.ts';
import { execFileSync, spawn } from 'node:child_process';
import { copyFileSync, existsSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { DatabaseSync } from 'node:sqlite';
import { expect, it, onTestFinished } from 'vitest';
import type { HistoryProgress } from '../../../src/client/history/index.ts';
import { fileItem, restoreToFolder } from '../../../src/client/history/node/index.ts';
import { MemoryFleet } from '../../../src/client/testing/index.ts';
import { end } from '../../end.ts';
import { importOldPage, newFolder } from './samples.ts';
import { contentOf, digestOf, KEY, MIB, noise, photos, Site } from './site.ts';

const CREATE = 'PRAGMA journal_mode=WAL; CREATE TABLE messages (text);';
const insert = (count: number): string =>
  `WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${count}) INSERT INTO messages SELECT randomblob(400) FROM n;`;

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

it('the SQLite recipe includes the write-ahead log, and a restore reports a leftover log', async () => {
  const { copySqlite } = await importOldPage('history-databases');
  const { path, phone } = withFile();
  using database = new DatabaseSync(path);
  const uploads: number[] = [];
  for (const sql of [CREATE + insert(5000), insert(20)]) {
    database.exec(sql);
    await copySqlite(database, `${path}.copy`);
    uploads.push((await phone.backup([fileItem('db', `${path}.copy`, { inPlace: true })])).uploadedBytes);
  }
  expect(uploads[1]).toBeLessThan(uploads[0]! / 10);

  const to = newFolder();
  copyFileSync(`${path}-wal`, join(to, 'db-wal'));
  expect((await restoreToFolder(await phone.open(), to)).failed).toEqual([
    { name: 'db', why: expect.stringContaining('db-wal') },
  ]);
  rmSync(join(to, 'db-wal'));
  await restoreToFolder(await phone.open(), to);
  using copy = new DatabaseSync(join(to, 'db'));
  expect(copy.prepare('SELECT count(*) n FROM messages').get()).toEqual({ n: 5020 });
});

it.runIf(existsSync('/usr/bin/sqlcipher'))(
  'the SQLCipher recipe uploads only changed pages, and keeps the database key in the vault',
  async () => {
    const { copySqlcipher, keepDatabaseKey, databaseKeyOf } = await importOldPage('history-databases');
    const { path, phone } = withFile();
    const unlock = (key: Uint8Array) => `PRAGMA key="x'${Buffer.from(key).toString('hex')}'";`;
    const shell = spawn('sqlcipher', ['-bail', path]);
    onTestFinished(() => end(shell));
    const lines = createInterface(shell.stdout)[Symbol.asyncIterator]();
    const run = async (sql: string): Promise<string[]> => {
      shell.stdin.write(`${sql}\nSELECT 'done';\n`);
      const rows: string[] = [];
      for (let line = await lines.next(); line.value !== 'done'; line = await lines.next()) {
        expect(line.done).toBe(false);
        rows.push(line.value!);
      }
      return rows;
    };
    const fleet = new MemoryFleet();
    const vault = await fleet.connect('dana');
    await vault.store('83120465', KEY);
    const key = noise('key', 32);
    await keepDatabaseKey(vault, KEY, key);
    const uploads: number[] = [];
    for (const sql of [unlock(key) + CREATE + insert(5000), insert(20)]) {
      await run(sql);
      const marks = await copySqlcipher(run, path, `${path}.copy`);
      expect(marks).toHaveLength(uploads.length + 1);
      const item = fileItem('messages.db', `${path}.copy`, { inPlace: true, compress: false });
      uploads.push((await phone.backup([item], { marks })).uploadedBytes);
    }
    expect(uploads[1]).toBeLessThan(uploads[0]! / 10);

    const to = newFolder();
    const snapshot = await phone.open();
    await restoreToFolder(snapshot, to);
    const input = `${unlock(await databaseKeyOf(await fleet.connect('dana'), KEY))} SELECT count(*) FROM messages;`;
    expect(String(execFileSync('sqlcipher', [join(to, 'messages.db')], { input }))).toContain('5020');
  },
);

it('backup keeps the files of a folder that it cannot read', async () => {
  const site = new Site();
  const phone = site.device();
  await phone.backup(photos(2, 9));
  const folder = { name: 'media', mayBeFolder: true, data: () => Promise.reject(new Error('locked')) };
  const { id } = await phone.backup([folder], { skipUnreadable: true });
  expect(await site.restored(id)).toEqual(contentOf(photos(2, 9)));
});
