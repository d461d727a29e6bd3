/** Tests that a restore takes effect only once the app has opened the restored database, and that the app always starts. */
import '../fast-crypto.ts';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { DatabaseSync } from 'node:sqlite';
import { describe, expect, it, vi } from 'vitest';
import type { AppDatabase } from '../../../src/client/history.ts';
import { nodeFileSystem } from '../../../src/client/platforms/node/history/file-system.ts';
import { App, type Design } from './app.ts';
import { RESTORED } from './messenger.ts';
import { World } from './world.ts';

const CANNOT_OPEN = { kind: 'refused', reason: 'cannot-open' };

/** Makes a backup with 20 messages and a photo, and another device with 10 messages of its own. */
async function twoDevices(theirs: Design, ours: Design) {
  const world = new World();
  const other = await App.started(world, theirs);
  other.say('theirs', 20);
  if (theirs.archive) other.say('theirs', 2, true);
  writeFileSync(join(other.folder, 'photo.jpg'), 'a photo');
  expect(await other.backups.backUp()).toMatchObject({ kind: 'done' });
  const app = await App.started(world, ours);
  app.say('own', 10);
  if (ours.archive) app.say('own', 1, true);
  return { world, app };
}

/** Returns an adapter that may not be used yet. */
function unusable(app: App): AppDatabase {
  const refuse = () => expect.fail('the database was asked for');
  return { path: join(app.folder, 'messages.db'), withConnection: refuse, whileClosed: refuse };
}

describe('a restored database that the app cannot open', () => {
  it('gives way to the old one and its key, and the result says why', async () => {
    const { app } = await twoDevices({ schema: 5, key: 'theirs' }, { schema: 4, key: 'ours' });
    expect(await app.backups.restore()).toMatchObject({ kind: 'confirm', proposal: { appVersion: '5.0' } });
    const result = await app.restore();
    expect(result).toMatchObject({ ...CANNOT_OPEN, message: expect.stringContaining('version 5.0') });
    expect(result.cause?.message).toContain('schema 5 is newer than 4');
    expect([app.key, app.count('own'), app.backups.state.restoring, app.alerts]).toEqual([
      'ours',
      10,
      undefined,
      [],
    ]);
    expect(existsSync(join(app.folder, 'photo.jpg'))).toBe(false);

    app.design = { schema: 5, key: 'ours' };
    await app.start();
    expect(await app.restore()).toMatchObject(RESTORED);
    expect([app.key, app.count('theirs')]).toEqual(['theirs', 20]);
  });

  it('gives way to one that is not encrypted', async () => {
    const { app } = await twoDevices({ schema: 5, key: 'theirs' }, { key: '' });
    expect(await app.restore()).toMatchObject(CANNOT_OPEN);
    expect([app.key, app.count('own')]).toEqual([undefined, 10]);
  });

  it('is kept as replaced data if the app has written to it', async () => {
    const { world, app } = await twoDevices({ schema: 5 }, { schema: 4 });
    app.onOpen = (database) => {
      app.onOpen = undefined;
      database.exec("INSERT INTO messages VALUES ('between', 1)");
    };
    expect(await app.restore()).toMatchObject({
      ...CANNOT_OPEN,
      message: expect.stringContaining('30 days'),
    });
    expect(await app.backups.backUp()).toMatchObject({ kind: 'done' });
    expect([app.count('own'), (await world.find('between')).messages]).toEqual([10, 1]);
  });

  it('is noticed if the app opens its database only on demand, and cannot close one twice', async () => {
    const { app } = await twoDevices({ schema: 5 }, {});
    app.close();
    for (const opensAtOnce of [false, true]) {
      let connection: DatabaseSync | undefined = app.openMain();
      const database: AppDatabase = {
        path: 'messages.db',
        withConnection(use) {
          connection ??= app.openMain();
          return use((sql) => connection!.prepare(sql).all());
        },
        async whileClosed(replace) {
          connection?.close();
          if (!opensAtOnce) connection = undefined;
          await replace();
          if (opensAtOnce) connection = app.openMain();
        },
      };
      app.design = { options: { database } };
      app.openBackups();
      expect(await app.restore()).toMatchObject(CANNOT_OPEN);
      app.close();
    }
    app.design = {};
    await app.start();
    expect(app.count('own')).toBe(10);
  });

  it('leaves a device without a database as it was', async () => {
    const world = new World();
    await world.device('former');
    const phone = await world.phone();
    phone.refusesRestored = true;
    expect(await phone.restore()).toMatchObject(CANNOT_OPEN);
    expect([phone.has('messages.db'), phone.photos]).toEqual([false, []]);
    expect(await phone.restore()).toEqual(RESTORED);
  });
});

