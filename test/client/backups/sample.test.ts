/** Tests the manual's samples, and an app that switches to them from those of release 0.7. */
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { Readable } from 'node:stream';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { openBackups } from '../../../src/client/history/node/index.ts';
import { HoldfastError } from '../../../src/client/index.ts';
import { importOldPage, importSample, newFolder } from '../history/samples.ts';
import { noise } from '../history/site.ts';
import { countIn } from './phone.ts';
import { backupsDocument } from './sample.ts';
import { World } from './world.ts';

const say = (database: DatabaseSync, tag: string, count: number) =>
  database.exec(`CREATE TABLE IF NOT EXISTS messages (tag, body);
    WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${count})
    INSERT INTO messages SELECT '${tag}', hex(randomblob(80)) FROM n`);

it('the code samples back up, notify the user, answer alerts, restore and erase', async () => {
  vi.stubEnv('XDG_STATE_HOME', newFolder());
  onTestFinished(() => void vi.unstubAllEnvs());
  const { startApp } = await importSample(backupsDocument());
  const world = new World();
  const told: string[] = [];
  const ask = async (question: string) => told.push(question) > 0;
  const start = async (folder: string) =>
    startApp((await world.phone()).account, world.bucket.storage(), folder, ask, (_: string, text: string) =>
      told.push(text),
    );
  const [oldFolder, newerFolder] = [newFolder(), newFolder()];
  const old = await start(oldFolder);
  say(old.database(), 'old', 10);
  for (const name of ['cat.jpg', 'dog.jpg', 'once.jpg']) writeFileSync(join(oldFolder, name), name);
  await old.scheduledBackup();
  await old.deletePhoto('once.jpg');
  rmSync(join(oldFolder, 'dog.jpg'));
  await old.scheduledBackup();
  const [alert] = old.backups.state.alerts;
  await old.onAnswer(alert, alert.answers[0]);
  expect(await old.erase()).toMatchObject({ kind: 'done' });

  const newer = await start(newerFolder);
  await newer.atStart();
  expect(await newer.restore()).toMatchObject({ kind: 'done' });
  expect(countIn(newer.database(), 'old')).toBe(10);
  expect(readdirSync(newerFolder).sort()).toEqual(['.holdfast-backups', 'cat.jpg', 'dog.jpg', 'messages.db']);
  expect(told).toEqual([
    expect.stringMatching(/^1 file vanished/),
    expect.stringMatching(/^All your earlier backups/),
  ]);
});

it('the example program reports an emptied database, and restores it once the person agrees', async () => {
  vi.stubEnv('XDG_STATE_HOME', newFolder());
  const [world, device, cloud] = [new World(), newFolder(), newFolder()];
  const source = readFileSync('examples/message-history.ts', 'utf8')
    .replace('process.argv.slice(2)', 'given.args')
    .replace('process.stdin', 'given.input')
    .replace(/profile,\s+login,/, '...given.options,');
  const options = world.fleet.optionsFor('dana');
  function run(input: string, ...command: string[]) {
    vi.stubGlobal('given', {
      args: ['', 'dana', device, cloud, ...command],
      input: Readable.from([input]),
      options,
    });
    return importSample(source);
  }
  const warn = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  onTestFinished(() => {
    warn.mockRestore();
    vi.unstubAllGlobals();
    vi.unstubAllEnvs();
  });
  await run('', 'say', 'a long scenario '.repeat(9000));
  await run('830947\n', 'backup');
  const inDatabase = (sql: string) => {
    using database = new DatabaseSync(`${device}/data/messages.db`);
    return database.prepare(sql).all();
  };
  inDatabase('DELETE FROM messages');
  await run('', 'backup');
  expect(warn).toHaveBeenCalledWith('  answer restore: Restore that backup\n');
  await expect(run('no\n', 'answer', 'restore')).rejects.toThrow('will be replaced');
  await run('yes\n', 'answer', 'restore');
  expect(inDatabase('SELECT id FROM messages')).toHaveLength(1);
});

describe('an app that used the samples of release 0.7', () => {
  const PHOTOS = Array.from({ length: 50 }, (_, at) => `${100 + at}.jpg`);

  async function oldApp(world: World) {
    const samples = { ...(await importOldPage('history')), ...(await importOldPage('history-databases')) };
    const { account } = await world.phone();
    const home = newFolder();
    const [folder, remote] = [`${home}/data`, world.bucket.storage()];
    const history = samples.historyOf(await account.vault(), world.key, remote, home);
    mkdirSync(`${folder}/media`, { recursive: true });
    let db: DatabaseSync | undefined;
    const database = () => {
      db ??= samples.openDatabase(`${folder}/messages.db`) as DatabaseSync;
      return db;
    };
    const photos = () => readdirSync(`${folder}/media`);
    return {
      ...{ folder, database, photos },
      restore: () => samples.restore(history, home),
      async backUp() {
        await samples.copySqlite(database(), `${home}/copy.db`);
        return samples.backUp(history, home, photos());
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

  it('switches to Backups without a new upload or an alert, even if most pages are free, and can go back', async () => {
    const world = new World();
    const app = await usedApp(world);
    app.database().exec('DELETE FROM messages WHERE rowid > 300');
    await app.backUp();
    await expectQuietBackup(world, app.switched());
    expect(await app.backUp()).toMatchObject({ isDefault: true, rivals: [] });
  });

  it('gets an alert if the update that switches it to Backups empties the database', async () => {
    const world = new World();
    const app = await usedApp(world);
    app.database().exec('DELETE FROM messages');
    expect((await app.switched().backUp()).urgentAlerts).toMatchObject([{ kind: 'vanished-data' }]);
  });

  it("does not replace the current phone's default snapshot when a former phone switches to Backups", async () => {
    const world = new World();
    const former = await usedApp(world);
    const current = await oldApp(world);
    await current.restore();
    const { id } = await current.backUp();
    const backups = former.switched();
    await backups.backUp();
    expect((await backups.list()).find(({ isDefault }) => isDefault)).toMatchObject({ id });
  });

  it.each(['before the database', 'before the note has its second word', 'among the photos'])(
    'finishes a restore that was interrupted %s',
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
      expect([
        countIn(app.database(), 'old'),
        app.photos(),
        existsSync(note),
        backups.state.restoring,
      ]).toEqual([3000, PHOTOS, false, undefined]);
      await expectQuietBackup(world, backups);
    },
  );

  it("no longer shows a restore as unfinished if the app's existing data had blocked it", async () => {
    const world = new World();
    const app = await usedApp(world);
    say(app.database(), 'today', 5);
    await app.restore();
    const backups = app.switched();
    await expectQuietBackup(world, backups);
    expect([countIn(app.database(), 'today'), backups.state.restoring]).toEqual([5, undefined]);
  });
});
