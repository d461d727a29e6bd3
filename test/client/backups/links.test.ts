/** Tests that a database is recognised by its file, however its path is spelt. */
import '../fast-crypto.ts';
import { existsSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { Layout } from '../../../src/client/backups/local/layout.ts';
import { withoutOpenDatabases } from '../../../src/client/backups/local/open-databases.ts';
import { openMobileBackups } from '../../../src/client/platforms/mobile/backups.ts';
import { openBackups, sqliteDatabase } from '../../../src/client/platforms/node/history/index.ts';
import { nodePrimitives } from '../../../src/client/platforms/node/history/primitives.ts';
import { filesOf } from '../../../src/client/platforms/react-native/expo-files.ts';
import { expoFileSystem } from '../../native/react-native/expo-file-system.ts';
import { files } from '../embedded/native.ts';
import { newFolder } from '../history/samples.ts';
import { agreeing, countIn, RESTORED } from './messenger.ts';
import { PASSCODE, World } from './world.ts';

vi.mock('../../../src/client/backups/local/open-databases.ts', { spy: true });

/** Starts an app whose database is `name` in its folder. SQLite resolves the link, and the option `folder` does not. */
async function start(world: World, name: string, isLinked: boolean) {
  const home = newFolder();
  const real = join(home, 'real');
  mkdirSync(dirname(join(real, name)), { recursive: true });
  symlinkSync('real', join(home, 'link'));
  const folder = isLinked ? join(home, 'link') : real;
  const account = world.fleet.openBackupAccount('dana');
  const isOff = (await account.refresh()).screen === 'off';
  await (isOff ? account.turnOn({ passcode: PASSCODE }) : account.unlock({ passcode: PASSCODE }));

  let db: DatabaseSync;
  function open() {
    db = new DatabaseSync(join(folder, name));
    db.exec(
      'PRAGMA synchronous = OFF; PRAGMA journal_mode = WAL; CREATE TABLE IF NOT EXISTS messages (tag, body)',
    );
    return db;
  }
  const database = sqliteDatabase(open(), open);
  onTestFinished(() => db.close());
  const backups = openBackups({
    account,
    remote: world.bucket.storage(),
    folder,
    stateFolder: join(home, 'state'),
    database,
  });
  return {
    backups,
    folder,
    say: (tag: string, count: number) =>
      db.exec(`WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${count})
        INSERT INTO messages SELECT '${tag}', hex(randomblob(80)) FROM n`),
    count: (tag: string) => countIn(db, tag),
    empty: () => db.exec('DELETE FROM messages'),
    alerts: () => backups.state.alerts.filter(({ answers }) => answers.length > 0).map(({ kind }) => kind),
    names: async () =>
      (await backups.open((await backups.list())[0]!.id)).items.map((item) => item.name).sort(),
  };
}

type App = Awaited<ReturnType<typeof start>>;

/** Backs up as release 0.9 did behind a link: with the live database and its logs as plain files too. */
async function backUpTwice(app: App): Promise<void> {
  const byPath = vi.spyOn(Layout.prototype, 'databaseWith').mockReturnValue(undefined);
  vi.mocked(withoutOpenDatabases).mockImplementationOnce(async (_, items) => [...items]);
  await app.backups.backUp();
  byPath.mockRestore();
  expect(await app.names()).toContain('SQLite/messages.db-shm');
}

async function expectRestores(next: App): Promise<void> {
  expect(await agreeing((options) => next.backups.restore(options))).toMatchObject(RESTORED);
  next.say('new', 20);
  expect(await next.backups.backUp()).toMatchObject({ kind: 'done' });
  expect([next.count('old'), next.count('new'), next.alerts()]).toEqual([500, 20, []]);
  expect(existsSync(join(next.folder, 'photo.jpg'))).toBe(true);
  expect((await next.names()).filter((name) => name.includes('messages.db'))).toHaveLength(1);
}

async function used(world: World, name: string, isLinked: boolean): Promise<App> {
  const app = await start(world, name, isLinked);
  app.say('old', 500);
  writeFileSync(join(app.folder, 'photo.jpg'), 'a photo');
  return app;
}

describe.each(['messages.db', 'SQLite/messages.db'])('a database at %s', (name) => {
  it.each([
    [true, true],
    [true, false],
    [false, true],
  ])('is stored once, and restored (link on the first device: %s, on the second: %s)', async (from, to) => {
    const world = new World();
    const first = await used(world, name, from);
    expect(await first.backups.backUp()).toMatchObject({ kind: 'done' });
    expect(await first.names()).toHaveLength(2);
    await expectRestores(await start(world, name, to));
  });

  it('can be emptied on purpose behind a link', async () => {
    const app = await used(new World(), name, true);
    await app.backups.backUp();
    await app.backups.noteDeleted([name]);
    app.empty();
    await app.backups.backUp();
    expect(app.alerts()).toEqual([]);
  });
});

it('a database that is emptied just after a restore under another name raises an alert', async () => {
  const world = new World();
  await (await used(world, 'SQLite/messages.db', true)).backups.backUp();
  const next = await start(world, 'SQLite/messages.db', false);
  await agreeing((options) => next.backups.restore(options));
  next.empty();
  await next.backups.backUp();
  expect(next.alerts()).toEqual(['vanished-data']);
});

describe('a snapshot that has the live database as plain files too', () => {
  it.each([true, false])('restores only the true copy (link: %s)', async (isLinked) => {
    const world = new World();
    await backUpTwice(await used(world, 'SQLite/messages.db', true));
    await expectRestores(await start(world, 'SQLite/messages.db', isLinked));
  });

  it('is continued without an alert', async () => {
    const app = await used(new World(), 'SQLite/messages.db', true);
    await backUpTwice(app);
    expect(await app.backups.backUp()).toMatchObject({ kind: 'done' });
    expect([app.alerts(), await app.names()]).toEqual([[], ['messages.db', 'photo.jpg']]);
  });
});

it("another file with the database's name is a plain file", async () => {
  const app = await used(new World(), 'messages.db', true);
  mkdirSync(join(app.folder, 'attachments'));
  writeFileSync(join(app.folder, 'attachments/messages.db'), 'somebody sent this');
  await app.backups.backUp();
  expect(await app.names()).toContain('attachments/messages.db');
});

it('a link to the database file raises no alert, and an adapter may name the database by it', async () => {
  const world = new World();
  const phone = await world.phone();
  phone.say('old', 10);
  symlinkSync('messages.db', join(phone.folder, 'current.db'));
  const backups = openBackups({
    ...{
      account: phone.account,
      remote: world.bucket.storage(),
      folder: phone.folder,
      stateFolder: newFolder(),
    },
    database: sqliteDatabase(join(phone.folder, 'current.db'), () => phone.database),
  });
  expect(await backups.backUp()).toMatchObject({ kind: 'done', urgentAlerts: [] });
  expect((await world.history().open()).items).toMatchObject([{ name: 'messages.db' }]);
});

it.each([
  ['/data/user/0/app.chat/databases/chat.db', false],
  ['/data/data/app.chat/files/SQLite/../../databases/chat.db', false],
  ['/data/data/app.chat/files/SQLite/chat.db', true],
  ['/var/mobile/Containers/Data/Application/1/Library/chat.db', true],
])('with Expo, a database at %s is accepted: %s', (path, isAccepted) => {
  const platform = { files: filesOf(expoFileSystem(files, 57)), primitives: nodePrimitives } as never;
  const database = { path, withConnection() {}, whileClosed() {} };
  const account = new World().fleet.openBackupAccount('dana');
  const open = () =>
    openMobileBackups(platform, account, '/state', {
      url: 'http://127.0.0.1/',
      folder: '/data/files',
      database,
    });
  if (isAccepted) expect(open().state.alerts).toEqual([]);
  else expect(open).toThrow(/no restore could write .*databases.chat.db/);
});
