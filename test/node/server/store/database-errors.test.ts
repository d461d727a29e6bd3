/** Only corruption, lost tables and unsafe settings end a store in a database. It waits out every other error. */
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { DatabaseAddress } from '../../../../src/node/server/store/postgres/database.ts';
import { postgresTables } from '../../../../src/node/server/store/postgres/postgres.ts';
import { PostgresServer } from './postgres-server.ts';

let server: PostgresServer;
beforeAll(async () => {
  server = await PostgresServer.start();
});
afterAll(() => server?.end());

async function open(place: DatabaseAddress, waits: (why: string) => void = () => undefined) {
  const tables = await postgresTables(place, { standby: false, stop: new AbortController().signal, waits });
  onTestFinished(() => tables.close());
  return tables;
}

const faultOf = (sqlstate: string): string =>
  `CREATE OR REPLACE FUNCTION fault() RETURNS trigger LANGUAGE plpgsql AS
     $$ BEGIN RAISE 'made up' USING ERRCODE = '${sqlstate}'; END $$;
   CREATE OR REPLACE TRIGGER fault BEFORE UPDATE ON store FOR EACH ROW EXECUTE FUNCTION fault()`;

/** Has the database answer each write with this SQLSTATE. */
const failWrites = (name: string, sqlstate: string) => server.query(name, faultOf(sqlstate));

/** A code of each class of PostgreSQL's appendix A that a server or a pooler may send, and an unknown one. */
const PASSING =
  'XX000 08P01 0A000 22000 25006 28P01 3D000 40001 42501 53300 54000 55P03 57P03 58030 F0000 P0001 ZZ999';

test('a database write is retried after each transient SQLSTATE, reports each as an outage, and is applied once', async () => {
  const tables = await open(await server.database('passing'));
  const batches = async () =>
    Number((await server.query('passing', 'SELECT batch FROM store'))[0]?.['batch']);
  await failWrites('passing', '08006');
  const before = await batches();
  const written = tables.write([]);
  // A full disk is among them, because an earlier try may have written the batch.
  for (const sqlstate of [...PASSING.split(' '), '53100']) {
    await failWrites('passing', sqlstate);
    await expect.poll(() => tables.outage).toContain(`"made up" (SQLSTATE ${sqlstate})`);
  }
  await server.query('passing', 'DROP TRIGGER fault ON store');
  await written;
  expect(tables.outage).toBeUndefined();
  // A heartbeat may have waited behind it.
  expect([1, 2]).toContain((await batches()) - before);
});

test('a full disk refuses the write, and the next one succeeds', async () => {
  const tables = await open(await server.database('full_disk'));
  await failWrites('full_disk', '53100');
  await expect(tables.write([])).rejects.toMatchObject({ code: 'overloaded' });
  await server.query('full_disk', 'DROP TRIGGER fault ON store');
  await tables.write([]);
});

test('a write is retried despite a full disk if an earlier try lost its reply and may have been applied', async () => {
  const tables = await open(await server.database('lost_reply'));
  await failWrites('lost_reply', '08006');
  const written = tables.write([]);
  await expect.poll(() => tables.outage).toContain('08006');
  // One transaction: the batch is written after all, and the disk is full from then on.
  await server.query(
    'lost_reply',
    `DROP TRIGGER fault ON store; UPDATE store SET batch = batch + 1; ${faultOf('53100')}`,
  );
  await expect.poll(() => tables.outage).toContain('53100');
  await server.query('lost_reply', 'DROP TRIGGER fault ON store');
  await written;
});

test.each([
  ['XX001', 'store-damaged'],
  ['XX002', 'store-damaged'],
  ['42P01', 'configuration'],
])('SQLSTATE %s shuts the store down with %s', async (sqlstate, code) => {
  const name = `ends_${sqlstate.toLowerCase()}`;
  const tables = await open(await server.database(name));
  await failWrites(name, sqlstate);
  await expect(tables.write([])).rejects.toMatchObject({ code, evidence: { sqlstate } });
  expect(await tables.ended).toMatchObject({ code });
});

test('opening the store waits while the database refuses the login, and reports that', async () => {
  const place = { ...(await server.database('login')), user: 'later' };
  const why = Promise.withResolvers<string>();
  const opening = open(place, why.resolve);
  expect(await why.promise).toContain('role "later" does not exist');
  await server.query('login', 'CREATE USER later SUPERUSER');
  await (await opening).write([]);
});

test('the store shuts down if the database restarts with fsync off', async () => {
  const tables = await open(await server.database('unsafe'));
  await server.kill();
  await server.up('fsync=off');
  await expect(tables.write([])).rejects.toMatchObject({
    code: 'configuration',
    message: expect.stringContaining('"fsync" off'),
  });
});
