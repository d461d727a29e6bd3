/** Tests apps with a second database, which they list or do not. */
import '../fast-crypto.ts';
import { closeSync, copyFileSync, existsSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { describe, expect, it, vi } from 'vitest';
import { nodeFileSystem } from '../../../src/client/platforms/node/history/file-system.ts';
import { App, type Design } from './app.ts';
import { agreeing, RESTORED } from './messenger.ts';
import { World } from './world.ts';

async function used(world: World, design: Design): Promise<App> {
  const app = await App.started(world, design);
  app.say('old', 10);
  app.say('old', 500, true);
  return app;
}

const namesInNewest = async ({ backups }: App): Promise<string[]> =>
  (await backups.open((await backups.list())[0]!.id)).items.map(({ name }) => name).sort();

const ADVICE = { code: 'configuration', detail: expect.stringMatching(/"database".*"archive\.db"/) };

describe.each([
  ['attached', 'WAL'],
  ['attached', 'DELETE'],
  ['own connection', 'WAL'],
  ['own connection', 'DELETE'],
] as const)('a second database (%s, %s)', (archive, journal) => {
  const listed = { archive, journal };
  const unlisted = { ...listed, isArchiveListed: false };

  it('is restored with the first, keeps the app’s next write, and its replaced rows come back', async () => {
    const world = new World();
    const first = await used(world, listed);
    expect(await first.backups.backUp()).toMatchObject({ kind: 'done', urgentAlerts: [] });
    expect(await namesInNewest(first)).toEqual(['archive.db', 'messages.db']);
    const next = await App.started(world, listed);
    next.say('own', 7, true);
    expect(await next.restore()).toMatchObject(RESTORED);
    next.say('new', 1, true);
    await next.start();
    expect(['old', 'own', 'new'].map((tag) => next.countArchived(tag))).toEqual([500, 0, 1]);
    expect(await next.backups.backUp()).toMatchObject({ kind: 'done', urgentAlerts: [] });
    await next.restore((await next.backups.list()).find(({ isReplaced }) => isReplaced)!.id);
    expect(next.countArchived('own')).toBe(7);
  });

  it('that is not listed keeps its stored copy, is never replaced, and is restored once it is listed', async () => {
    const world = new World();
    const first = await used(world, listed);
    await first.backups.backUp();
    first.design = unlisted;
    await first.start();
    first.say('later', 5, true);
    expect(await first.backups.backUp()).toMatchObject({
      kind: 'partial',
      problem: ADVICE,
      urgentAlerts: [{ kind: 'unreadable-files', names: ['archive.db'] }],
    });
    expect(await namesInNewest(first)).toEqual(['archive.db', 'messages.db']);

    const next = await App.started(world, unlisted);
    next.say('own', 7, true);
    expect((await next.restore()).message).toContain('except for 1 file');
    expect(next.backups.state.problem).toMatchObject(ADVICE);
    expect(next.alerts).toMatchObject([
      { kind: 'unrestored-files', answers: [{ id: 'retry' }, { id: 'give-up' }] },
    ]);
    next.say('own', 1, true);

    next.design = listed;
    await next.start();
    expect(next.countArchived('own')).toBe(8);
    for (const answer of ['retry', 'restore'] as const)
      await agreeing((options) => next.backups.answer(next.alerts[0]!.id, answer, options));
    expect([next.countArchived('old'), next.countArchived('later'), next.alerts]).toEqual([500, 0, []]);
  });
});

it('a second database that is emptied raises an alert, and one that erase has shrunk does not', async () => {
  const app = await used(new World(), { archive: 'attached' });
  await app.backups.backUp();
  app.emptyArchive();
  expect((await app.backups.backUp()).urgentAlerts).toMatchObject([{ kind: 'vanished-data' }]);
  await agreeing((options) => app.backups.answer(app.alerts[0]!.id, 'give-up', options));
  expect(await agreeing((options) => app.backups.erase(options))).toMatchObject({ kind: 'done' });
  expect(app.alerts).toEqual([]);
});

it('a listed database that the app attaches only at times is backed up while it is not', async () => {
  const world = new World();
  const phone = await world.phone();
  phone.hasArchive = true;
  phone.restart();
  phone.database.exec("INSERT INTO kept VALUES ('old'); DETACH archive");
  expect(await phone.live(1)).toMatchObject({ kind: 'done' });
  expect(
    phone.database
      .prepare('PRAGMA database_list')
      .all()
      .map(({ name }) => name),
  ).not.toContain('holdfast_attached');
  const count = (database: DatabaseSync) => database.prepare('SELECT * FROM kept').all().length;
  expect(await world.withDatabaseOf(await world.history().open(), count, 'archive.db')).toBe(1);
});

it.each([
  ['stays', 'ours', 7],
  ['goes aside if the key changes', 'theirs', 0],
])('a listed database that the snapshot lacks %s', async (_, key, left) => {
  const world = new World();
  await (await App.started(world, { key })).backups.backUp();
  const app = await App.started(world, { key: 'ours', archive: 'own connection' });
  app.say('own', 7, true);
  expect(await app.restore()).toMatchObject(RESTORED);
  expect(app.countArchived('own')).toBe(left);
});

it('a listed database is not replaced while a connection that the app has forgotten has it open', async () => {
  const app = await used(new World(), { archive: 'attached', journal: 'DELETE' });
  await app.backups.backUp();
  using _ = new DatabaseSync(join(app.folder, 'archive.db'));
  expect(await app.restore()).toMatchObject({
    kind: 'unavailable',
    detail: expect.stringMatching(/archive\.db is still open/),
  });
});

it('where the platform shows no open files, no SQLite file is overwritten', async () => {
  const world = new World();
  await (await used(world, { archive: 'own connection', journal: 'DELETE' })).backups.backUp();
  using _ = vi.spyOn(nodeFileSystem, 'openInodes').mockReturnValue(undefined);
  const next = await App.started(world, {
    archive: 'own connection',
    journal: 'DELETE',
    isArchiveListed: false,
  });
  expect((await next.restore()).message).toContain('except for 1 file');
  next.say('new', 1, true);
});

it('a closed SQLite file, an open photo and a file that is only named like a log are plain files', async () => {
  const world = new World();
  const first = await used(world, { archive: 'attached' });
  first.close();
  const pathOf = (name: string, app = first) => join(app.folder, name);
  copyFileSync(pathOf('archive.db'), pathOf('attachment.db'));
  rmSync(pathOf('archive.db'));
  // A read-only preview leaves an empty log behind.
  const preview = new DatabaseSync(pathOf('attachment.db'), { readOnly: true });
  preview.exec('SELECT * FROM messages');
  preview.close();
  for (const name of ['travel', 'travel-journal']) writeFileSync(pathOf(name), Buffer.alloc(1024, name));
  const photo = openSync(pathOf('travel'), 'r');
  first.design = {};
  await first.start();
  expect(await first.backups.backUp()).toMatchObject({ kind: 'done', urgentAlerts: [] });
  closeSync(photo);
  const next = await App.started(world);
  expect(await next.restore()).toMatchObject(RESTORED);
  for (const name of ['attachment.db', 'travel', 'travel-journal'])
    expect(readFileSync(pathOf(name, next))).toEqual(readFileSync(pathOf(name)));
  expect(existsSync(pathOf('attachment.db-shm', next))).toBe(false);
  expect(await next.backups.backUp()).toMatchObject({ kind: 'done', urgentAlerts: [] });
});

it('refuses a list that begins with a path, or has one file name twice', async () => {
  const app = await App.started(new World());
  const adapter = { path: 'a/chat.db', withConnection() {}, whileClosed() {} };
  for (const database of [['chat.db'], [], [adapter, 'b/chat.db'], [adapter, '']]) {
    app.design = { options: { database: database as never } };
    expect(() => app.openBackups()).toThrow(expect.objectContaining({ code: 'configuration' }));
  }
});

it('an unlisted database that is open, and still an empty file, is not replaced', async () => {
  const world = new World();
  await (await App.started(world, { archive: 'attached' })).backups.backUp();
  const app = await App.started(world);
  using _ = new DatabaseSync(join(app.folder, 'archive.db'));
  expect((await app.restore()).message).toContain('except for 1 file');
});
