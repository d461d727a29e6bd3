/** Tests the copying of the app's database, with the manual's sample, Node's own files and real drivers. */
import '../fast-crypto.ts';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { setImmediate } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { assert, describe, expect, it, onTestFinished } from 'vitest';
import type { AppDatabase, Query } from '../../../src/client/history.ts';
import type { BackupAccount } from '../../../src/client/index.ts';
import { openBackups } from '../../../src/client/platforms/node/history/index.ts';
import { stride } from '../../sweep.ts';
import { newFolder } from '../history/samples.ts';
import { agreeing, countIn } from './messenger.ts';
import { Phone } from './phone.ts';
import { World } from './world.ts';

const FILL = `CREATE TABLE messages (tag, body);
  WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 2000)
  INSERT INTO messages SELECT 'old', hex(randomblob(500)) FROM n;`;
const INSERT = "INSERT INTO messages VALUES ('new', 1)";

async function appWith(world: World, folder: string, database: Partial<AppDatabase> | undefined) {
  const { account } = await world.phone();
  return openBackups({
    ...{ account, folder, remote: world.bucket.storage(), stateFolder: newFolder(), retryDelaysMs: [0] },
    database: database && {
      path: 'messages.db',
      withConnection: () => undefined,
      whileClosed: (replace) => replace(),
      ...database,
    },
  });
}

/**
 * Creates an app with a SQLite database.
 * @param wrap changes how the connection is lent
 */
async function plainApp(journal: string, wrap = (query: Query) => query) {
  const [world, folder] = [new World(), newFolder()];
  const path = join(folder, 'messages.db');
  const db = new DatabaseSync(path, { timeout: 100 });
  onTestFinished(() => db.close());
  db.exec(`PRAGMA journal_mode = ${journal}; PRAGMA synchronous = OFF; ${FILL}`);
  const backups = await appWith(world, folder, {
    withConnection: (use) => use(wrap((sql) => db.prepare(sql).all())),
  });
  const inBackup = async <T>(look: (database: DatabaseSync) => T) =>
    world.withDatabaseOf(await world.history().open(), look);
  return { world, folder, path, db, backups, inBackup };
}

describe.each(['WAL', 'DELETE', 'PERSIST'])('with journal_mode %s', (journal) => {
  it('a backup loses no write that the app makes on the same connection, in any turn of the event loop', async () => {
    const { db, backups, inBackup } = await plainApp(journal);
    let [written, isRunning] = [0, true];
    const writer = (async () => {
      for (; isRunning; written += 1) {
        db.exec(`BEGIN; ${INSERT}; ${INSERT}; COMMIT`);
        await (written % 4 === 0 ? setImmediate() : undefined);
      }
    })();
    expect(await backups.backUp()).toMatchObject({ kind: 'done' });
    isRunning = false;
    await writer;
    expect(countIn(db, 'new')).toBe(2 * written);
    expect((await inBackup((copy) => countIn(copy, 'new'))) % 2).toBe(0);
  });

  it('a backup finishes while a thread writes on another connection, and has only complete transactions', async () => {
    const { db, path, backups, inBackup } = await plainApp(journal);
    db.exec('PRAGMA busy_timeout = 60000');
    const writer = new Worker(
      `const { parentPort } = require('node:worker_threads');
      const db = new (require('node:sqlite').DatabaseSync)(${JSON.stringify(path)}, { timeout: 60000 });
      let written = 0;
      db.exec('PRAGMA synchronous = OFF');
      const timer = setInterval(() => (db.exec("BEGIN IMMEDIATE; ${INSERT}; ${INSERT}; COMMIT"), written += 2), 5);
      parentPort.once('message', () => (clearInterval(timer), db.close(), parentPort.postMessage(written)));
      parentPort.postMessage(0);`,
      { eval: true, execArgv: ['--no-warnings'] },
    );
    await once(writer, 'message');
    for (let left = 3; left > 0; left -= 1) {
      expect(await backups.backUp()).toMatchObject({ kind: 'done' });
      expect(
        await inBackup((copy) => [countIn(copy, 'new') % 2, copy.prepare('PRAGMA integrity_check').get()]),
      ).toEqual([0, { integrity_check: 'ok' }]);
    }
    writer.postMessage('stop');
    const [written] = await once(writer, 'message');
    expect(countIn(db, 'new')).toBe(written);
  });

  it("a write on the app's connection while the database is copied is kept, and the copy is not backed up", async () => {
    let written = 0;
    const { db, backups, world } = await plainApp(journal, (query) => async (sql) => {
      if (sql.includes('page_size')) written += (await query(`${INSERT} RETURNING 1`)).length;
      return query(sql);
    });
    expect(await backups.backUp()).toMatchObject({
      kind: 'failed',
      problem: { detail: expect.stringMatching(/while it was lent/) },
    });
    expect([countIn(db, 'new'), db.isTransaction, world.bucket.namesIn('snapshots')]).toEqual([
      written,
      false,
      [],
    ]);
  });
});

