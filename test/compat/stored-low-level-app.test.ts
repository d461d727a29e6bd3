/**
 * `Backups` takes over what an app of release 0.7 stored: a low-level history, marks in the table `marks`, and
 * the note of an unfinished restore.
 */
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { expect, it } from 'vitest';
import { openHistory } from '../../src/client/history.ts';
import { HoldfastError } from '../../src/client/index.ts';
import { fileItem, openBackups, restoreToFolder } from '../../src/client/platforms/node/history/index.ts';
import { fileStorage } from '../../src/client/platforms/node/index.ts';
import { countIn } from '../client/backups/messenger.ts';
import { World } from '../client/backups/world.ts';
import { newFolder } from '../client/history/samples.ts';
import { noise } from '../client/history/site.ts';

const PHOTOS = Array.from({ length: 50 }, (_, at) => `${100 + at}.jpg`);

const say = (database: DatabaseSync, tag: string, count: number) =>
  database.exec(`CREATE TABLE IF NOT EXISTS messages (tag, body);
    WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${count})
    INSERT INTO messages SELECT '${tag}', hex(randomblob(80)) FROM n`);

async function oldApp(world: World) {
  const { account } = await world.phone();
  const home = newFolder();
  const [folder, remote] = [`${home}/data`, world.bucket.storage()];
  const history = openHistory({ key: world.key, storage: remote, state: fileStorage(`${home}/state`) });
  mkdirSync(`${folder}/media`, { recursive: true });
  let db: DatabaseSync | undefined;
  const database = () => {
    db ??= new DatabaseSync(`${folder}/messages.db`);
    return db;
  };
  const photos = () => readdirSync(`${folder}/media`);
  return {
    ...{ folder, database, photos },
    async restore() {
      const note = `${folder}/restoring`;
      const snapshot = await history.open();
      writeFileSync(note, snapshot.info.id);
      const { failed } = await restoreToFolder(snapshot, folder, {
        only: ({ name }) => name === 'messages.db',
      });
      if (failed.length > 0) return;
      appendFileSync(note, ' database');
      await restoreToFolder(snapshot, folder);
      rmSync(note);
    },
    backUp() {
      database().exec(`CREATE TABLE IF NOT EXISTS marks (id INTEGER PRIMARY KEY, mark TEXT NOT NULL);
        INSERT INTO marks (mark) VALUES (hex(randomblob(12)))`);
      const marks = database()
        .prepare('SELECT mark FROM marks ORDER BY id')
        .all()
        .map(({ mark }) => String(mark));
      const media = photos().map((name) =>
        fileItem(`media/${name}`, `${folder}/media/${name}`, { version: '1' }),
      );
      return history.backup([fileItem('messages.db', `${folder}/messages.db`, { inPlace: true }), ...media], {
        marks,
      });
    },
    switched: () =>
      openBackups({
        ...{ account, remote, folder, stateFolder: `${home}/state` },
        database: {
          path: 'messages.db',
          withConnection: (use) => use((sql) => database().prepare(sql).all()),
          whileClosed: (replace) => replace(),
        },
      }),
  };
}

async function usedApp(world: World, photoBytes = 20e3) {
  const app = await oldApp(world);
  say(app.database(), 'old', 3000);
  for (const name of PHOTOS) writeFileSync(`${app.folder}/media/${name}`, noise(name, photoBytes));
  await app.backUp();
  return app;
}

async function expectQuietBackup(world: World, backups: ReturnType<typeof openBackups>) {
  const before = world.bucket.uploadedBytes;
  expect(await backups.backUp()).toMatchObject({ kind: 'done' });
  expect(backups.state.alerts.filter(({ answers }) => answers.length > 0)).toEqual([]);
  expect(world.bucket.uploadedBytes - before).toBeLessThan(200e3);
  expect((await backups.list()).filter(({ isRival }) => isRival)).toEqual([]);
}

it('an app switches to Backups without a new upload or an alert, even if most pages are free, and can go back', async () => {
  const world = new World();
  const app = await usedApp(world);
  app.database().exec('DELETE FROM messages WHERE rowid > 300');
  await app.backUp();
  await expectQuietBackup(world, app.switched());
  expect(await app.backUp()).toMatchObject({ isDefault: true, rivals: [] });
});

it('an app gets an alert if the update that switches it to Backups empties the database', async () => {
  const world = new World();
  const app = await usedApp(world);
  app.database().exec('DELETE FROM messages');
  expect((await app.switched().backUp()).urgentAlerts).toMatchObject([{ kind: 'vanished-data' }]);
});

it("the current phone's backup is still listed when a former phone switches to Backups", async () => {
  const world = new World();
  const former = await usedApp(world);
  const current = await oldApp(world);
  await current.restore();
  const { id } = await current.backUp();
  const backups = former.switched();
  expect(await backups.backUp()).toMatchObject({ kind: 'done', urgentAlerts: [] });
  expect(await backups.devices()).toMatchObject([{}, { id }]);
});

it.each(['before the database', 'before the note has its second word', 'among the photos'])(
  'Backups finishes a restore that was interrupted %s',
  async (moment) => {
    const world = new World();
    await usedApp(world, 100e3);
    const app = await oldApp(world);
    const note = `${app.folder}/restoring`;
    world.bucket.hook = (verb) => {
      const isDue =
        existsSync(note) &&
        (moment === 'before the database' || readFileSync(note, 'utf8').endsWith('database'));
      if (verb === 'get' && isDue) throw new HoldfastError('aborted', 'the app was ended');
    };
    await expect(app.restore()).rejects.toThrow('ended');
    world.bucket.hook = undefined;
    if (moment.includes('second word')) writeFileSync(note, readFileSync(note, 'utf8').split(' ')[0]!);
    const backups = app.switched();
    expect((await backups.status()).restoring).toBeDefined();
    expect(await (moment === 'among the photos' ? backups.backUp() : backups.restore())).toMatchObject({
      kind: 'done',
    });
    expect([countIn(app.database(), 'old'), app.photos(), existsSync(note), backups.state.restoring]).toEqual(
      [3000, PHOTOS, false, undefined],
    );
    await expectQuietBackup(world, backups);
  },
);

it("Backups no longer shows a restore as unfinished if the app's existing data had blocked it", async () => {
  const world = new World();
  const app = await usedApp(world);
  say(app.database(), 'today', 5);
  await app.restore();
  const backups = app.switched();
  await expectQuietBackup(world, backups);
  expect([countIn(app.database(), 'today'), backups.state.restoring]).toEqual([5, undefined]);
});
