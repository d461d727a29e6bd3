/**
 * Tests what docs/integrate/desktop.md says, and `sqliteDatabase` with each of its drivers.
 * @needs packages
 */
import { execFileSync } from 'node:child_process';
import { copyFileSync, existsSync, readdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { pathToFileURL } from 'node:url';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { openBackupAccount } from '../../../src/client/index.ts';
import { openBackups, sqliteDatabase } from '../../../src/client/platforms/node/history/index.ts';
import { MemoryFleet } from '../../../src/client/platforms/testing/index.ts';
import { codeBlocks } from '../../docs/pages.ts';
import { TOOLS } from '../../packages/installed.ts';
import { importSample, newFolder } from '../history/samples.ts';
import { World } from './world.ts';

const PAGE = 'docs/integrate/desktop.md';
const BetterSqlite: typeof DatabaseSync = createRequire(import.meta.url)(join(TOOLS, 'better-sqlite3'));

describe.each([
  ['node:sqlite', DatabaseSync, undefined],
  ['better-sqlite3', BetterSqlite, String(pathToFileURL(join(TOOLS, 'better-sqlite3')))],
])('sqliteDatabase with %s', (_, Driver, library) => {
  /** Starts an app that runs these statements whenever it opens its database. */
  async function startApp(world: World, migration: string) {
    const folder = newFolder();
    let db: DatabaseSync;
    const open = () => {
      db = new Driver(join(folder, 'messages.db'));
      db.exec(`PRAGMA synchronous = OFF; CREATE TABLE IF NOT EXISTS messages (text); ${migration}`);
      return db;
    };
    const database = sqliteDatabase(open(), open, { library });
    onTestFinished(() => void db.close());
    const { account } = await world.phone();
    const remote = world.bucket.storage();
    return {
      backups: openBackups({ account, remote, folder, stateFolder: newFolder(), database }),
      database,
      run: (sql: string) => db.exec(sql),
      texts: (table: string) =>
        db
          .prepare(`SELECT text FROM ${table}`)
          .all()
          .map(({ text }) => text),
    };
  }

  it.each(['WAL', 'DELETE'])('backs up in the mode %s, and migrates what it restores', async (journal) => {
    const world = new World();
    const old = await startApp(world, `PRAGMA journal_mode = ${journal}`);
    old.run("INSERT INTO messages VALUES ('hello'); CREATE VIRTUAL TABLE search USING fts5(text)");
    expect(await old.backups.backUp()).toMatchObject({ kind: 'done' });

    const later = await startApp(world, 'CREATE VIEW IF NOT EXISTS recent AS SELECT * FROM messages');
    later.run("INSERT INTO messages VALUES ('replaced')");
    expect(await later.backups.restore({ accept: ['device-data'] })).toMatchObject({ kind: 'done' });
    expect(later.texts('recent')).toEqual(['hello']);
    expect(await later.backups.backUp()).toMatchObject({ kind: 'done' });
  });

  it('stores lineage markers in the manual’s table, and a restore asks which backup to use if a migration drops that table', async () => {
    const world = new World();
    const app = await startApp(world, '');
    const restore = async () => (await startApp(world, '')).backups.restore();
    app.run(`${codeBlocks(PAGE, 'sql')[0]}; INSERT INTO messages VALUES ('hello')`);
    for (const _ of [1, 2]) await app.backups.backUp();
    expect(await restore()).not.toMatchObject({ losses: expect.arrayContaining(['several-backups']) });
    app.run('DROP TABLE holdfast_marks');
    await app.backups.backUp();
    expect(await restore()).toMatchObject({ losses: expect.arrayContaining(['several-backups']) });
  });

  it('reads a large database on a second connection, and checks it on another thread', async () => {
    const world = new World();
    const old = await startApp(world, 'PRAGMA journal_mode = WAL; CREATE TABLE IF NOT EXISTS blobs (blob)');
    old.run(
      "INSERT INTO messages VALUES ('hello'); INSERT INTO blobs VALUES (zeroblob(9e6)); PRAGMA wal_checkpoint",
    );
    await old.database.withReader?.(async (query, slowQuery) => {
      expect(() => query('DELETE FROM messages')).toThrow(/readonly/);
      await expect(slowQuery?.('PRAGMA quick_check')).resolves.toEqual([{ quick_check: 'ok' }]);
    });
    const withReader = vi.spyOn(old.database, 'withReader');
    expect(await old.backups.backUp()).toMatchObject({ kind: 'done' });
    expect(withReader).toHaveBeenCalledTimes(2);
    const next = await startApp(world, '');
    await next.backups.restore({ accept: ['device-data'] });
    expect(next.texts('messages')).toEqual(['hello']);
  });

  it('refuses a database in memory', () => {
    const open = () => new Driver(':memory:');
    expect(() => sqliteDatabase(open(), open)).toThrow('in memory');
  });
});

it('no other copy of SQLite opens the database, which would release the app’s locks', async () => {
  const library = join(TOOLS, 'better-sqlite3');
  const nativeBinding = join(newFolder(), 'bundled.node');
  copyFileSync(join(library, `prebuilds/linux-${process.arch}.node`), nativeBinding);
  const folder = newFolder();
  const path = join(folder, 'messages.db');
  const db = new BetterSqlite(path, { nativeBinding } as object);
  onTestFinished(() => void db.close());
  db.exec('PRAGMA journal_mode = WAL; CREATE TABLE blobs AS SELECT zeroblob(9e6); PRAGMA wal_checkpoint');
  const world = new World();
  const backups = openBackups({
    ...{ account: (await world.phone()).account, remote: world.bucket.storage() },
    ...{ folder, stateFolder: newFolder(), database: sqliteDatabase(db, () => db) },
  });
  expect(await backups.backUp()).toMatchObject({ kind: 'done' });
  // A process that finds no lock deletes the log when it closes the database.
  const look = `const db = new sqlite.DatabaseSync(process.argv[1]); db.exec('SELECT 1 FROM blobs'); db.close()`;
  execFileSync(process.execPath, [
    '--no-warnings',
    '-e',
    `const sqlite = require('node:sqlite'); ${look}`,
    path,
  ]);
  expect(existsSync(`${path}-wal`)).toBe(true);
  expect(() => sqliteDatabase(db, () => db, { library })).toThrow('another copy of SQLite');
});

it("the manual's sample key store saves no readable key, and loses none while the keychain is locked", async () => {
  const flip = (bytes: Buffer) => Buffer.from(bytes.map((byte) => ~byte));
  const safeStorage = {
    encryptStringAsync: async (text: string) => flip(Buffer.from(text)),
    decryptStringAsync: vi.fn(async (bytes: Buffer) => ({ result: flip(bytes).toString() })),
  };
  vi.stubGlobal('safeStorage', safeStorage);
  onTestFinished(() => void vi.unstubAllGlobals());
  const { encryptedStore } = await importSample(codeBlocks(PAGE, 'ts')[0]!.replace(/.*'electron';/, ''));
  const folder = newFolder();
  const options = { ...new MemoryFleet().optionsFor('alice'), userId: 'alice' };
  const start = () => openBackupAccount({ ...options, keyStore: encryptedStore(folder) });

  const first = start();
  await first.turnOn({ passcode: '830947' });
  const [key = ''] = await first.keysForRestore();
  const saved = readdirSync(folder).map((name) => readFileSync(join(folder, name), 'utf8'));
  expect(saved.join()).toMatch(/^[\w+/=,]+$/);
  expect(saved.join()).not.toContain(key);

  await safeStorage.decryptStringAsync.withImplementation(
    () => Promise.reject(new Error('the keychain is locked')),
    async () => expect((await start().refresh()).problem).toBeDefined(),
  );
  expect(await start().keysForRestore()).toEqual([key]);
});