describe('backUp', () => {
  it('does not touch an open transaction of the app, and fails until that transaction has ended', async () => {
    const { db, backups } = await plainApp('WAL');
    db.exec(`BEGIN; ${INSERT}`);
    expect(await backups.backUp()).toMatchObject({ kind: 'failed', isRetryable: true });
    db.exec('COMMIT');
    expect([countIn(db, 'new'), await backups.backUp()]).toMatchObject([1, { kind: 'done' }]);
  });

  it.each(['WAL', 'DELETE'])(
    'leaves no transaction open if a reader blocks the checkpoint, with journal_mode %s',
    async (journal) => {
      const { db, path, backups } = await plainApp(journal);
      using reader = new DatabaseSync(path);
      reader.exec('BEGIN; SELECT count(*) FROM messages');
      expect(await backups.backUp()).toMatchObject({
        kind: 'failed',
        problem: { code: 'store-unavailable' },
      });
      expect(db.isTransaction).toBe(false);
    },
  );

  it('keeps this process’s SQLite locks, so that a reader in another process discards no later write', async () => {
    const { db, path, backups } = await plainApp('WAL');
    await backups.backUp();
    const program = `const db = new (require('node:sqlite').DatabaseSync)(process.argv[1]);
      console.log(db.prepare("SELECT count(*) AS n FROM messages WHERE tag = 'new'").get().n + ''); db.close()`;
    const countElsewhere = () =>
      execFileSync(process.execPath, ['--no-warnings', '-e', program, path], { encoding: 'utf8' });
    expect(countElsewhere()).toBe('0\n');
    db.exec(INSERT);
    expect(countElsewhere()).toBe('1\n');
  });

  it('works if an index uses the app’s own function, and the app has its own table "marks"', async () => {
    const { db, backups, world } = await plainApp('WAL');
    db.function('folded', { deterministic: true }, (text) => String(text).toLowerCase());
    db.exec(`CREATE INDEX by_tag ON messages (folded(tag));
      CREATE TABLE marks (id INTEGER PRIMARY KEY, mark TEXT NOT NULL); INSERT INTO marks VALUES (1, 'B+')`);
    for (let left = 2; left > 0; left -= 1)
      expect(await backups.backUp()).toMatchObject({ kind: 'done', urgentAlerts: [] });
    expect(db.prepare('SELECT mark FROM marks').all()).toEqual([{ mark: 'B+' }]);
    expect((await world.history().list()).filter(({ isRival }) => isRival)).toEqual([]);
  });

  it.each<[string, (query: Query) => AppDatabase['withConnection'], RegExp]>([
    [
      'lends another file',
      () => (use) => use((sql) => new DatabaseSync(':memory:').prepare(sql).all()),
      /has opened ""/,
    ],
    ['never lends its connection', () => () => undefined, /must call its argument/],
    ['returns no rows', () => (use) => use(() => undefined as never), /must return a list of rows/],
  ])('throws if the app %s', async (_, lending, message) => {
    const { world, folder, db } = await plainApp('WAL');
    const backups = await appWith(world, folder, { withConnection: lending((sql) => db.prepare(sql).all()) });
    await expect(backups.backUp()).rejects.toMatchObject({
      code: 'configuration',
      message: expect.stringMatching(message),
    });
  });

  it("leaves no copy of the database's contents on the device, and removes a crash's leftover at the next start", async () => {
    const phone = await new World().usedPhone();
    const secret = 'the spare key is under the pot';
    phone.database.exec(`INSERT INTO messages VALUES ('secret', '${secret}')`);
    for (let steps = 0, isKilled = true; isKilled; steps += stride(4)) {
      isKilled = await phone.killedAfter(steps, () => phone.backups.backUp());
      if (isKilled) await phone.backups.status();
      const paths = readdirSync(phone.folder, { recursive: true, encoding: 'utf8' }).map((name) =>
        join(phone.folder, name),
      );
      expect(paths.filter((path) => statSync(path).isFile() && readFileSync(path).includes(secret))).toEqual([
        phone.path,
      ]);
    }
  });

  it('waits for the running backup of another Backups object for the same folder', async () => {
    const { world, folder, db, backups } = await plainApp('WAL');
    const other = await appWith(world, folder, {
      withConnection: (use) => use((sql) => db.prepare(sql).all()),
    });
    const results = await Promise.all([backups.backUp(), other.backUp(), backups.backUp()]);
    expect(results).toMatchObject(Array(3).fill({ kind: 'done', urgentAlerts: [] }));
  });
});

