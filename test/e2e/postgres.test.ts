/**
 * A fleet whose nodes keep their records in PostgreSQL, and the standby of a node on another host, with the
 * same token and database.
 */
import { execFile, spawn } from 'node:child_process';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Secret } from '#protocol/base';
import { PASSCODE } from '#protocol/registration';
import { normalisePasscode } from '../../src/client/vault/passcode/passcode.ts';
import { inheritedEnvironment, MAIN, requireLayout } from '../../src/operator/local/layout.ts';
import { systemRandom } from '../../src/protocol/base/ports.ts';
import { end } from '../end.ts';
import { PostgresServer } from '../node/server/store/postgres-server.ts';
import { QUICK, TestFleet } from './fleet.ts';

let server: PostgresServer;
let fleet: TestFleet;
const standbys: ReturnType<typeof spawn>[] = [];
beforeAll(async () => {
  server = await PostgresServer.start();
  const places = new Map<string, object>();
  for (const node of [1, 2, 3]) places.set(`node-${node}`, await server.database(`node_${node}`));
  fleet = await TestFleet.up(3, (name, config) => ({
    ...config,
    ...(places.has(name) && { database: places.get(name) }),
  }));
});
afterAll(async () => {
  await Promise.all(standbys.map((standby) => end(standby)));
  await fleet?.down();
  await server?.end();
});

const RIGHT = normalisePasscode('271828');
const LONG = process.env['HOLDFAST_LONG'] !== undefined;

/** What starts the first node once more, as another host does. */
function again(...more: string[]) {
  const member = requireLayout(fleet.folder).nodes[0] ?? expect.fail('a first node');
  return {
    command: [MAIN, ...member.command, ...more],
    options: { env: { ...inheritedEnvironment(), ...member.environment } },
  };
}

/** Starts a standby of the first node, and waits until it stands by. */
async function standBy(): Promise<ReturnType<typeof spawn>> {
  const { command, options } = again('--standby');
  const standby = spawn(process.execPath, command, { ...options, stdio: ['ignore', 'ignore', 'pipe'] });
  standbys.push(standby);
  let trace = '';
  standby.stderr?.on('data', (chunk) => {
    trace += chunk;
  });
  await expect.poll(() => trace, { timeout: 150_000 }).toContain('this one stands by');
  return standby;
}

const ask = () => fleet.fetch(`${fleet.entry.fleets[0]?.nodes[0]?.url}/ready`, {}).catch(() => undefined);
const isReady = async () => (await ask())?.status === 200;

async function deposit(user: string): Promise<Uint8Array> {
  const key = systemRandom(32);
  await (await fleet.device(user, 1)).deposit(PASSCODE, new Secret(key), RIGHT, QUICK);
  return key;
}

async function opens(user: string, first = 0): Promise<Uint8Array | undefined> {
  const outcome = await (await fleet.device(user, first)).recover(PASSCODE, RIGHT);
  return outcome.kind === 'opened' ? outcome.opened.secret : undefined;
}

test('a fleet on PostgreSQL keeps every deposit when its database is killed, reports the outage, and recovers when the database is back', async () => {
  const key = await deposit('ada');
  await server.kill();
  const during = deposit('bob').catch(() => undefined);
  await expect
    .poll(async () => (await ask())?.json(), { timeout: 60_000 })
    .toMatchObject({
      ready: false,
      token: true,
      store: false,
      troubles: expect.arrayContaining(['waits-for-store']),
    });
  const metrics = await fetch(requireLayout(fleet.folder).nodes[0]?.metrics ?? expect.fail('a first node'));
  expect(await (await fetch(new URL('/ready', metrics.url))).text()).toMatch(
    /waits-for-store: the database .*connect/,
  );
  expect(await metrics.text()).toContain('\nholdfast_store_answers 0\n');
  await server.up();
  await during;
  await expect.poll(isReady, { timeout: 150_000 }).toBe(true);
  await expect.poll(() => opens('ada').catch(() => undefined), { timeout: 150_000 }).toEqual(key);
});

test('a second process of a node does not serve while the first is running, and says why', async () => {
  const { command, options } = again();
  await expect(promisify(execFile)(process.execPath, command, options)).rejects.toMatchObject({
    stderr: expect.stringMatching(
      /store-unavailable: process \d+ on \S+ uses the store of this node: stop it first/,
    ),
  });
  expect(await isReady()).toBe(true);
});

test('a standby takes over from an owner that is killed under load, with everything that was acknowledged', async () => {
  const keys = new Map<string, Uint8Array>();
  let killOwner = () => fleet.killWithoutWaiting(1);
  for (let round = 0; round < (LONG ? 8 : 1); round += 1) {
    const standby = await standBy();
    let serves = false;
    const load = [0, 1].map(async (worker) => {
      for (let i = 0; !serves; i += 1) {
        const user = `${round}-${worker}-${i}`;
        await deposit(user).then(
          (key) => keys.set(user, key),
          () => undefined,
        );
      }
    });
    const before = keys.size;
    await expect.poll(() => keys.size, { timeout: 150_000 }).toBeGreaterThan(before);
    killOwner();
    await expect.poll(isReady, { timeout: 150_000, interval: 250 }).toBe(true);
    serves = true;
    await Promise.all(load);
    killOwner = () => standby.kill('SIGKILL');
  }
  // The standby is needed now, because another node is down.
  await fleet.stop(2);
  for (const [user, key] of keys) expect(await opens(user), user).toEqual(key);
}, 600_000);
