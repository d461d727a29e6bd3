/** Tests restores of handmade backups that are malicious or have extreme values. */
import { spawnSync } from 'node:child_process';
import { existsSync, lstatSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { encrypt } from '../../src/backup/format/age.ts';
import { ARCHIVE_FILE } from '../../src/backup/format/header.ts';
import { recipientOf } from '../../src/backup/format/key.ts';
import type { EntryKind } from '../../src/backup/format/tar/entry.ts';
import { type EntryToWrite, writeTar } from '../../src/backup/format/tar/write.ts';
import { restore } from '../../src/backup/restore/restore.ts';
import { folderTarget } from '../../src/backup/storage/folder.ts';
import { systemRandom } from '../../src/protocol/base/ports.ts';
import { Secret } from '../../src/protocol/base/secret.ts';
import { all } from './streams.ts';

const key = new Secret(systemRandom(32));
const recipient = await recipientOf(key);
let root: string;
let store: string;
let back: string;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'holdfast-restore-'));
  store = join(root, 'store');
  back = join(root, 'back');
  mkdirSync(store);
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

const runRestore = () => restore({ from: store, key }, back, () => undefined);

const entry = (path: string, more: Partial<EntryToWrite> = {}): EntryToWrite => {
  return { kind: 'file', path, mode: 0o644, mtimeNs: 0n, size: 0, uid: 0, gid: 0, ...more };
};
const file = (path: string, text: string, more: Partial<EntryToWrite> = {}): EntryToWrite =>
  entry(path, { size: text.length, content: each([Buffer.from(text)]), ...more });

async function* each<T>(values: readonly T[]): AsyncGenerator<T> {
  yield* values;
}

/** Stores entries as a backup, after the test changed the tar stream. */
async function storeTar(
  entries: readonly EntryToWrite[],
  change: (tar: Buffer) => Uint8Array = (tar) => tar,
): Promise<void> {
  const tar = change(await all(writeTar(each(entries))));
  await folderTarget(store).write(ARCHIVE_FILE, encrypt(recipient, each([tar])));
}

describe('a restore refuses, as a whole,', () => {
  const dot = entry('./', { kind: 'directory', mode: 0o755 });
  const d = entry('./d/', { kind: 'directory', mode: 0o755 });
  const link = (path: string, linkPath: string): EntryToWrite => entry(path, { kind: 'symlink', linkPath });
  const endBytes = 1024;

  it.each<[string, () => EntryToWrite[], ((tar: Buffer) => Uint8Array)?]>([
    ['a path out of the folder', () => [entry('./../out')]],
    ['an absolute path', () => [entry('/tmp/out')]],
    ['a name with a NUL', () => [entry('./a\0b')]],
    [
      'a link that is made through another',
      () => [
        d,
        entry('./d/e/', { kind: 'directory' }),
        link('./d/e/a', '../..'),
        link('./d/e/a/l', '../../..'),
      ],
    ],
    ['a link that is made outside', () => [link('./l', '..'), link('./l/made', 'x')]],
    ['a hard link out of the folder', () => [entry('./l', { kind: 'link', linkPath: '../../etc/passwd' })]],
    ['a hard link to a folder', () => [entry('./l', { kind: 'link', linkPath: './' })]],
    ['a device', () => [entry('./null', { kind: 'character-device' as EntryKind })]],
    ['a stream without its end', () => [file('./f', 'abc')], (tar) => tar.subarray(0, -endBytes)],
    ['a stream without its end, after a folder', () => [], (tar) => tar.subarray(0, -endBytes)],
    ['a file without its content', () => [file('./f', 'abc')], (tar) => tar.subarray(0, -endBytes - 512)],
    [
      'a file with half its content',
      () => [file('./f', 'x'.repeat(3000))],
      (tar) => tar.subarray(0, -endBytes - 2000),
    ],
    [
      'a damaged header',
      () => [file('./f', 'abc')],
      (tar) => Buffer.concat([tar.subarray(0, -endBytes), Buffer.alloc(512, 1)]),
    ],
    ['data that is not a tar stream', () => [], () => Buffer.alloc(100_000, 'x')],
    ['nothing', () => [], () => Buffer.alloc(0)],
  ])('%s', async (_, entries, change) => {
    await storeTar([dot, ...entries()], change);
    await expect(runRestore()).rejects.toMatchObject({ code: 'malformed' });
    expect(readdirSync(root)).toEqual(['store']);
  });

  it('and never writes through a link or over a file', async () => {
    for (const entries of [
      [d, link('./l', 'd'), entry('./l/f')],
      [file('./f', 'abc'), entry('./f/g')],
    ]) {
      await storeTar([dot, ...entries]);
      await expect(runRestore()).rejects.toMatchObject({ code: 'malformed' });
      expect(existsSync(back)).toBe(false);
    }
  });
});