it('a file that the app deletes while it opens the restored database is not restored', async () => {
  const { app } = await twoDevices({}, {});
  app.onOpen = () => void app.backups.noteDeleted(['photo.jpg']);
  expect(await app.restore()).toMatchObject(RESTORED);
  expect(await app.backups.backUp()).toMatchObject({ kind: 'done', urgentAlerts: [] });
  expect(existsSync(join(app.folder, 'photo.jpg'))).toBe(false);
});

it.each([1, 2, 3, 4])(
  'the app keeps its databases and its key if rename %d of the exchange fails',
  async (failing) => {
    const design = { archive: 'own connection', journal: 'DELETE' } as const;
    const { app } = await twoDevices({ ...design, key: 'theirs' }, { ...design, key: 'ours' });
    const { rename } = nodeFileSystem;
    let renames = 0;
    using _ = vi.spyOn(nodeFileSystem, 'rename').mockImplementation((from, to) => {
      const isOfExchange = [from, to].some((path) => /\/data\/\w+\.db$/.test(path));
      if (isOfExchange && ++renames === failing) throw Object.assign(new Error('busy'), { code: 'EBUSY' });
      void rename(from, to);
    });
    expect(await app.restore()).toMatchObject({ kind: 'unavailable' });
    await app.start();
    expect([app.key, app.count('own'), app.countArchived('own')]).toEqual(['ours', 10, 1]);
  },
);

describe('after a kill', () => {
  /**
   * Kills the app at a step of its restore: from then on, neither a file nor its key changes.
   * @returns false if the restore has got past the exchange first
   */
  async function killAt(app: App, step: number): Promise<boolean> {
    let stepsLeft = Number.POSITIVE_INFINITY;
    let keyAtKill = app.key;
    const takeStep = (): void => {
      if (stepsLeft === 0) keyAtKill = app.key;
      if (--stepsLeft < 0) throw Object.assign(new Error('the process is dead'), { code: 'EIO' });
    };
    const { rename, remove } = nodeFileSystem;
    const spies = [
      vi.spyOn(nodeFileSystem, 'rename').mockImplementation((from, to) => {
        const isCommit = to.endsWith('/record') && readFileSync(from, 'utf8').includes('"commit"');
        if (isCommit) stepsLeft = Math.min(stepsLeft, step);
        takeStep();
        void rename(from, to);
        if (to.endsWith('/record') && !isCommit) stepsLeft = Number.POSITIVE_INFINITY;
      }),
      vi
        .spyOn(nodeFileSystem, 'remove')
        .mockImplementation((path) => (stepsLeft < 0 ? takeStep() : remove(path))),
    ];
    app.onSetKey = takeStep;
    app.beforeOpen = takeStep;
    await app.restore();
    for (const spy of spies) spy.mockRestore();
    Object.assign(app, { onSetKey: undefined, beforeOpen: undefined });
    if (stepsLeft < 0) app.key = keyAtKill;
    app.close();
    return stepsLeft < 0;
  }

  it.each([
    ['one database', 1, undefined],
    ['one database of a newer schema', 2, undefined],
    ['two databases', 1, 'own connection'],
    ['two databases of a newer schema', 2, 'own connection'],
  ] as const)(
    'at any step of the exchange of %s, the app starts with a whole state',
    async (_, schema, archive) => {
      const design = { journal: 'DELETE', ...(archive && { archive }) } as const;
      let kills = 0;
      for (let isKilled = true; isKilled; kills += 1) {
        const { app } = await twoDevices({ ...design, schema, key: 'theirs' }, { ...design, key: 'ours' });
        isKilled = await killAt(app, kills);
        const asBefore = app.design;
        app.design = {
          ...asBefore,
          options: { database: archive ? [unusable(app), 'archive.db'] : unusable(app) },
        };
        await app.openBackups().status();
        app.design = asBefore;
        await app.start();
        const isRestored = app.key === 'theirs';
        expect([app.count('own'), app.count('theirs')], `step ${kills}`).toEqual(
          isRestored ? [0, 20] : [10, 0],
        );
        if (archive) expect(app.countArchived(isRestored ? 'theirs' : 'own')).toBe(isRestored ? 2 : 1);
        if (schema === 2) expect(isRestored).toBe(false);
        else if (app.backups.state.restoring) expect(await app.restore()).toMatchObject(RESTORED);
      }
      expect(kills).toBeGreaterThan(5);
    },
  );

  it('at any step, an app that opens its database before it calls the SDK starts too, and loses nothing', async () => {
    for (let step = 0, isKilled = true; isKilled; step += 1) {
      const { world, app } = await twoDevices({ key: 'theirs' }, { key: 'ours' });
      isKilled = await killAt(app, step);
      const backups = app.openBackups(app.openMain());
      app.say('later', 3);
      await backups.status();
      expect(await backups.backUp()).toMatchObject({ kind: 'done' });
      expect([app.count('later'), (await world.find('own')).messages], `step ${step}`).toEqual([3, 10]);
    }
  });

  /** Steps: the record, the old file, the new file, the record again, and then the app opens it. */
  const BEFORE_OPENING = 4;

  it('a database that the app has used since stays, even while it cannot be read', async () => {
    const { app } = await twoDevices({}, {});
    await killAt(app, BEFORE_OPENING);
    const connection = app.openMain();
    const backups = app.openBackups(connection);
    app.say('later', 3);
    const busy = vi.spyOn(connection, 'prepare').mockImplementation(() => expect.fail('busy'));
    expect(await backups.backUp()).toMatchObject({ kind: 'failed' });
    busy.mockRestore();
    expect((await backups.status()).restoring).toBe('database');
    expect(await backups.restore()).toMatchObject(RESTORED);
    expect([app.count('theirs'), app.count('later')]).toEqual([20, 3]);
  });

  it('a database that ends the app at each start is given up', async () => {
    const { app } = await twoDevices({}, {});
    await killAt(app, BEFORE_OPENING);
    const path = join(app.folder, '.holdfast-backups/record');
    for (let starts = 0; starts < 2; starts += 1) {
      let atCrash: Buffer | undefined;
      app.onOpen = () => {
        atCrash ??= readFileSync(path);
      };
      await app.start();
      writeFileSync(path, atCrash!);
    }
    await app.start();
    expect([app.count('own'), app.backups.state.problem?.detail]).toEqual([
      10,
      expect.stringContaining('has ended'),
    ]);
  });

  it('status gives the key back that release 0.9 had switched too early', async () => {
    const { app } = await twoDevices({ key: 'theirs' }, { key: 'ours' });
    await killAt(app, 1);
    const path = join(app.folder, '.holdfast-backups/record');
    const record = JSON.parse(readFileSync(path, 'utf8'));
    const { awaited, staged, logs, asideId, mark } = record.commit;
    writeFileSync(
      path,
      `${JSON.stringify({ ...record, commit: { awaited, staged, logs, asideId, mark } })}\n`,
    );
    app.key = 'theirs';
    app.design = { key: 'ours', options: { database: unusable(app) } };
    await app.openBackups().status();
    expect(app.key).toBe('ours');
  });
});

