/** Tests the backup of a large database while the app goes on, with a second connection and without one. */
import '../fast-crypto.ts';
import {
  existsSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { setImmediate, setTimeout } from 'node:timers/promises';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { readingWithoutGaps } from '../../../src/client/backups/local/page-gaps.ts';
import { nodeFileSystem } from '../../../src/client/platforms/node/history/file-system.ts';
import { openBackups, sqliteDatabase } from '../../../src/client/platforms/node/history/index.ts';
import { newFolder } from '../history/samples.ts';
import { digestOf } from '../history/site.ts';
import { countIn } from './messenger.ts';
import { World } from './world.ts';

const FILL = `CREATE TABLE messages (tag, body);
  WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 9000)
  INSERT INTO messages SELECT 'old', randomblob(1000) FROM n;`;
const INSERT = "INSERT INTO messages VALUES ('new', 1)";
const REWRITE = "UPDATE messages SET tag = 'now', body = randomblob(1000) WHERE tag = 'old'";

class App {
  readonly world = new World();
  readonly folder = newFolder();
  readonly path = join(this.folder, 'messages.db');
  readonly own = join(this.folder, '.holdfast-backups');
  db = this.open();
  backups!: ReturnType<typeof openBackups>;
  /** The statements on the app's own connection. */
  readonly lent: string[] = [];
  isReading = false;
  onRequest: (verb: string) => void = () => undefined;
  onSlowQuery: (sql: string) => void = () => undefined;
  threadCount = 0;

  static async start(setUp = 'PRAGMA journal_mode = WAL', hasReader = true): Promise<App> {
    const app = new App();
    app.db.exec(`${setUp}; ${FILL}; PRAGMA wal_checkpoint(TRUNCATE)`);
    const adapter = sqliteDatabase(app.db, () => app.open());
    const withReader: typeof adapter.withReader = async (use) => {
      app.isReading = true;
      await adapter.withReader?.((query, slowQuery) =>
        use(query, (sql) => {
          app.onSlowQuery(sql);
          app.threadCount += 1;
          return Promise.resolve(slowQuery!(sql)).finally(() => (app.threadCount -= 1));
        }),
      );
      app.isReading = false;
    };
    app.backups = openBackups({
      ...{ account: (await app.world.phone()).account, folder: app.folder, stateFolder: newFolder() },
      remote: app.world.bucket.storage((verb) => app.onRequest(verb)),
      retryDelaysMs: [0],
      database: {
        ...{ path: adapter.path, whileClosed: adapter.whileClosed },
        withConnection: (use) => use((sql) => (app.lent.push(sql) ? app.db.prepare(sql).all() : [])),
        ...(hasReader && { withReader }),
      },
    });
    onTestFinished(() => app.db.close());
    return app;
  }

  open(): DatabaseSync {
    this.db = new DatabaseSync(this.path);
    this.db.exec('PRAGMA synchronous = OFF');
    return this.db;
  }

  async backUp(): Promise<void> {
    this.world.fleet.advance(86_400_000);
    expect(await this.backups.backUp()).toMatchObject({ kind: 'done' });
  }

  async inBackup<T>(look: (database: DatabaseSync) => T): Promise<T> {
    return this.world.withDatabaseOf(await this.world.history().open(), look);
  }

  /** Compares the newest snapshot with the file, which the app must not have changed since. */
  async expectExactCopy(): Promise<void> {
    const stored = await (await this.world.history().open()).read('messages.db');
    const read = readingWithoutGaps(nodeFileSystem.readDatabase!, this.path, stored.length);
    const file = read(this.path, 0, new Uint8Array(stored.length + 1));
    expect(digestOf(stored)).toBe(digestOf(file));
  }

  /** Backs up, and returns the size that the database's copy has during the upload. */
  async copiedBytes(): Promise<number> {
    let bytes = 0;
    this.onRequest = () => {
      bytes ||= statSync(join(this.own, 'temporary/copy'), { throwIfNoEntry: false })?.size ?? 0;
    };
    await this.backUp();
    return bytes;
  }
}

/** Runs the work each time that the backup has read a part of the database's file. */
function afterEachRead(work: (offset: number) => void): void {
  const read = nodeFileSystem.readDatabase!;
  const spy = vi.spyOn(nodeFileSystem, 'readDatabase').mockImplementation((path, offset, buffer) => {
    const piece = read(path, offset, buffer);
    // Leave out the look at the file's header.
    if (buffer.length > 100) work(offset);
    return piece;
  });
  onTestFinished(() => spy.mockRestore());
}

const integrityOf = (db: DatabaseSync) => db.prepare('PRAGMA integrity_check').get()?.['integrity_check'];

it('a daily backup copies only changed chunks, runs no check on the app’s connection, and sends no request while it reads', async () => {
  const app = await App.start();
  expect(await app.copiedBytes()).toBe(statSync(app.path).size);
  for (const change of [INSERT, 'DELETE FROM messages WHERE rowid % 3000 = 0', 'SELECT 1']) {
    app.db.exec(change);
    expect(await app.copiedBytes()).toBeLessThan(100_000);
    await app.expectExactCopy();
  }
  app.db.exec('DELETE FROM messages WHERE rowid < 300; VACUUM');
  let requestsWhileReading = 0;
  app.onRequest = () => {
    if (app.isReading) requestsWhileReading += 1;
  };
  await app.backUp();
  await app.expectExactCopy();
  expect(requestsWhileReading).toBe(0);
  expect(app.lent.filter((sql) => sql.includes('quick_check'))).toEqual([]);
});

it.each([
  ['checkpoints', (app: App) => app.db.exec(`${REWRITE}; PRAGMA wal_checkpoint(TRUNCATE)`)],
  [
    'vacuums',
    (app: App) => app.db.exec("DELETE FROM messages WHERE tag = 'old'; VACUUM; PRAGMA wal_checkpoint"),
  ],
  [
    'closes',
    (app: App) => {
      app.db.exec(REWRITE);
      app.db.close();
      app.open();
    },
  ],
])('a snapshot holds one committed state even if a writer %s while the file is read', async (_, write) => {
  const app = await App.start();
  const offsets: number[] = [];
  afterEachRead((offset) => {
    if (offsets.push(offset) === 2) write(app);
  });
  await app.backUp();
  expect(offsets).toEqual([...new Set(offsets)]);
  expect(await app.inBackup((db) => [integrityOf(db), countIn(db, 'old')])).toEqual(['ok', 9000]);
  expect([integrityOf(app.db), countIn(app.db, 'old')]).toEqual(['ok', 0]);
});

it('no write of the app fails during a backup, even if it writes in every turn of the event loop', async () => {
  const app = await App.start();
  let [written, whileReading, isRunning] = [0, 0, true];
  const writer = (async () => {
    for (; isRunning; written += 1) {
      app.db.exec(`BEGIN; ${INSERT}; ${INSERT}; COMMIT`);
      if (app.isReading) whileReading += 1;
      await setImmediate();
    }
  })();
  await app.backUp().finally(() => (isRunning = false));
  await writer;
  expect(whileReading).toBeGreaterThan(1);
  expect(countIn(app.db, 'new')).toBe(2 * written);
  expect(await app.inBackup((db) => [integrityOf(db), countIn(db, 'new') % 2])).toEqual(['ok', 0]);
});

it('a backup fails if the database file changes although the reader connection is open', async () => {
  const app = await App.start();
  await app.backUp();
  afterEachRead((offset) => offset > 0 && truncateSync(app.path, statSync(app.path).size + 4096));
  expect(await app.backups.backUp()).toMatchObject({
    kind: 'failed',
    problem: { code: 'store-unavailable' },
  });
});

it('an abort stops the reading, and leaves no reader and no thread', async () => {
  const app = await App.start();
  const controller = new AbortController();
  const onRead = vi.fn(() => controller.abort());
  afterEachRead(onRead);
  expect(await app.backups.backUp({ signal: controller.signal })).toMatchObject({ kind: 'failed' });
  expect([onRead.mock.calls.length, app.isReading, app.threadCount]).toEqual([1, false, 0]);
});

it('no snapshot is made if the temporary copy of the database is truncated', async () => {
  const app = await App.start();
  const copy = join(app.own, 'temporary/copy');
  app.onRequest = () => existsSync(copy) && truncateSync(copy, statSync(app.path).size - 100);
  expect(await app.backups.backUp()).toMatchObject({ kind: 'failed', problem: { code: 'device-storage' } });
  expect(await app.world.history().list()).toEqual([]);
});

it.each(['stays', 'changes during the upload'])(
  'chunks that the storage has lost are uploaded again if the database %s',
  async (how) => {
    const app = await App.start();
    await app.backUp();
    const storage = app.world.bucket.storage();
    const packs = await storage.list('packs/', {});
    for (const { name, bytes } of packs) if (bytes > 200_000) await storage.delete(name, {});
    app.onRequest = () => {
      const isCopied = statSync(join(app.own, 'temporary/copy'), { throwIfNoEntry: false });
      if (how !== 'stays' && isCopied) app.db.exec(`${REWRITE}; PRAGMA wal_checkpoint(TRUNCATE)`);
    };
    await app.backUp();
    await app.expectExactCopy();
    expect(await app.inBackup((db) => countIn(db, 'old'))).toBe(how === 'stays' ? 9000 : 0);
  },
);

it('a missing, torn, shifted or outdated list of chunks changes no byte of a snapshot', async () => {
  const app = await App.start();
  const list = join(app.own, 'chunks');
  await app.backUp();
  const first = readFileSync(list);
  app.db.exec(`${REWRITE} AND rowid % 50 = 0`);
  for (const harmed of [
    first.subarray(0, 1000 + 32),
    first.subarray(32),
    first.subarray(64),
    first,
    undefined,
  ]) {
    if (harmed) writeFileSync(list, harmed);
    else rmSync(list);
    await app.backUp();
    await app.expectExactCopy();
  }
});

it('erase shares no pack with an earlier snapshot', async () => {
  const app = await App.start();
  await app.backUp();
  const packs = async () => (await app.world.bucket.storage().list('packs/', {})).map(({ name }) => name);
  const before = await packs();
  expect(await app.backups.erase({ accept: ['backed-up-data'] })).toMatchObject({ kind: 'done' });
  expect((await packs()).filter((name) => before.includes(name))).toEqual([]);
  await app.expectExactCopy();
});

it.each([
  ['a table', 500 * 4096, true],
  ['the list of free pages, if the reader lacks a tokenizer', 36, false],
])('a backup raises corrupt-database for damage in %s', async (_, offset, hasTokenizer) => {
  const app = await App.start();
  await app.backUp();
  app.db.close();
  const file = await open(app.path, 'r+');
  await file.write(hasTokenizer ? Buffer.alloc(4096, 7) : Buffer.of(0, 0, 0, 7), { position: offset });
  await file.close();
  app.open();
  app.onSlowQuery = (sql) => {
    if (!hasTokenizer && /quick_check\(\d/.test(sql)) throw new Error('no such tokenizer: icu');
  };
  const { databaseFindings } = await app.backups.backUp();
  expect(app.backups.state.alerts.map(({ kind }) => kind)).toContain('corrupt-database');
  expect(String(databaseFindings)).not.toContain('tokenizer');
});

it('the app’s connection checks a database that needs a function of the app', async () => {
  const app = await App.start();
  app.db.function('twice', { deterministic: true }, (value) => 2 * Number(value));
  app.db.exec('CREATE TABLE numbers (n, doubled AS (twice(n)) NOT NULL); INSERT INTO numbers VALUES (1)');
  expect(await app.backups.backUp()).toEqual({
    kind: 'done',
    message: 'Your data is backed up.',
    isRetryable: false,
    urgentAlerts: [],
  });
  expect(app.lent.filter((sql) => sql.includes('quick_check'))).toHaveLength(1);
});

it.each(['PRAGMA journal_mode = DELETE', 'PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = WAL'])(
  'the file is copied whole after %s',
  async (setUp) => {
    const app = await App.start(setUp);
    await app.backUp();
    expect(await app.copiedBytes()).toBe(statSync(app.path).size);
    await app.expectExactCopy();
  },
);

describe.each(['WAL', 'DELETE'])('without a reader, in journal mode %s,', (mode) => {
  const start = () => App.start(`PRAGMA journal_mode = ${mode}`, false);

  it('an idle app waits neither for the copy nor for the check, and no file is left', async () => {
    const app = await start();
    const copyAtOnce = vi.spyOn(nodeFileSystem, 'copy');
    onTestFinished(() => copyAtOnce.mockRestore());
    await app.backUp();
    await app.expectExactCopy();
    expect(copyAtOnce).not.toHaveBeenCalled();
    expect(app.lent.filter((sql) => sql.includes('quick_check'))).toEqual([]);
    expect(readdirSync(join(app.own, 'temporary'))).toEqual([]);
  });

  it('damage in the copy is reported, although the app repairs its database before the check', async () => {
    const app = await start();
    app.db.exec('CREATE INDEX bodies ON messages(body); PRAGMA wal_checkpoint(TRUNCATE)');
    const root = Number(
      app.db.prepare("SELECT rootpage FROM sqlite_master WHERE name = 'bodies'").get()?.['rootpage'],
    );
    app.db.close();
    const file = await open(app.path, 'r+');
    await file.write(Buffer.alloc(4096, 7), { position: (root - 1) * 4096 }).finally(() => file.close());
    app.open();
    const queryCopy = nodeFileSystem.queryCopy!;
    const repairing = vi.spyOn(nodeFileSystem, 'queryCopy').mockImplementationOnce((path, sql) => {
      app.db.enableDefensive(false);
      app.db.exec(
        "PRAGMA writable_schema = ON; DELETE FROM sqlite_master WHERE name = 'bodies'; PRAGMA writable_schema = RESET; VACUUM",
      );
      return queryCopy(path, sql);
    });
    onTestFinished(() => repairing.mockRestore());
    await app.backups.backUp();
    expect(await app.world.history().list()).toMatchObject([{ isCorrupt: true }]);
  });

  it.each([
    ['its own connection', (app: App) => app.db],
    ['another connection', (app: App) => new DatabaseSync(app.path)],
  ])('a write on %s during the copy is noticed, even if the file’s times do not show it', async (_, open) => {
    const app = await start();
    const { stat } = nodeFileSystem;
    const frozen = vi
      .spyOn(nodeFileSystem, 'stat')
      .mockImplementation((path) => ({ ...stat(path), stamp: '' }));
    onTestFinished(() => frozen.mockRestore());
    afterEachRead((offset) => {
      if (offset !== 1 << 20) return;
      const db = open(app);
      db.exec(`${REWRITE}; PRAGMA wal_checkpoint(TRUNCATE)`);
      if (db !== app.db) db.close();
    });
    await app.backUp();
    expect(await app.inBackup((db) => [integrityOf(db), countIn(db, 'now')])).toEqual(['ok', 9000]);
  });

  it('a copy is discarded if the file is touched meanwhile, which SQLite’s counters do not show', async () => {
    const app = await start();
    const copyAtOnce = vi.spyOn(nodeFileSystem, 'copy');
    onTestFinished(() => copyAtOnce.mockRestore());
    let isChanged = false;
    afterEachRead((offset) => {
      if (isChanged || offset + (1 << 20) < statSync(app.path).size) return;
      isChanged = true;
      utimesSync(app.path, 1, 1);
    });
    await app.backUp();
    expect(copyAtOnce).toHaveBeenCalledOnce();
  });

  it('a backup that fails ends only after its check, which still reads the copy', async () => {
    const app = await start();
    const failed = Promise.withResolvers<void>();
    const copyExists: boolean[] = [];
    const slow = vi.spyOn(nodeFileSystem, 'queryCopy').mockImplementation(async (path) => {
      await failed.promise;
      await setTimeout(200);
      copyExists.push(existsSync(path));
      return [{ quick_check: 'ok' }];
    });
    onTestFinished(() => slow.mockRestore());
    const controller = new AbortController();
    app.onRequest = (verb) => {
      if (verb !== 'put') return;
      controller.abort();
      failed.resolve();
    };
    expect(await app.backups.backUp({ signal: controller.signal })).toMatchObject({ kind: 'failed' });
    expect(copyExists).toEqual([true]);
  });

  it('a damaged database page raises an alert, and only the new snapshot is marked as corrupt', async () => {
    const app = await start();
    await app.backUp();
    app.db.close();
    const file = await open(app.path, 'r+');
    await file.write(Buffer.alloc(4096, 7), { position: 500 * 4096 });
    await file.close();
    app.open();
    await app.backups.backUp();
    expect(app.backups.state.alerts.map(({ kind }) => kind)).toContain('corrupt-database');
    expect((await app.world.history().list()).filter(({ isCorrupt }) => isCorrupt)).toHaveLength(1);
  });

  it('the app’s connection checks a database that needs a function of the app', async () => {
    const app = await start();
    app.db.function('twice', { deterministic: true }, (value) => 2 * Number(value));
    app.db.exec('CREATE TABLE numbers (n, doubled AS (twice(n)) NOT NULL); INSERT INTO numbers VALUES (1)');
    expect(await app.backups.backUp()).not.toHaveProperty('databaseFindings');
    expect(app.lent.filter((sql) => sql.includes('quick_check'))).toHaveLength(1);
  });
});
