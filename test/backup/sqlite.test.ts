/**
 * Tests that a SQLite database is restored intact or is reported, whatever its program does during the
 * backup.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  appendFileSync,
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import type { Readable } from 'node:stream';
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { pack } from '../../src/backup/create/pack.ts';
import type { FileProblem } from '../../src/backup/files/walk.ts';
import { createPathFilter } from '../../src/backup/restore/path-filter.ts';
import { unpack } from '../../src/backup/restore/unpack.ts';

let root = '';
let program: ChildProcess | undefined;
const path = (...names: string[]) => join(root, ...names);
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'holdfast-sqlite-'));
  for (const name of ['src', 'back', 'scratch']) mkdirSync(path(name));
});
afterEach(async () => {
  if (program?.kill('SIGKILL')) await once(program, 'close');
  rmSync(root, { recursive: true });
  vi.unstubAllEnvs();
});

/**
 * Starts a program that keeps the database open, because locks do not hold within one process.
 * @returns runs SQL there
 */
async function application(setUp: string): Promise<(sql: string) => Promise<unknown>> {
  const source = `const db = new (require('node:sqlite').DatabaseSync)(process.argv[1], { timeout: 60000 });
    process.stdin.on('data', (sql) => console.log(db.exec(String(sql))));`;
  program = spawn(process.execPath, ['-e', source, path('src', 'app.db')], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  const run = (sql: string) => {
    program?.stdin?.write(sql);
    return once(program?.stdout as Readable, 'data');
  };
  await run(`${setUp}; PRAGMA synchronous = off; CREATE TABLE t(x); CREATE INDEX i ON t(x); ${insert(2000)}`);
  return run;
}

const insert = (rows: number) =>
  `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${rows}) INSERT INTO t SELECT randomblob(100) FROM n`;

/** Packs and unpacks. @param meanwhile runs when the main file has been read, before its journal would be */
async function roundTrip(
  meanwhile: () => unknown,
  scratch = path('scratch'),
  only: readonly string[] = [],
): Promise<readonly FileProblem[]> {
  const observer: FileProblem[] = [];
  const [note, nothing] = [(problem: FileProblem) => observer.push(problem), () => undefined];
  const tar = pack(
    path('src'),
    undefined,
    { folder: nothing, file: nothing, notKept: nothing, leftOut: note, changed: note },
    { scratch },
  );
  async function* interrupted(): AsyncGenerator<Uint8Array> {
    let isDone = false;
    for await (const chunk of tar) {
      const copy = Buffer.from(chunk);
      yield copy;
      if (isDone || !copy.includes('app.db')) continue;
      isDone = true;
      expect(readdirSync(path('scratch')), 'plaintext has no name while it is stored').toEqual([]);
      await meanwhile();
    }
  }
  await unpack(interrupted(), path('back'), { filter: createPathFilter(only) });
  return observer;
}

function restored(): unknown {
  using db = new DatabaseSync(path('back', 'app.db'));
  return Object.values({
    ...db.prepare('PRAGMA integrity_check').get(),
    ...db.prepare('SELECT count(*) FROM t').get(),
  });
}

const COMMIT = `${insert(500)}; PRAGMA wal_checkpoint(truncate); ${insert(20)}`;

it.each([
  ['a write-ahead log', 'PRAGMA journal_mode = wal', ['app.db']],
  ['a rollback journal', 'PRAGMA journal_mode = delete', ['app.db']],
  [
    'an exclusive lock',
    'PRAGMA locking_mode = exclusive; PRAGMA journal_mode = wal',
    ['app.db', 'app.db-wal'],
  ],
])(
  'a database with %s restores as it was at one moment, although its program commits meanwhile',
  async (_, setUp, files) => {
    const run = await application(setUp);
    expect(await roundTrip(() => run(COMMIT), undefined, ['app.db'])).toEqual([]);
    expect(readdirSync(path('back'))).toEqual(files);
    expect(statSync(path('back', 'app.db')).mode).toBe(statSync(path('src', 'app.db')).mode);
    expect(restored()).toEqual(['ok', 2000]);
  },
);

it('a backup does not include an open SQLite transaction', async () => {
  const run = await application('PRAGMA cache_size = 5');
  await run(`BEGIN; ${insert(2000)}`);
  expect(await roundTrip(() => run('COMMIT'))).toEqual([]);
  expect(restored()).toEqual(['ok', 2000]);
});

it('an idle database restores byte for byte, and its folder is not touched', async () => {
  const db = new DatabaseSync(path('src', 'app.db'));
  db.exec('PRAGMA journal_mode = wal; CREATE TABLE t(x)');
  db.close();
  expect(await roundTrip(() => undefined)).toEqual([]);
  expect(readdirSync(path('src'))).toEqual(['app.db']);
  expect(readFileSync(path('back', 'app.db')).equals(readFileSync(path('src', 'app.db')))).toBe(true);
});

it('a database that SQLite cannot read, such as an encrypted one, is stored with its log as of one moment', async () => {
  for (const suffix of ['', '-wal', '-shm'])
    writeFileSync(path('src', `app.db${suffix}`), Buffer.alloc(4096, 7));
  expect(await roundTrip(() => appendFileSync(path('src', 'app.db-wal'), 'later'))).toEqual([]);
  expect(statSync(path('back', 'app.db-wal')).size).toBe(4096);
});

it("without room for a database snapshot, a commit between copying the database's files is reported", async () => {
  const run = await application('PRAGMA journal_mode = wal');
  vi.stubEnv('SQLITE_TMPDIR', path('nowhere'));
  expect(await roundTrip(() => run(COMMIT))).toEqual([
    { path: 'app.db', why: expect.stringContaining('may restore corrupt') },
  ]);
});

it.each([
  ['in memory if it fits', 0o700, 1e10, []],
  ['beside the original if memory is short', 0o700, 500_000, ['src']],
  [
    'in the scratch folder only if others can write to the original’s folder too',
    0o777,
    500_000,
    ['scratch'],
  ],
])('the plaintext copy of a database is made %s', async (_name, mode, freeBytes, written) => {
  const run = await application('PRAGMA journal_mode = wal');
  chmodSync(path('src'), mode);
  using _ = vi.spyOn(process, 'availableMemory').mockReturnValue(freeBytes);
  const folders = ['src', 'scratch'];
  for (const folder of folders) utimesSync(path(folder), 0, 0);
  expect(await roundTrip(() => run(COMMIT))).toEqual([]);
  expect(folders.filter((folder) => statSync(path(folder)).mtimeMs > 0)).toEqual(written);
  expect(readdirSync(path('back'))).toEqual(['app.db']);
  expect(restored()).toEqual(['ok', 2000]);
});

it('a database is not copied to another file system, even if memory is short', async () => {
  const otherDisk = mkdtempSync('/dev/shm/holdfast-state-');
  onTestFinished(() => rmSync(otherDisk, { recursive: true }));
  const run = await application('PRAGMA journal_mode = wal');
  chmodSync(path('src'), 0o777);
  using _ = vi.spyOn(process, 'availableMemory').mockReturnValue(500_000);
  expect(await roundTrip(() => run(COMMIT), otherDisk)).toEqual([
    { path: 'app.db', why: expect.stringContaining('SQLITE_TMPDIR') },
  ]);
});

it('the copy that a killed backup left beside a database is removed, and is not backed up', async () => {
  const otherDisk = mkdtempSync('/dev/shm/holdfast-state-');
  onTestFinished(() => rmSync(otherDisk, { recursive: true }));
  await application('PRAGMA journal_mode = wal');
  const leftover = path('src', 'holdfast-snapshot-00000000-0-0-00');
  mkdirSync(leftover);
  writeFileSync(join(leftover, 'database'), 'plaintext');
  expect(await roundTrip(() => undefined, otherDisk)).toEqual([]);
  expect(readdirSync(path('src')).sort()).toEqual(['app.db', 'app.db-shm', 'app.db-wal']);
  expect(readdirSync(path('back'))).toEqual(['app.db']);
});

it('the temporary database snapshot of a killed backup is removed by the next backup', async () => {
  mkdirSync(path('scratch', 'holdfast-snapshot-00000000-0-0-00'));
  await roundTrip(() => undefined);
  expect(readdirSync(path('scratch'))).toEqual([]);
});
