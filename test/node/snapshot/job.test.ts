/** `holdfast snapshots` against real cores, through the operator's routes. The tests build on each other. */
import { once } from 'node:events';
import { chownSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import express from 'express';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { folderTarget } from '../../../src/backup/storage/folder.ts';
import { snapshotRoutes } from '../../../src/node/server/fleet-snapshots/routes.ts';
import { addOperatorRoutes } from '../../../src/node/server/http/operator-routes.ts';
import { snapshotsCommands } from '../../../src/operator/cli/snapshots.ts';
import { readPage } from '../../../src/operator/clients/node-pages.ts';
import { siteNodes } from '../../../src/operator/deployment/hosts/node-access.ts';
import { readSnapshotSecret } from '../../../src/operator/fleet-snapshots/client.ts';
import { scanSnapshotBytes } from '../../../src/operator/fleet-snapshots/file.ts';
import { shortFleetId } from '../../../src/operator/fleet-snapshots/job/config.ts';
import { SnapshotStore } from '../../../src/operator/fleet-snapshots/job/store.ts';
import { takeSnapshot, takeUnnamedSnapshot } from '../../../src/operator/fleet-snapshots/take.ts';
import { withUnnamedFiles } from '../../../src/operator/fleet-snapshots/temporary-file.ts';
import { errorHandler } from '../../../src/platform/http/responses.ts';
import { utf8 } from '../../../src/protocol/base/bytes.ts';
import { DAY_MS } from '../../../src/protocol/base/durations.ts';
import { firstPartDigest, nextPartDigest } from '../../../src/protocol/codec/fleet-snapshot.ts';
import { hash } from '../../../src/protocol/statements/signed.ts';
import { privateAuthority } from '../../private-authority.ts';
import { Person } from '../person.ts';
import { SITES, SparedFleet } from './spared-fleet.ts';

const SECRET = 'a'.repeat(64);
const secretOf = (site: number) => `${site}`.repeat(64);
let fleet: SparedFleet;
let server: Server;
let caFile: string;

const at = (name: string) => join(fleet.first.state.folder, name);
const urlOf = (site: number | string) =>
  `https://127.0.0.1:${(server.address() as AddressInfo).port}/${site}`;
const inStore = (...path: string[]) => join(at(shortFleetId(fleet.first.fleet.id)), ...path);
const stored = () => readdirSync(inStore()).sort();
const numbers = () => stored().map((name) => Number.parseInt(name, 10));
const accessTo = (site: number | 'closed') =>
  siteNodes({
    at: (name: string) => (name === caFile ? name : at(name)),
    tls: { caFile },
    snapshots: { secrets: 'shared' },
    sites: [{ url: urlOf(site), metrics: '127.0.0.1:9464' }],
  } as never);

function routesOf(site: number, secret = SECRET) {
  const secretDigest = hash(utf8(secret));
  const ages = { noteSnapshot: vi.fn(), noteJob: vi.fn() };
  const pages = snapshotRoutes({
    call: fleet.node(site).call,
    vault: fleet.first.service(site),
    spares: fleet.spares,
    ages,
    secretDigest,
  } as never);
  pages['/health'] = { type: 'text/plain', text: async () => 'ok' };
  const app = express();
  addOperatorRoutes(app, { pages, secretDigest }, (_request, _response, next) => next());
  return app.use(errorHandler({ info: vi.fn() } as never));
}

function snapshots(args: string[], changes = {}) {
  const files = { entryFile: 'entry.json', secretFile: 'snapshot.secret', caFile };
  const config = { to: '.', keepDays: 7, fleet: fleet.first.fleet.id, urls: SITES.map(urlOf), ...files };
  writeFileSync(at('job.json'), JSON.stringify({ ...config, ...changes }));
  const command = snapshotsCommands(async (folder) => folderTarget(folder));
  return command.parseAsync([...args, '--config', at('job.json')], { from: 'user' });
}

function expireAll(): void {
  for (const path of stored().map((name) => inStore(name, 'info.json'))) {
    const info = JSON.parse(readFileSync(path, 'utf8'));
    for (const key of ['takenMs', 'storedMs']) info[key] -= 8 * DAY_MS;
    writeFileSync(path, JSON.stringify(info));
  }
}

beforeAll(async () => {
  fleet = await SparedFleet.make();
  fleet.announceSpares();
  for (const site of SITES) fleet.copying.add(site);
  await (await Person.of(fleet.first, 'ada')).deposit('271828', new Uint8Array(32).fill(7));
  await vi.waitUntil(async () => (await fleet.take()).warnings.length === 0, 30_000);
  const authority = privateAuthority(at('.'));
  caFile = authority.file;
  const app = express();
  for (const site of SITES) app.use(`/${site}`, routesOf(site));
  for (const site of SITES) app.use(`/own/${site}`, routesOf(site, secretOf(site)));
  server = createServer(authority.issue('127.0.0.1'), app);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  writeFileSync(at('entry.json'), fleet.entry.line);
  writeFileSync(at('snapshot.secret'), SECRET, { mode: 0o600 });
});
afterAll(async () => {
  server?.close();
  await fleet?.first.close();
});

test('the snapshot routes need the secret, and do not accept a restore', async () => {
  writeFileSync(at('other.secret'), 'b'.repeat(64), { mode: 0o600 });
  const secret = readSnapshotSecret(at('other.secret'), 'the secret');
  const endpoint = { url: urlOf(0), ca: readFileSync(caFile, 'utf8'), secret };
  expect(await readPage(endpoint, '/health')).toMatchObject({ status: 403 });
  const [node] = await accessTo(0);
  expect(node!.url).toBe(`${urlOf(0)}/operator`);
  await expect(node!.call('endRestore', {})).rejects.toThrow('status 404');
});

test('a node without snapshot routes is asked at its metrics listener, and its public port never sees the secret', async () => {
  const shown: unknown[] = [];
  server.on('request', ({ headers }) => shown.push(headers.authorization));
  expect(await accessTo('closed')).toMatchObject([{ url: 'http://127.0.0.1:9464' }]);
  expect(shown).toEqual([undefined]);
});

test('no snapshot expires while the nodes provide no new one', async () => {
  await snapshots(['run']);
  await snapshots(['run']);
  expireAll();
  await expect(snapshots(['run'], { urls: [urlOf(0)] })).rejects.toThrow('needs the records of 2 nodes');
  expect(numbers()).toEqual([1, 2]);
});

test('without temporary space, the snapshot job deletes expired snapshots and keeps the newest', async () => {
  vi.stubEnv('TMPDIR', at('missing'));
  onTestFinished(() => void vi.unstubAllEnvs());
  await expect(snapshots(['run'])).rejects.toThrow('ENOENT');
  expect(numbers()).toEqual([2]);
});

test('a killed job or drill cannot leave its snapshot behind, because no temporary file has a name', async () => {
  const temporary = at('temporary');
  mkdirSync(temporary);
  vi.stubEnv('TMPDIR', temporary);
  onTestFinished(() => void vi.unstubAllEnvs());
  const names: string[] = [];
  const nodes = [fleet.node(0), fleet.node(1), fleet.node(2)];
  const taken = await withUnnamedFiles((createFile) =>
    takeUnnamedSnapshot(fleet.entry, fleet.entry.fleets[0]!, nodes, createFile(), async () => {
      names.push(...readdirSync(temporary));
    }),
  );
  expect(taken.isRestorable).toBe(true);
  expect([...names, ...readdirSync(temporary)]).toEqual([]);
});

test('a snapshot job that finds the store full makes room, and stores its snapshot', async () => {
  await snapshots(['run'], { keepDays: 30 });
  vi.spyOn(SnapshotStore.prototype, 'add').mockRejectedValueOnce(new Error('quota exceeded'));
  await snapshots(['run']);
  expect(numbers()).toEqual([3, 4]);
});

test('the snapshot commands refuse a missing disk, an existing output file, and deleting the newest snapshot', async () => {
  await expect(snapshots(['run'], { to: 'missing' })).rejects.toThrow('with its disk mounted');
  await snapshots(['get', at('monday')]);
  await expect(snapshots(['get', at('monday')])).rejects.toThrow('name a new file');
  await expect(snapshots(['delete', stored()[1]!])).rejects.toThrow('pass --force');
});

test('a snapshot verifies from a store that reuses its buffer', async () => {
  const [bytes, buffer] = [readFileSync(at('monday')), Buffer.alloc(100)];
  async function* chunks() {
    for (let from = 0; from < bytes.length; from += buffer.length)
      yield buffer.subarray(0, bytes.copy(buffer, 0, from));
  }
  expect((await scanSnapshotBytes(chunks())).parts).toHaveLength(3);
});

test('`get` writes no file for a damaged snapshot, and `delete` refuses that snapshot unless it is forced', async () => {
  writeFileSync(inStore(stored()[1]!, 'fleet.snapshot'), readFileSync(at('monday')).subarray(0, -9));
  await expect(snapshots(['get', at('tuesday')])).rejects.toThrow('damaged');
  expect(existsSync(at('tuesday'))).toBe(false);
  await expect(snapshots(['delete', stored()[1]!])).rejects.toThrow('cannot be read');
  await expect(scanSnapshotBytes(folderTarget(at('.')).read('tuesday'))).rejects.toThrow('is missing');
});

test('with a secret for each node, the snapshot job sends each secret only to its own node', async () => {
  const secretFile = SITES.map((site) => `${site}.secret`);
  for (const site of SITES) writeFileSync(at(secretFile[site]!), secretOf(site), { mode: 0o600 });
  const shown = new Set<string>();
  server.on('request', ({ originalUrl, headers }: express.Request) => {
    if (headers.authorization) shown.add(`${originalUrl.split('/')[2]} ${headers.authorization}`);
  });
  const urls = SITES.map((site) => urlOf(`own/${site}`));
  await snapshots(['run'], { urls, secretFile });
  expect([...shown].sort()).toEqual(SITES.map((site) => `${site} Bearer ${secretOf(site)}`));
  await expect(snapshots(['run'], { urls, secretFile: '0.secret' })).rejects.toThrow('does not accept');
  await expect(snapshots(['run'], { urls, secretFile: ['0.secret'] })).rejects.toThrow('there is none for');
});

type Reply = { page?: string; signed?: { bytes: Uint8Array; signature: Uint8Array } };
const passHour = (): Reply => {
  vi.setSystemTime(Date.now() + 3_600_000);
  return { page: 'AAAA' };
};

test.each<[string, (reply: Reply) => Reply, string]>([
  [
    'another page',
    (reply) => (reply.page ? { page: `A${reply.page}` } : reply),
    'other pages than it signed',
  ],
  ['two lines as a page', (reply) => (reply.page ? { page: `${reply.page}\nA` } : reply), 'sent no page'],
  [
    'a false signature',
    ({ signed, ...reply }) => (signed ? { signed: { ...signed, signature: new Uint8Array(64) } } : reply),
    'signature',
  ],
  ['pages without an end', passHour, 'much longer than the other nodes'],
])('one node that sends %s is left out, and the snapshot is still complete', async (name, change, why) => {
  onTestFinished(() => void vi.useRealTimers());
  const honest = fleet.node(0);
  const key = await honest.call('beginSnapshot', {});
  const replies: Reply[] = [];
  for (let digest = firstPartDigest(key); !replies.at(-1)?.signed;) {
    replies.push(await honest.call('snapshotPage', { digest }));
    digest = nextPartDigest(digest, replies.at(-1)?.page ?? '');
  }
  let honestParts = 0;
  const call = async (op: string) => {
    await vi.waitUntil(() => honestParts === 2, 30_000);
    return op === 'beginSnapshot' ? key : change(replies.shift() ?? {});
  };
  const nodes = [{ url: 'liar', call } as never, fleet.node(1), fleet.node(2)];
  const taken = await takeSnapshot(fleet.entry, fleet.entry.fleets[0]!, nodes, at(name), async () => {
    honestParts += 1;
  });
  expect(taken).toMatchObject({ isRestorable: true, warnings: [expect.stringMatching(`liar.*${why}`)] });
});

test("run as root, the snapshot job stores nothing in a folder that belongs to the job's user", async () => {
  if (process.getuid?.() === 0) chownSync(inStore(), 10_001, 10_001);
  const asRoot = vi.spyOn(process, 'getuid').mockReturnValue(0);
  onTestFinished(() => asRoot.mockRestore());
  await expect(snapshots(['run'])).rejects.toThrow('run this as that user');
});
