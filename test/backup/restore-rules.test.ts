/** Tests each rule of a restore separately: what it trusts, what it resumes, and what it may remove. */
import { randomBytes } from 'node:crypto';
import {
  chownSync,
  existsSync,
  lstatSync,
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
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { archive } from '../../src/backup/create/archive.ts';
import { leftoverName, tempName } from '../../src/backup/files/temporary.ts';
import { ARCHIVE_FILE } from '../../src/backup/format/header.ts';
import { x25519RecipientOf } from '../../src/backup/format/key.ts';
import type { BackupRecord } from '../../src/backup/format/record.ts';
import { type EntryToWrite, writeTar } from '../../src/backup/format/tar/write.ts';
import { canResume, RestoreJournal } from '../../src/backup/restore/journal.ts';
import { linkEscapes } from '../../src/backup/restore/links.ts';
import { createPathFilter, overlaps } from '../../src/backup/restore/path-filter.ts';
import { type RestoreOptions, restore } from '../../src/backup/restore/restore.ts';
import { checkRestore } from '../../src/backup/restore/target.ts';
import { type UnpackOptions, unpack } from '../../src/backup/restore/unpack.ts';
import { openDamagedPayload } from '../../src/backup/salvage/damaged-payload.ts';
import { Secret } from '../../src/protocol/base/secret.ts';
import { all } from './streams.ts';

const key = new Secret(new Uint8Array(32).fill(5));
const recipient = await x25519RecipientOf(key);
const isRoot = process.getuid?.() === 0;
const ignore = () => undefined;
let root = '';
const at = (...names: string[]) => join(root, ...names);
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'holdfast-restore-rules-'));
  mkdirSync(at('folder'));
  writeFileSync(at('folder/a'), 'a');
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

const own = { uid: process.getuid?.() ?? 0, gid: process.getgid?.() ?? 0 };
const entry = (path: string, more: Partial<EntryToWrite> = {}): EntryToWrite => ({
  kind: 'file',
  path,
  mode: 0o644,
  mtimeNs: 0n,
  size: 0,
  ...own,
  ...more,
});
const folder = (path: string) => entry(path, { kind: 'directory', mode: 0o755 });
async function* each<T>(values: readonly T[]): AsyncGenerator<T> {
  yield* values;
}
const unpacked = (entries: readonly EntryToWrite[], options?: UnpackOptions) =>
  unpack(writeTar(each([folder('./'), ...entries])), mkdtempSync(at('out')), options);
const out = (name: string) => at(readdirSync(root).find((one) => one.startsWith('out'))!, name);

async function backUp(): Promise<BackupRecord> {
  const { digest, files } = await archive(at('folder'), recipient, at('store'), ignore);
  const none = { count: 0, first: [] };
  return {
    device: '',
    folder: '',
    files,
    bytes: 0,
    leftOut: none,
    changed: none,
    notKept: {},
    archive: digest,
  };
}
const restored = (record: BackupRecord | undefined, options?: RestoreOptions) =>
  restore({ from: at('store'), key, record }, at('back'), ignore, options);

describe('if no device vouches for the backup, a restore', () => {
  it.runIf(isRoot).for([true, false])(
    'sets no owner and no set-id bit, even with --owners (vouched: %s)',
    async (vouched) => {
      await unpacked([entry('./shell', { uid: 7, gid: 0, mode: 0o4755 })], { owners: true, vouched });
      const { uid, mode } = lstatSync(out('shell'));
      expect([uid, mode & 0o7777]).toEqual(vouched ? [7, 0o4755] : [0, 0o755]);
    },
  );

  it('sets no attributes, and says so', async () => {
    const attributes = new Map([['user.note', Uint8Array.of(1)]]);
    expect(await unpacked([entry('./a', { attributes })])).toEqual([
      { path: '.', why: expect.stringContaining('vouches') },
    ]);
  });

  it.for([false, true])('creates no link that points out of the folder (salvage: %s)', async (salvage) => {
    symlinkSync('/etc', at('folder/link'));
    const record = await backUp();
    expect(await restored(undefined, { salvage })).toMatchObject([{ path: 'link' }]);
    rmSync(at('back'), { recursive: true });
    expect(await restored(record, { salvage })).toEqual([]);
  });

  it('salvages no link out of the folder if the record does not cover the header', async () => {
    symlinkSync('/etc', at('folder/link'));
    const { archive: digest, ...rest } = await backUp();
    const record = { ...rest, archive: { bytes: digest.bytes, sha256: digest.sha256 } };
    expect(await restored(record, { salvage: true })).toMatchObject([{ path: 'link' }]);
  });
});

