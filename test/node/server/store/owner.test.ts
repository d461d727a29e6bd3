/**
 * One process at a time uses a store in a database. No acknowledged write is lost or written twice when the
 * database fails.
 */
import { execFileSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { Client } from 'pg';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { openRecords } from '../../../../src/node/core/store/records.ts';
import type { DatabaseAddress } from '../../../../src/node/server/store/postgres/database.ts';
import { postgresTables, waitForDatabase } from '../../../../src/node/server/store/postgres/postgres.ts';
import { TABLES } from '../../../../src/node/server/store/postgres/schema.ts';
import { privateAuthority } from '../../../private-authority.ts';
import { PostgresServer } from './postgres-server.ts';
import { anyRecord, anySigned, tagOf } from './records.ts';

let server: PostgresServer;
beforeAll(async () => {
  server = await PostgresServer.start();
});
afterAll(() => server?.end());

const open = async (
  place: DatabaseAddress,
  standby = false,
  waits: (why: string) => void = () => undefined,
) => {
  const tables = await postgresTables(place, { standby, stop: new AbortController().signal, waits });
  return { tables, store: await openRecords(tables, tagOf('token'), () => undefined) };
};

test("a standby node waits as long as the store's owner is running, and takes over as soon as it exits", async () => {
  const place = await server.database('waiting');
  const first = await open(place);
  await expect(open(place)).rejects.toMatchObject({
    code: 'store-unavailable',
    message: expect.stringMatching(/uses the store of this node/),
  });
  const why = Promise.withResolvers<string>();
  const second = open(place, true, why.resolve);
  expect(await why.promise).toMatch(/this one stands by/);
  const { slot, record } = anyRecord();
  await first.store.save(slot, record);
  await first.store.close();
  const { store } = await second;
  expect(await store.load(slot)).toEqual(record);
  await store.close();
});

test("a node that was replaced as the store's owner writes nothing, serves nothing from memory, and names its replacement", async () => {
  const place = await server.database('replaced');
  const first = await open(place);
  const { slot, record } = anyRecord();
  await first.store.save(slot, record);
  // As a standby does that found the owner silent.
  await server.query('replaced', "UPDATE store SET owner = 'other', place = 'process 7 on standby'");
  const late = first.store.save(slot, { ...record, attemptVote: anySigned() });
  await expect(late).rejects.toMatchObject({
    code: 'store-unavailable',
    message: expect.stringMatching(/process 7 on standby took over/),
  });
  expect(await first.tables.ended).toMatchObject({ code: 'store-unavailable' });
  await expect(first.tables.slots([new Uint8Array(48)]), 'from the database').rejects.toMatchObject({
    code: 'store-unavailable',
  });
  await expect
    .poll(() => first.store.load(slot).catch(({ code }) => code), { timeout: 20_000 })
    .toBe('store-unavailable');
  await server.query('replaced', 'UPDATE store SET owner = NULL');
  const next = await open(place);
  expect(await next.store.load(slot)).toEqual(record);
  await Promise.all([first.store.close(), next.store.close()]);
});

test('writes wait while the database is killed and starts again, and each is written once', async () => {
  const place = await server.database('killed', 60_000);
  const { store } = await open(place);
  const all = Array.from({ length: 200 }, () => anyRecord());
  const saves = (async () => {
    for (const { slot, record } of all) await store.save(slot, record);
  })();
  await server.kill();
  await server.up();
  await saves;
  const { changes } = await store.changesAfter(0, 1_000);
  expect(changes.map(({ slot }) => slot)).toEqual(all.map(({ slot }) => slot));
  expect(await store.counts()).toEqual({ slots: all.length, due: 0 });
  await store.close();
});

test('a database that was rolled back is noticed at the next write, and the node must heal', async () => {
  const place = await server.database('back', 60_000);
  const { store, tables } = await open(place);
  await store.save(anyRecord().slot, anyRecord().record);
  const copy = join(server.folder, 'copy');
  await server.kill();
  execFileSync('cp', ['-a', server.data, copy]);
  await server.up();
  for (let i = 0; i < 3; i += 1) await store.save(anyRecord().slot, anyRecord().record);
  await server.kill();
  server.putBack(copy);
  rmSync(copy, { recursive: true });
  await server.up();
  await expect(store.save(anyRecord().slot, anyRecord().record)).rejects.toMatchObject({
    code: 'store-damaged',
  });
  expect(await tables.ended).toMatchObject({
    message: expect.stringMatching(/put back to an earlier state/),
  });
  await store.close();
  const next = await open(place);
  expect(await next.tables.isHealing()).toBe(true);
  await next.store.close();
});

test('a retired store reopens empty at once, even while a backup holds read locks on its tables', async () => {
  const place = await server.database('moved');
  const { tables, store } = await open(place);
  await store.save(anyRecord().slot, anyRecord().record);
  const backup = new Client({ host: server.folder, user: place.user, database: place.name });
  await backup.connect();
  await backup.query('BEGIN; LOCK TABLE slots, seen, cursors, served, sealed, store IN ACCESS SHARE MODE');
  await tables.retire();
  const next = await open(place);
  expect([await next.tables.count(), await next.tables.latest()]).toEqual([0, 0]);
  await backup.end();
  await next.store.close();
});

test('a database that was rolled back to before this process started is not mistaken for a takeover', async () => {
  const place = await server.database('older');
  const { store } = await open(place);
  await store.save(anyRecord().slot, anyRecord().record);
  await server.query(
    'older',
    "UPDATE store SET owner = 'process of last week', place = 'process 812 on vault-1', batch = 0",
  );
  await expect(store.save(anyRecord().slot, anyRecord().record)).rejects.toMatchObject({
    code: 'store-damaged',
  });
  await store.close();
  const next = await open(place);
  expect(await next.tables.isHealing()).toBe(true);
  await next.store.close();
});

test('acknowledged writes survive a crash although the database has synchronous_commit off', async () => {
  const place = await server.database('lazy', 60_000);
  await server.kill();
  // Without this delay, the server would write its log by itself within a fraction of a second.
  await server.up('synchronous_commit=off', 'wal_writer_delay=10s');
  const { store } = await open(place);
  for (let i = 0; i < 20; i += 1) await store.save(anyRecord().slot, anyRecord().record);
  await server.kill();
  await server.up();
  expect(await server.query('lazy', 'SELECT name FROM slots')).toHaveLength(20);
  await store.close();
});

test('a write waits for a missing synchronous replica, and its retries do not pile up', async () => {
  const place = await server.database('alone', 600_000);
  const told: string[] = [];
  const { store } = await open(place, false, (why) => told.push(why));
  const expectReplica = async (name: string) => {
    await server.query('alone', `ALTER SYSTEM SET synchronous_standby_names = '${name}'`);
    await server.query('alone', 'SELECT pg_reload_conf()');
  };
  await expectReplica('missing');
  await expect
    .poll(() => server.query('alone', 'SHOW synchronous_standby_names'))
    .toEqual([{ synchronous_standby_names: 'missing' }]);
  await waitForDatabase(place, { stop: new AbortController().signal, waits: (why) => told.push(why) });
  let isAcknowledged = false;
  const saved = store.save(anyRecord().slot, anyRecord().record).then(() => {
    isAcknowledged = true;
  });
  const seen = new Set<unknown>();
  const waiting = async () => {
    const sql =
      "SELECT pid FROM pg_stat_activity WHERE datname = 'alone' AND query LIKE '%WITH held%' AND wait_event_type IN ('IPC', 'Lock')";
    const rows = await server.query('alone', sql);
    for (const { pid } of rows) seen.add(pid);
    return rows.length;
  };
  // The first try stays, because it has committed. Of the two retries, one has ended.
  await expect
    .poll(async () => (await waiting()) < seen.size && seen.size >= 3, { timeout: 60_000, interval: 500 })
    .toBe(true);
  expect(isAcknowledged).toBe(false);
  expect(told.join('\n')).toMatch(/no replica is connected.*wait for a synchronous replica/s);
  await expectReplica('');
  await saved;
  await store.close();
});

test('the store works on a database whose `integer` has 64 bits, such as CockroachDB', async () => {
  const place = await server.database('wide');
  for (const table of TABLES) await server.query('wide', table.replaceAll(' integer ', ' bigint '));
  const { store, tables } = await open(place);
  const notice = { queue: new Uint8Array(16), place: 3, number: 3, notice: new Uint8Array(1) };
  await tables.write([{ kind: 'notice', ...notice }]);
  expect(await tables.notices(notice.queue, 0, 1)).toMatchObject([{ place: 3, number: 3 }]);
  await store.close();
});

test("a database's certificate must come from a CA in caFile or the system store, and must not have expired", async () => {
  const authority = privateAuthority(server.folder);
  const place = { ...(await server.database('secure')), host: '127.0.0.2' };
  const port = await server.listenWithTls(authority.issue(place.host, -1));
  const told: string[] = [];
  const opening = open({ ...place, port, caFile: authority.file }, false, (why) => told.push(why));
  await expect.poll(() => told.join(), { timeout: 20_000 }).toMatch(/certificate has expired/);
  await server.listenWithTls(authority.issue(place.host));
  const { store, tables } = await opening;
  expect(tables.certificateEndsMs).toBeGreaterThan(Date.now());
  await store.close();
  // OpenSSL finds the system's authorities by this variable, and Node reads them once.
  const program = `
    const { Database } = await import(${JSON.stringify(join(import.meta.dirname, '../../../../src/node/server/store/postgres/database.ts'))});
    const database = new Database(${JSON.stringify({ ...place, port })});
    console.log(await database.run('SELECT 1').then(() => 'trusted', ({ code }) => code));
    await database.close();`;
  const withSystem = (SSL_CERT_FILE: string) =>
    execFileSync(process.execPath, ['--input-type=module', '--eval', program], {
      env: { SSL_CERT_FILE },
      encoding: 'utf8',
    });
  expect(withSystem(authority.file)).toBe('trusted\n');
  expect(withSystem('/dev/null')).toBe('UNABLE_TO_VERIFY_LEAF_SIGNATURE\n');
});