describe('a restore restores the other files, and says which ones it moved and why, if', () => {
  const dot = entry('./', { kind: 'directory', mode: 0o755 });
  const long = 'n'.repeat(300);

  it('the file system refuses a name, or treats two names as the same', async () => {
    const within = [entry(`./${long}/`, { kind: 'directory' }), file(`./${long}/deep`, 'deep')];
    await storeTar([
      dot,
      file('./f', 'first'),
      file('./f', 'twin'),
      ...within,
      entry('./again', { kind: 'link', linkPath: `./${long}/deep` }),
    ]);
    const found = await runRestore();
    expect(found).toMatchObject([
      { path: 'f', why: expect.stringContaining('collides with'), at: 'restored under other names/1 f' },
      { path: long, why: expect.stringContaining('too long') },
    ]);
    const read = (...names: string[]) => readFileSync(join(back, ...names), 'utf8');
    expect([read('f'), read(found[0]?.at ?? ''), read(found[1]?.at ?? '', 'deep'), read('again')]).toEqual([
      'first',
      'twin',
      'deep',
      'deep',
    ]);
  });
});

it('a restore removes a link that it had to move if the link then points out of the folder', async () => {
  const folders = ['./', './a/', './a/b/', './a/b/c/'].map((path) =>
    entry(path, { kind: 'directory', mode: 0o755 }),
  );
  const twin = entry('./a/b/c/notes', { kind: 'symlink', linkPath: '../../..' });
  await storeTar([...folders, file('./a/b/c/notes', 'abc'), twin]);
  expect(await runRestore()).toContainEqual({
    path: 'a/b/c/notes',
    why: expect.stringContaining('a link out of the folder'),
  });
  expect(readdirSync(join(back, 'restored under other names'))).toEqual([]);
});

it('a restored file that nobody could read is not readable by everybody', async () => {
  await storeTar([entry('./', { kind: 'directory', mode: 0o755 }), file('./closed', 'abc', { mode: 0 })]);
  await runRestore();
  expect(lstatSync(join(back, 'closed')).mode & 0o7777).toBe(0);
});

it('sizes above 8 GiB, owner ids above 18 bits and times after 2038 are written so that tar reads them', async () => {
  const size = 9 * 2 ** 30 + 5;
  const content = each(new Array<Uint8Array>(4).fill(Buffer.alloc(1 << 16)));
  const huge = entry('./huge', { size, uid: 3_000_000, mtimeNs: 5_000_000_000_250_000_000n, content });
  const begun: Uint8Array[] = [];
  for await (const chunk of writeTar(each([huge]))) {
    begun.push(chunk);
    if (begun.length === 4) break;
  }
  const options = {
    input: Buffer.concat(begun),
    encoding: 'utf8',
    env: { ...process.env, TZ: 'UTC' },
  } as const;
  const listed = spawnSync('tar', ['-tv', '--numeric-owner', '--full-time'], options).stdout;
  expect(listed).toContain(`3000000/0 ${size} 2128-06-11 08:53:20.25 ./huge`);
});
