/**
 * A fleet of three real processes on SoftHSM, which a person starts, breaks, inspects and stops with
 * commands.
 */
import { generateKeyPairSync, randomBytes, X509Certificate } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { openHistory, serverStorage } from '../../../src/client/history.ts';
import { generateKey, type LoginRequest, memoryTexts } from '../../../src/client/index.ts';
import { createSigner } from '../../../src/client/platforms/backend/signer/index.ts';
import { connect } from '../../../src/client/platforms/node/index.ts';
import type { FleetStatus, MemberStatus } from '../../../src/operator/dev/fleet/status.ts';
import { holdfast, holdfastJson } from '../../cli/holdfast.ts';

/** Six programs start here, perhaps on a busy machine. */
const BUSY_MS = 400_000;
const PROGRAMS = ['node-1', 'node-2', 'node-3', 'accounts'];

/** On loopback too, but not the default. */
const HOST = '127.0.0.2';

let root = '';
let folder = '';
const read = (...parts: string[]) => readFileSync(join(folder, ...parts), 'utf8');
const fleet = (...args: string[]) => holdfastJson('dev', ...args, '--dir', folder);
const status = async (...args: string[]) => (await fleet(...args)) as FleetStatus;
const one = ({ members }: FleetStatus, name: string) =>
  members.find((member) => member.name === name) as MemberStatus;
const pids = ({ members }: FleetStatus) => members.map(({ pid }) => pid);

let atFirst: FleetStatus;

beforeAll(async () => {
  root = mkdtempSync(join(tmpdir(), 'holdfast-fleet-'));
  folder = join(root, 'fleet');
  atFirst = await status('up', '--nodes', '3', '--pinned', '--host', HOST);
}, BUSY_MS);

afterAll(async () => {
  await holdfast('dev', 'down', '--dir', folder);
  rmSync(root, { recursive: true, force: true });
}, BUSY_MS);

it('one command starts a fleet, and every node votes', () => {
  expect(atFirst.members.map(({ name, ready }) => ({ name, ready }))).toEqual(
    PROGRAMS.map((name) => ({ name, ready: true })),
  );
  for (const name of PROGRAMS.slice(0, 3))
    expect(one(atFirst, name)).toMatchObject({ membership: 'voting', inReach: 3, quorum: 2 });
});

it('starting a running fleet again changes nothing', async () => {
  const transcript = read('transcript.jsonl');
  const again = await status('up');
  expect(pids(again)).toEqual(pids(atFirst));
  expect(read('transcript.jsonl')).toBe(transcript);
});

it('a running fleet cannot be resized', async () => {
  const { code, err } = await holdfast('dev', 'up', '--nodes', '5', '--dir', folder);
  expect(code).toBe(1);
  expect(err).toMatch(/^error: configuration: .*another size/);
});

describe('an app', () => {
  const app = () => JSON.parse(read('app-profile.json'));

  it('gets a profile without paths, a login by nonce, storage, and certificates that Apple accepts', async () => {
    const profile = app();
    expect([
      Object.keys(profile).filter((key) => key.endsWith('File')),
      new URL(profile.accounts).hostname,
    ]).toEqual([[], HOST]);
    const login = async ({ nonce }: LoginRequest) =>
      (await fetch(`${profile.accounts}/login?user=dana&nonce=${nonce}`)).text();
    const vault = await connect({ profile, login, storage: memoryTexts() });
    const key = generateKey();
    await vault.store('830947', key);
    const storage = serverStorage({
      url: `${profile.accounts}/history`,
      headers: () => ({ authorization: 'Bearer d@na/..' }),
    });
    const data = new Uint8Array(randomBytes(100_000));
    const marks: string[] = [];
    for (const _ of [1, 2]) {
      marks.push(crypto.randomUUID());
      await openHistory({ vault, key, storage }).backup([{ name: 'chat', data }], { marks });
    }
    const history = openHistory({ vault, key, storage });
    await history.prune({ keep: 1 });
    expect([await (await history.open()).read('chat'), (await history.check()).damage]).toEqual([data, []]);
    expect((await fetch(`${profile.accounts}/bucket/?prefix=../data/`)).status).toBe(400);
    const { validFromDate, validToDate } = new X509Certificate(read('node-1', 'tls.pem'));
    expect(Number(validToDate) - Number(validFromDate)).toBeLessThan(825 * 86_400_000);
  });

  it(
    'can use its own token signer, and an invalid key file stops no node',
    async () => {
      const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
      const service = { issuer: 'https://users.example.org', audience: 'vault', jwksFile: 'jwks.json' };
      const signer = await createSigner({
        pem: String(privateKey.export({ type: 'pkcs8', format: 'pem' })),
        ...service,
      });
      writeFileSync(join(root, 'jwks.json'), JSON.stringify(signer.jwks));
      const upWith = (json: object) => {
        writeFileSync(join(root, 'login.json'), JSON.stringify(json));
        return holdfast('dev', 'up', '--dir', folder, '--login', join(root, 'login.json'));
      };
      expect((await upWith({ ...service, audience: 7 })).err).toMatch(/^error: configuration: .*audience/);
      expect(pids(await status('status'))).toEqual(pids(atFirst));
      expect((await upWith(service)).err).toContain(`Everybody who reaches ${HOST} can log in as anyone`);
      const vault = await connect({
        profile: app(),
        login: ({ nonce }) => signer.sign('dana', nonce),
        storage: memoryTexts(),
      });
      expect((await vault.status()).kind).toBe('nothing');
      atFirst = await status('status');
      await upWith(service);
      expect(pids(await status('status'))).toEqual(pids(atFirst));
    },
    BUSY_MS,
  );
});

