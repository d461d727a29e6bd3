/**
 * Checks that `Backups` keeps the key of a database that Debian's SQLCipher has encrypted.
 * @needs sqlcipher
 */
import '../fast-crypto.ts';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect, it, onTestFinished } from 'vitest';
import type { BackupsOptions } from '../../../src/client/history.ts';
import { stride } from '../../sweep.ts';
import { RESTORED } from './messenger.ts';
import { World } from './world.ts';

/** Drives SQLCipher's shell, as an asynchronous driver would. */
function sqlcipher(path: string, key: string) {
  const command = 'exec stdbuf -oL -eL sqlcipher -batch "$0" 2>&1';
  const shell = spawn('sh', ['-c', command, path], { stdio: ['pipe', 'pipe', 'inherit'] });
  onTestFinished(() => void shell.kill());
  const lines = createInterface({ input: shell.stdout })[Symbol.asyncIterator]();
  async function query(sql: string): Promise<string[][]> {
    shell.stdin.write(`${sql};\n.print end\n`);
    const rows: string[][] = [];
    for (let line = await lines.next(); !line.done && line.value !== 'end'; line = await lines.next())
      rows.push(line.value.split('|'));
    if (/^(\w+ )?error/i.test(String(rows))) throw new Error(String(rows));
    return rows;
  }
  const isKeyed = query(`PRAGMA key = "x'${key}'"`);
  return {
    query: (sql: string) => isKeyed.then(() => query(sql)),
    close: () => once(shell.stdin.end() && shell, 'exit'),
  };
}

const [OLD_KEY, NEW_KEY] = ['17'.repeat(32), '42'.repeat(32)];

/** Makes an app whose database has this key, and this many messages. */
async function appOf(world: World, key: string, count: number, options: Partial<BackupsOptions> = {}) {
  const phone = await world.phone();
  let connection: ReturnType<typeof sqlcipher> | undefined;
  const app = {
    phone,
    key,
    query(sql: string) {
      connection ??= sqlcipher(phone.path, app.key);
      return connection.query(sql);
    },
    count: async () => Number(await app.query('SELECT count(*) FROM messages')),
    async close() {
      await connection?.close();
      connection = undefined;
    },
  };
  phone.options = {
    database: {
      path: phone.path,
      withConnection: (use) => use(app.query),
      whileClosed: (replace) => app.close().then(replace),
    },
    databaseKey: { get: () => app.key, set: (key) => Object.assign(app, { key }) },
    ...options,
  };
  phone.restart();
  mkdirSync(phone.folder, { recursive: true });
  if (count > 0)
    await app.query(`PRAGMA journal_mode = WAL; PRAGMA synchronous = OFF; CREATE TABLE messages (body);
      WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${count})
      INSERT INTO messages SELECT hex(randomblob(500)) FROM n`);
  return app;
}

it('a SQLCipher database is backed up by its changed pages, and a new device gets its key', async () => {
  const world = new World();
  const old = await appOf(world, OLD_KEY, 2000);
  await old.phone.backups.backUp();
  const before = world.bucket.uploadedBytes;
  await old.query("INSERT INTO messages VALUES ('new')");
  expect(await old.phone.backups.backUp()).toMatchObject({ kind: 'done' });
  expect(world.bucket.uploadedBytes - before).toBeLessThan(before / 5);
  const next = await appOf(world, NEW_KEY, 0);
  expect(await next.phone.restore()).toEqual(RESTORED);
  expect([next.key, await next.count()]).toEqual([OLD_KEY, 2001]);
  expect(JSON.stringify([await next.phone.backups.list(), next.phone.backups.state])).not.toContain(OLD_KEY);
  await old.query('DELETE FROM messages');
  expect((await old.phone.backups.backUp()).urgentAlerts).toMatchObject([{ kind: 'vanished-data' }]);
});

it('an encrypted database is neither backed up nor restored unless the app says where its key is', async () => {
  const world = new World();
  const silent = await appOf(world, NEW_KEY, 10, { databaseKey: undefined });
  const refusal = { code: 'configuration', message: expect.stringContaining('databaseKey') };
  await expect(silent.phone.backups.backUp()).rejects.toMatchObject(refusal);
  const keyless = await appOf(world, NEW_KEY, 10, { databaseKey: { get: () => undefined, set() {} } });
  expect(await keyless.phone.backups.backUp()).toMatchObject({ kind: 'failed' });
  expect(world.bucket.namesIn('packs')).toEqual([]);

  await (await appOf(world, OLD_KEY, 20)).phone.backups.backUp();
  await expect(silent.phone.restore()).rejects.toMatchObject(refusal);
  expect(await keyless.phone.restore()).toMatchObject({ kind: 'unavailable' });
  expect([await silent.count(), await keyless.count()]).toEqual([10, 10]);
  const keeper = await appOf(world, NEW_KEY, 10, { databaseKey: 'kept-elsewhere' });
  expect(await keeper.phone.backups.backUp()).toMatchObject({ kind: 'done' });
});

it('the app keeps its key and its data if it cannot save the restored key', async () => {
  const world = new World();
  await (await appOf(world, OLD_KEY, 20)).phone.backups.backUp();
  const databaseKey = { get: () => NEW_KEY, set: (key: string) => Promise.reject(new Error(key)) };
  const app = await appOf(world, NEW_KEY, 10, { databaseKey });
  const result = await app.phone.restore();
  expect([result.kind, await app.count()]).toEqual(['unavailable', 10]);
  expect(JSON.stringify(result)).not.toContain(OLD_KEY);
});

it('after a kill at any step of a restore, the app’s key opens its database, and the replaced data keeps its own', async () => {
  let killsAfterHandOver = 0;
  for (let steps = 0, isKilled = true; isKilled; steps += killsAfterHandOver > 4 ? stride(12) : 1) {
    const world = new World();
    await (await appOf(world, OLD_KEY, 20)).phone.backups.backUp();
    const app = await appOf(world, NEW_KEY, 10);
    const { phone } = app;
    // A dead process hands no key back.
    let calls = 0;
    const set = (key: string) => (++calls === 2 && !isRestarted ? undefined : Object.assign(app, { key }));
    let isRestarted = false;
    phone.options = { ...phone.options, databaseKey: { get: () => app.key, set } };
    phone.restart();
    isKilled = await phone.killedAfter(steps, () => phone.restore());
    isRestarted = true;
    if (calls > 0) killsAfterHandOver += 1;
    await app.close();
    for (const name of readdirSync(phone.folder, { recursive: true, encoding: 'utf8' })) {
      const path = join(phone.folder, name);
      if (statSync(path).isFile()) expect(readFileSync(path, 'latin1')).not.toMatch(/(17){32}|(42){32}/);
    }
    await phone.backups.status();
    expect(await app.count()).toBe(app.key === OLD_KEY ? 20 : 10);
    if (app.key === NEW_KEY) continue;
    await phone.backups.backUp();
    const replaced = (await phone.backups.list()).find(({ isReplaced }) => isReplaced);
    await phone.restore(replaced!.id);
    expect([app.key, await app.count()]).toEqual([NEW_KEY, 10]);
  }
});