it('a file that the app deletes while it refuses a restored database raises no alert', async () => {
  const world = new World();
  const other = await App.started(world, { schema: 5 });
  await other.backups.backUp();
  const app = await App.started(world);
  writeFileSync(join(app.folder, 'own.jpg'), 'token100001');
  await app.backups.backUp();
  app.onOpen = () => {
    app.onOpen = undefined;
    void app.backups.noteDeleted(['own.jpg']);
    nodeFileSystem.remove(join(app.folder, 'own.jpg'));
  };
  await app.restore((await app.backups.devices()).find(({ isThisDevice }) => !isThisDevice)!.id);
  await app.backups.backUp();
  expect(app.alerts.map(({ kind }) => kind)).not.toContain('vanished-files');
});

it('a refused database stays if the app has used it since a kill stopped the undo', async () => {
  const world = new World();
  const other = await App.started(world, { schema: 5 });
  other.say('theirs', 20);
  await other.backups.backUp();
  const app = await App.started(world, { schema: 4 });
  const { rename } = nodeFileSystem;
  let departures = 0;
  const spy = vi.spyOn(nodeFileSystem, 'rename').mockImplementation((from, to) => {
    if (from === join(app.folder, 'messages.db') && ++departures === 2)
      throw Object.assign(new Error('the process is dead'), { code: 'EIO' });
    void rename(from, to);
  });
  await app.restore();
  spy.mockRestore();
  app.design = { schema: 5 };
  const backups = app.openBackups(app.openMain());
  app.say('later', 3);
  await backups.backUp();
  expect([app.count('theirs'), app.count('later')]).toEqual([20, 3]);
});

it('a file that a restore replaces is saved, even if status ran before the app opened the database', async () => {
  const world = new World();
  const [name] = (await world.device('former')).photos as [string];
  const phone = await world.phone();
  phone.write(name, 'my own photo');
  for (let step = 0; !phone.has('messages.db'); step += 1)
    await phone.killedAfterClosing(step, () => phone.restore());
  await phone.backups.status();
  await phone.restore();
  expect(await world.versionsOf(name)).toContain('my own photo');
});