it.for<[string, boolean]>([
  ['/etc', true],
  ['../..', true],
  ['.././/..', true],
  ['../../folder/a', true],
  ['up/..', true],
  ['./up//..', true],
  ['absolute/x', true],
  ['deep/../../..', true],
  ['./deep/../../..', true],
  ['deep//../../..', true],
  ['..', false],
  ['up/a', false],
  ['x/../../a', false],
  ['loop', false],
])('linkEscapes for a link to %s in a subfolder returns %s', async ([target, escapes]) => {
  mkdirSync(at('folder/d/e/f'), { recursive: true });
  for (const [name, to] of Object.entries({ up: '..', absolute: '/tmp', loop: 'loop', deep: 'e/f' }))
    symlinkSync(to, at('folder/d', name));
  expect(await linkEscapes(at('folder'), ['d'], target)).toBe(escapes);
});

describe('--only', () => {
  const chosen = (paths: string[], ...entries: EntryToWrite[]) => {
    const filter = createPathFilter(paths);
    return entries.filter((one) => filter.matches(one, one.path.split('/'))).map(({ path }) => path);
  };

  it('restores what is below a path, its parent folders, and the journals of a database', () => {
    const entries = [
      folder('a'),
      folder('b'),
      entry('a/db'),
      entry('a/db-wal'),
      folder('a/db-journal'),
      entry('a/dbx'),
      entry('b/db'),
      entry('c/d/e'),
    ];
    expect(chosen(['./a//db', 'c'], ...entries)).toEqual(['a', 'a/db', 'a/db-wal', 'c/d/e']);
    expect(chosen(['a/b'], entry('a'), entry('a/b-wal', { kind: 'symlink' }))).toEqual([]);
  });

  it('names a path that is missing, and fails if all are', async () => {
    const record = await backUp();
    await expect(restored(record, { only: ['x', 'y'] })).rejects.toMatchObject({ code: 'path' });
    await expect(restored(record, { only: ['x'], salvage: true })).rejects.toMatchObject({ code: 'path' });
    expect(await restored(record, { only: ['a', 'x'] })).toMatchObject([{ path: 'x' }]);
  });

  it('reports a loss above or below one of its paths, and no other loss', () => {
    expect(['.', 'a', 'a/b/c', 'a/x', 'z'].map((lost) => overlaps(['a/b', 'y'], lost))).toEqual([
      true,
      true,
      true,
      false,
      false,
    ]);
    expect(overlaps([], 'z')).toBe(true);
  });

  it('refuses a hard link whose file is not in the backup', async () => {
    const link = entry('./l', { kind: 'link', linkPath: './gone' });
    await expect(unpacked([link], { filter: createPathFilter(['l']) })).rejects.toMatchObject({
      code: 'malformed',
    });
  });
});