it("a development fleet reveals nothing to the machine's other users, and logs no PIN", () => {
  for (const path of readdirSync(folder, { recursive: true }) as string[])
    expect(statSync(join(folder, path)).mode & 0o077, path).toBe(0);
  for (const node of PROGRAMS.slice(0, 3))
    expect(read(node, 'trace.log')).not.toContain(read(node, 'pin').trim());
});

describe('a node that is killed', () => {
  it('is reported as down, and the others keep running', async () => {
    expect(await fleet('stop', 'node-2', '--kill')).toEqual({ 'node-2': 'killed' });
    const now = await status('status');
    expect(one(now, 'node-2')).toMatchObject({ ready: false, why: 'it does not run' });
    expect(one(now, 'node-2').pid).toBeUndefined();
    for (const name of ['node-1', 'node-3', 'accounts'])
      expect(one(now, name)).toMatchObject({ ready: true });
  });

  it('is ready again after a start', async () => {
    const now = one(await status('start', 'node-2'), 'node-2');
    expect(now).toMatchObject({ ready: true, membership: 'voting' });
    expect(now.pid).not.toBe(one(atFirst, 'node-2').pid);
  });

  it('is not confused with another program that has its pid now', async () => {
    await fleet('stop', 'node-3');
    writeFileSync(join(folder, 'node-3', 'pid'), `${process.pid}\n`);
    expect(one(await status('status'), 'node-3').pid).toBeUndefined();
    expect(await fleet('stop', 'node-3')).toEqual({ 'node-3': 'was down' });
    expect(one(await status('start', 'node-3'), 'node-3').ready).toBe(true);
  });
});

it('the tokens can be inspected while the nodes run', async () => {
  const report = await holdfastJson('token', 'check', '--config', join(folder, 'node-1', 'node.json'));
  expect(report).toMatchObject({
    profile: 'softhsm2',
    simulated: true,
    counters: { found: { pages: 16, quarantined: false } },
  });
  expect(one(await status('status'), 'node-1')).toMatchObject({ ready: true, membership: 'voting' });
});

describe("the fleet's transcript", () => {
  it('verifies, and yields the fleet entry that the nodes use', async () => {
    const verified = await holdfastJson('ceremony', 'verify', '--dir', folder);
    expect(verified).toMatchObject({
      compared: ['fleet-entry.json'],
      found: [],
      fleets: [expect.stringMatching(/^[0-9a-f]{64}$/)],
    });
  });

  it('fails verification if a byte is changed', async () => {
    const changed = join(root, 'changed.jsonl');
    writeFileSync(changed, read('transcript.jsonl').replace('"LOCAL":true', '"LOCAL":null'));
    const { code, err } = await holdfast('ceremony', 'verify', '--dir', folder, '--transcript', changed);
    expect(code).toBe(1);
    expect(err).toMatch(/^error: malformed: /);
  });
});

it(
  'a fleet stops when asked, and starts again as it was',
  async () => {
    expect(await fleet('down')).toEqual(Object.fromEntries(PROGRAMS.map((name) => [name, 'stopped'])));
    const down = await status('status');
    expect(pids(down)).toEqual([undefined, undefined, undefined, undefined]);
    const up = await status('up');
    expect(up.members.every(({ ready }) => ready)).toBe(true);
    expect(up.members.map(({ url }) => url)).toEqual(atFirst.members.map(({ url }) => url));
  },
  BUSY_MS,
);