describe('Backups', () => {
  it('backs up and restores a database that is outside the folder', async () => {
    const world = new World();
    const [old, next] = [newFolder(), newFolder()];
    using db = new DatabaseSync(join(old, 'chat.sqlite'));
    db.exec(FILL);
    mkdirSync(join(old, 'files'));
    writeFileSync(join(old, 'files/cat.jpg'), 'a cat');
    const withConnection: AppDatabase['withConnection'] = (use) => use((sql) => db.prepare(sql).all());
    await (
      await appWith(world, join(old, 'files'), { path: join(old, 'chat.sqlite'), withConnection })
    ).backUp();
    const path = join(next, 'databases/chat.sqlite');
    const openLate: AppDatabase['withConnection'] = async (use) => {
      using opened = new DatabaseSync(path);
      await use((sql) => opened.prepare(sql).all());
    };
    await (await appWith(world, join(next, 'files'), { path, withConnection: openLate })).restore();
    using restored = new DatabaseSync(path);
    expect([countIn(restored, 'old'), readFileSync(join(next, 'files/cat.jpg'), 'utf8')]).toEqual([
      2000,
      'a cat',
    ]);
  });

  it('does not back up a previous account’s database after the folder was deleted, until the person adopts it', async () => {
    const [world, root] = [new World(), newFolder()];
    const [path, folder] = [join(root, 'chat.sqlite'), join(root, 'files')];
    using db = new DatabaseSync(path);
    db.exec(
      "PRAGMA synchronous = OFF; CREATE TABLE messages (tag, body); INSERT INTO messages VALUES ('old', 1)",
    );
    let failuresLeft = 0;
    let loans = 0;
    const withConnection: AppDatabase['withConnection'] = (use) => {
      loans += 1;
      if (failuresLeft-- > 0) throw new Error('busy');
      return use((sql) => db.prepare(sql).all());
    };
    const openFor = (account: BackupAccount) =>
      openBackups({
        ...{ account, folder, remote: world.bucket.storage(), stateFolder: newFolder(), retryDelaysMs: [] },
        database: { path, withConnection, whileClosed: (replace) => replace() },
      });
    expect(await openFor(world.fleet.openBackupAccount('erin')).backUp()).toMatchObject({ kind: 'skipped' });
    rmSync(folder, { recursive: true });

    const backups = openFor((await world.phone()).account);
    loans = 0;
    await backups.status();
    expect(loans).toBe(0);
    failuresLeft = 1;
    expect(await backups.backUp()).toMatchObject({ kind: 'failed' });
    expect(await backups.backUp()).toMatchObject({
      kind: 'skipped',
      urgentAlerts: [{ kind: 'other-account' }],
    });
    expect(world.bucket.objects.size).toBe(0);
    await agreeing((options) => backups.answer('other-account', 'adopt', options));
    expect(await backups.backUp()).toMatchObject({ kind: 'done', urgentAlerts: [] });
  });

  describe('with a database outside the folder', () => {
    async function appOf(world: World, userId: string, beforeLoan = () => {}) {
      const phone = new Phone(world);
      const folder = newFolder();
      const withConnection: AppDatabase['withConnection'] = (use) => {
        beforeLoan();
        return use((sql) => phone.database.prepare(sql).all());
      };
      const whileClosed: AppDatabase['whileClosed'] = (replace) => {
        phone.close();
        return replace();
      };
      phone.userId = userId;
      phone.options = { folder, database: { path: phone.path, withConnection, whileClosed } };
      phone.restart();
      if (!world.key) await world.phone();
      await phone.account.unlock({ key: world.key });
      /** Opens the backups of another person, who has no key. */
      const ofErin = () =>
        openBackups({
          ...{ account: world.fleet.openBackupAccount('erin'), remote: world.bucket.storage() },
          ...{ folder, stateFolder: newFolder(), database: phone.options.database },
        });
      return { phone, folder, ofErin };
    }

    it.each([
      ['the same user id', 'dana'],
      ['the person’s former user id', 'former'],
    ])('backs up a restored database that names %s without an alert', async (_, userId) => {
      const world = new World();
      expect(await (await appOf(world, userId)).phone.live(1)).toMatchObject({ kind: 'done' });
      const { phone } = await appOf(world, 'dana');
      await phone.restore();
      await phone.live(1);
      expect(phone.kinds).toEqual([]);
      expect(await phone.live(2)).toMatchObject({ kind: 'done', urgentAlerts: [] });
      expect(await world.devices()).toHaveLength(1);
    });

    it('asks before it replaces a database whose owner is unreadable, and then ends the alert', async () => {
      const { phone } = await appOf(new World(), 'dana');
      await phone.live(1);
      const [{ rootpage }] = phone.database
        .prepare("SELECT rootpage FROM sqlite_master WHERE name = 'holdfast_owner'")
        .all() as [{ rootpage: number }];
      phone.close();
      writeFileSync(phone.path, readFileSync(phone.path).fill(7, 4096 * (rootpage - 1), 4096 * rootpage));
      await phone.backups.backUp();
      const { id } = phone.alert('corrupt-database');
      expect(await phone.backups.answer(id, 'restore', { accept: ['device-data'] })).toMatchObject({
        losses: ['device-data', 'other-account-data'],
      });
      await phone.answer('corrupt-database', 'restore');
      expect(phone.kinds).toEqual([]);
    });

    it('neither uploads nor replaces another account’s database in a restore if the database was busy at first', async () => {
      const world = new World();
      await world.device('old');
      let failuresLeft = 0;
      const { phone, folder, ofErin } = await appOf(world, 'dana', () => assert(failuresLeft-- <= 0));
      phone.say('erin', 10);
      await ofErin().backUp();
      rmSync(folder, { recursive: true });
      failuresLeft = 2;
      await phone.backups.restore({ accept: ['device-data'] });
      expect([phone.count('erin'), (await world.find('erin')).messages]).toEqual([10, 0]);
      expect(await phone.restore()).toMatchObject({ kind: 'refused', reason: 'other-account' });
    });

    it('does not record an account without a key as the owner of a database from release 0.8', async () => {
      const { phone, folder, ofErin } = await appOf(new World(), 'dana');
      await phone.live(1);
      const path = join(folder, '.holdfast-backups/record');
      const { owner: _, ...record } = JSON.parse(readFileSync(path, 'utf8'));
      writeFileSync(path, `${JSON.stringify(record)}\n`);
      phone.database.exec('DROP TABLE holdfast_owner');
      await ofErin().backUp();
      expect(await phone.live(1)).toMatchObject({ kind: 'done', urgentAlerts: [] });
    });

    it.each([[[]], [['photo.jpg']]])(
      'skips the backup and raises other-account if another account has used the emptied folder (files: %j)',
      async (files) => {
        const { phone, folder, ofErin } = await appOf(new World(), 'dana');
        await phone.live(1);
        rmSync(folder, { recursive: true });
        await ofErin().status();
        for (const name of files) writeFileSync(join(folder, name), 'erin');
        expect(await phone.live(1)).toMatchObject({
          kind: 'skipped',
          urgentAlerts: [{ kind: 'other-account' }],
        });
        await phone.answer('other-account', 'adopt');
        expect(await phone.live(1)).toMatchObject({ kind: 'done' });
      },
    );

    /** Puts a database of Erin's, who has a folder of her own, in the place of the phone's. */
    async function leaveErinsDatabase(world: World, phone: Phone): Promise<void> {
      phone.close();
      phone.remove('');
      phone.say('erin', 10);
      const account = world.fleet.openBackupAccount('erin');
      const folders = { folder: newFolder(), stateFolder: newFolder() };
      await openBackups({ account, remote: world.bucket.storage(), ...phone.options, ...folders }).backUp();
    }

    it.each(['backUp', 'erase', 'restore'] as const)(
      '%s uploads nothing of another account’s database that has replaced a restored one',
      async (name) => {
        const world = new World();
        await world.device('old');
        const { phone } = await appOf(world, 'dana');
        await phone.restore();
        await leaveErinsDatabase(world, phone);
        const { uploadedBytes } = world.bucket;
        const result = await (name === 'backUp'
          ? phone.backups.backUp()
          : agreeing((options) => phone.backups[name](options)));
        expect(result.message).toContain('belongs to another account');
        expect([world.bucket.uploadedBytes, phone.kinds]).toEqual([uploadedBytes, ['other-account']]);
      },
    );

    it('does not replace a database that another account has put there during the download', async () => {
      const world = new World();
      await world.device('old');
      const { phone } = await appOf(world, 'dana');
      let left: Promise<void> | undefined;
      world.bucket.hook = (verb, name) => {
        if (verb === 'get' && name.startsWith('packs/')) left ??= leaveErinsDatabase(world, phone);
        return left;
      };
      expect(await phone.backups.restore({ accept: ['device-data'] })).toMatchObject({
        reason: 'other-account',
      });
      expect(phone.count('erin')).toBe(10);
    });

    it('uploads nothing of another account’s database from release 0.8’s folder if the account is unlocked during the backup', async () => {
      const world = new World();
      const { phone, folder } = await appOf(world, 'dana');
      await phone.live(1);
      const path = join(folder, '.holdfast-backups/record');
      const { owner: _, ...record } = JSON.parse(readFileSync(path, 'utf8'));
      writeFileSync(path, `${JSON.stringify(record)}\n`);
      await leaveErinsDatabase(world, phone);
      let unlocking: Promise<unknown> | undefined;
      const account: BackupAccount = world.fleet.openBackupAccount('dana', {
        fetch: (...request) => {
          unlocking ??= account.unlock({ key: world.key });
          return world.fleet.optionsFor('dana').fetch(...request);
        },
      });
      const options = { ...phone.options, account, folder, stateFolder: newFolder() };
      const result = await openBackups({ ...options, remote: world.bucket.storage() }).backUp();
      await unlocking;
      expect([result.kind, (await world.find('erin')).messages]).toEqual(['skipped', 0]);
    });

    it('ends the alert about another account when the database can no longer be read', async () => {
      const world = new World();
      const { phone } = await appOf(world, 'dana');
      await phone.live(1);
      await leaveErinsDatabase(world, phone);
      await phone.backups.backUp();
      phone.close();
      writeFileSync(phone.path, readFileSync(phone.path).fill(7, 4096));
      expect([(await phone.backups.backUp()).kind, phone.kinds]).toEqual(['failed', ['corrupt-database']]);
    });

    it('keeps the time of the last backup when the person adopts another account’s database', async () => {
      const world = new World();
      const { phone } = await appOf(world, 'dana');
      await phone.live(1);
      const { lastBackupAtMs } = phone.backups.state;
      await leaveErinsDatabase(world, phone);
      await phone.backups.backUp();
      world.bucket.failAfter(0);
      await phone.answer('other-account', 'adopt');
      expect([phone.backups.state.lastBackupAtMs, phone.kinds]).toEqual([lastBackupAtMs ?? 'set', []]);
    });

    it('restores without an alert once the app has deleted the other account’s database', async () => {
      const world = new World();
      const { phone } = await appOf(world, 'dana');
      await phone.live(1);
      await leaveErinsDatabase(world, phone);
      await phone.backups.backUp();
      phone.close();
      phone.remove('');
      await phone.restore();
      expect([phone.count('new'), phone.kinds]).toEqual([20, []]);
    });
  });

  it('backs up and restores a folder without a database', async () => {
    const world = new World();
    const [old, next] = [newFolder(), newFolder()];
    const [first, second] = [await appWith(world, old, undefined), await appWith(world, next, undefined)];
    expect(await first.backUp()).toMatchObject({ kind: 'skipped' });
    writeFileSync(join(old, 'notes.txt'), 'first');
    writeFileSync(join(old, 'restoring'), 'a file of the app');
    await first.backUp();
    writeFileSync(join(next, 'notes.txt'), 'other');
    expect(await second.restore()).toMatchObject({ kind: 'confirm' });
    await agreeing((options) => second.restore(options));
    expect(['notes.txt', 'restoring'].map((name) => readFileSync(join(next, name), 'utf8'))).toEqual([
      'first',
      'a file of the app',
    ]);
    await second.backUp();
    expect(second.state.alerts.filter(({ answers }) => answers.length > 0)).toEqual([]);
  });

  it('refuses to restore a snapshot that lacks the app’s database', async () => {
    const { world, backups } = await plainApp('WAL');
    await backups.backUp();
    expect(await (await appWith(world, newFolder(), { path: 'other.db' })).restore()).toMatchObject({
      reason: 'no-database',
    });
  });
});

it('a copy of the database is not backed up if the file changed while it was made', async () => {
  let isCopying = false;
  const { path, backups } = await plainApp('WAL', (query) => (sql) => {
    if (sql.includes('page_size')) isCopying = true;
    else if (isCopying) utimesSync(path, new Date(), new Date(Math.random() * 1e12));
    if (sql === 'COMMIT') isCopying = false;
    return query(sql);
  });
  expect(await backups.backUp()).toMatchObject({ kind: 'failed', problem: { code: 'store-unavailable' } });
});