describe('the journal of a restore', () => {
  async function written(): Promise<string> {
    const journal = new RestoreJournal(at('journal'), 'this restore', 100);
    for (const from of [50, 100, 150]) {
      journal.append(entry(`./${from}`));
      journal.checkpointAt(from, 2);
      await journal.close();
    }
    return readFileSync(at('journal'), 'utf8');
  }

  it('resumes only the same restore, with what was done before its last checkpoint', async () => {
    writeFileSync(at('journal'), `${await written()}{"path":"./later"}\n{"from":9`);
    expect(['this restore', 'another'].map((id) => canResume(at('journal'), id))).toEqual([true, false]);
    const { done, checkpoint } = new RestoreJournal(at('journal'), 'this restore');
    expect([done.map(({ path }) => path), checkpoint]).toEqual([
      ['./50', './100'],
      { from: 100, entries: 2, refused: 2 },
    ]);
    expect(readFileSync(at('journal'), 'utf8')).not.toContain('later');
  });

  it('has no checkpoint if the disk could not be synced', async () => {
    const { PATH } = process.env;
    process.env['PATH'] = root;
    await written().finally(() => Object.assign(process.env, { PATH }));
    expect(canResume(at('journal'), 'this restore')).toBe(false);
  });

  it('ends at the first file that could not be put in place, so that a resumed restore reports it too', async () => {
    const journal = new RestoreJournal(at('journal'), 'id', 1);
    const [appended, checkpoints] = [[] as string[], [] as number[]];
    Object.assign(journal, {
      append: ({ path }: EntryToWrite) => appended.push(path),
      checkpointAt: (from: number) => checkpoints.push(from),
    });
    await unpacked([entry('./a'), entry('./a'), entry('./b')], { journal, storedAt: (end) => end });
    expect([appended, checkpoints.length]).toEqual([['./', './a'], 2]);
  });
});

describe("in its target's parent folder, a restore", () => {
  const staging = (name: string) => at(`.holdfast-restore-${name}`);
  const dead = () => tempName().replace(/-\d+-\d+-/, '-4194304-1-');

  it('removes what a killed restore left, but not what is in use, belongs to another user or is not a folder', async () => {
    const [killed, running, link, foreign, left] = [dead(), tempName(), dead(), dead(), leftoverName()].map(
      staging,
    ) as [string, string, string, string, string];
    const unrelated = at(`.holdfast-another-${dead()}`);
    for (const path of [killed, running, foreign, left, unrelated]) mkdirSync(path);
    symlinkSync('folder', link);
    if (isRoot) chownSync(foreign, 7, 7);
    const leftovers: string[] = [];
    await restored(await backUp(), { onLeftover: (path) => leftovers.push(path) });
    expect([killed, running, link, foreign, left, unrelated].map(existsSync)).toEqual([
      false,
      true,
      true,
      isRoot,
      true,
      true,
    ]);
    expect(leftovers).toEqual([left]);
  });

  it('needs a target that is new or empty, in a folder', async () => {
    mkdirSync(at('empty'));
    symlinkSync('empty', at('link'));
    await checkRestore(at('empty'));
    for (const target of ['folder', 'folder/a', 'link', 'missing/back'])
      await expect(checkRestore(at(target)), target).rejects.toMatchObject({ code: 'path' });
  });
});

describe('a salvage', () => {
  const file = () => at('store', ARCHIVE_FILE);
  const damage = (from: number, to: number) => writeFileSync(file(), readFileSync(file()).fill(0, from, to));

  it('outputs no byte that is not authentic, or that lies past the end', async () => {
    writeFileSync(at('folder/b'), randomBytes(200_000));
    const record = await backUp();
    damage(100_000, 100_010);
    const payload = await openDamagedPayload({ from: at('store'), key, record }, ignore);
    const ranges = [
      [0, 65_536],
      [0, 65_537],
      [65_536, payload.length],
      [131_072, payload.length],
      [131_072, payload.length + 1],
    ] as const;
    for (const [i, [from, to]] of ranges.entries())
      expect(await payload.isAuthentic(from, to)).toBe(i === 0 || i === 3);
    await expect(all(payload.readAuthentic(0, 70_000))).rejects.toMatchObject({ code: 'malformed' });
    await payload.close();
  });

  it('fails if nothing is authentic, and makes no folder', async () => {
    const record = await backUp();
    damage(statSync(file()).size - 20, statSync(file()).size);
    await expect(restored(record, { salvage: true })).rejects.toThrow('no part of this archive is authentic');
    expect(readdirSync(root).sort()).toEqual(['folder', 'store']);
  });
});

it('a restored folder gets its permissions last, and keeps its setgid bit', async () => {
  await unpacked([
    entry('./shared/', { kind: 'directory', mode: 0o2750 }),
    entry('./shared/a', { mode: 0o2755 }),
  ]);
  expect(['shared', 'shared/a'].map((name) => lstatSync(out(name)).mode & 0o7777)).toEqual([0o2750, 0o755]);
});
