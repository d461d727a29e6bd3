/**
 * Tests the backend of docs/integrate/support.md behind the webhook of a trial fleet, with real delays.
 */
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { PASSCODE } from '#protocol/registration';
import { generateKey, type Id, type LoginRequest, memoryTexts } from '../../../src/client/index.ts';
import {
  accountIdOf,
  GATHER_MS,
  type NoticeMessage,
} from '../../../src/client/platforms/backend/notices/index.ts';
import { connect } from '../../../src/client/platforms/node/index.ts';
import { clientOf } from '../../../src/client/vault/internals.ts';
import { holdfast, holdfastJson } from '../../cli/holdfast.ts';
import { importChapter } from '../history/samples.ts';

const BUSY_MS = 400_000;
const POLL = { timeout: 60_000, interval: 300 };
const root = mkdtempSync(join(tmpdir(), 'holdfast-webhook-'));
const folder = join(root, 'fleet');
const read = (name: string) => readFileSync(join(folder, name), 'utf8');
const up = (...options: string[]) => holdfast('dev', 'up', '--dir', folder, ...options);

let receive: (request: Request) => Promise<Response> = () => Promise.reject(new Error('the backend is down'));
const server = createServer(async (incoming, outgoing) => {
  const init = { method: 'POST', headers: incoming.headers as HeadersInit, body: await text(incoming) };
  const { status } = await receive(new Request('http://backend/', init)).catch(() => ({ status: 500 }));
  outgoing.writeHead(status).end();
});

beforeAll(async () => {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const webhook = `http://127.0.0.1:${(server.address() as AddressInfo).port}/holdfast-events`;
  expect(await up('--nodes', '3', '--pinned', '--webhook', webhook, '--guess-delays')).toMatchObject({
    code: 0,
  });
}, BUSY_MS);

afterAll(async () => {
  await holdfast('dev', 'down', '--dir', folder);
  server.close().closeAllConnections();
  rmSync(root, { recursive: true, force: true });
}, BUSY_MS);

function deviceOf(user: string) {
  const profile = JSON.parse(read('app-profile.json'));
  const login = async ({ nonce }: LoginRequest) =>
    (await fetch(`${profile.accounts}/login?user=${user}&nonce=${nonce}`)).text();
  return connect({ profile, login, storage: memoryTexts(), patienceMs: 200_000 });
}

/**
 * Makes four wrong guesses, and returns the wait after each.
 * @returns the wait after each of four wrong guesses
 */
async function waitsOf(user: string): Promise<number[]> {
  const vault = await deviceOf(user);
  await vault.store('830947', generateKey());
  const waitsMs: number[] = [];
  for (let i = 0; i < 4; i += 1)
    waitsMs.push(((await vault.recover(`11122${i}`)) as { waitMs?: number }).waitMs ?? 0);
  return waitsMs;
}

it(
  "the manual's backend sends one message for each request, across restarts and a failure to send",
  async () => {
    const { serviceFor } = await importChapter('support', 'Notify users');
    const fleet = { tenant: 'development', entry: read('fleet-entry.json') };
    const dana = accountIdOf(fleet, JSON.parse(read('profile.json')).accounts, 'dana');
    const sent: NoticeMessage[] = [];
    const db = new DatabaseSync(join(root, 'notices.db'));
    const start = (send = async (message: NoticeMessage) => void sent.push(message)) =>
      serviceFor(fleet, db, send);
    receive = start().receive;

    const [owner, thief, key] = [await deviceOf('dana'), await deviceOf('dana'), generateKey()];
    await owner.store('830947', key);
    await owner.addRecoveryCode(key);
    await owner.store('406183', key);
    await thief.startOver();
    await owner.rotate(key, '592761');
    // Each node posts in order, so the notice of this recovery is its last one.
    await thief.recover('592761');
    const last = db.prepare(`SELECT count(*) AS nodes FROM notices WHERE json ->> 'event' = 'success'`);
    await expect.poll(() => last.get(), POLL).toEqual({ nodes: 3 });

    const laterMs = Date.now() + GATHER_MS;
    await expect(start(() => Promise.reject(new Error('no mail'))).sendDue(laterMs)).rejects.toThrow(
      'no mail',
    );
    for (const earlyMs of [GATHER_MS, 2000, 0, 0]) await start().sendDue(laterMs - earlyMs);
    expect(sent.map(({ account, kind, methods }) => [account, kind, ...methods])).toEqual([
      [dana, 'method-set', 'passcode'],
      [dana, 'method-set', 'recovery-code'],
      [dana, 'method-set', 'passcode'],
      [dana, 'deletion-requested', 'passcode', 'recovery-code'],
      [dana, 'key-replaced', 'passcode'],
      [dana, 'key-recovered', 'passcode'],
    ]);
    expect(db.prepare('SELECT 1 FROM notices WHERE open').all()).toEqual([]);
  },
  BUSY_MS,
);

it('the notice of a deleted slot names the fleet that the slot has moved to', async () => {
  const posted: object[] = [];
  receive = async (request) => {
    posted.push(...(await request.json()).notices);
    return new Response(null, { status: 204 });
  };
  const [vault, key, movedTo] = [await deviceOf('mo'), generateKey(), generateKey() as Id];
  await vault.store('830947', key);
  await clientOf(vault).remove(PASSCODE, { owner: key, movedTo });
  await expect
    .poll(() => posted, POLL)
    .toContainEqual(expect.objectContaining({ event: 'deleted', movedTo }));
});

it(
  'webhook settings of `dev up` persist and can be undone, and an invalid URL changes nothing',
  async () => {
    const config = read('node-1/node.json');
    expect((await up('--webhook', 'ftp://127.0.0.1/')).err).toMatch(/^error: configuration: .*eventsUrl/);
    await up();
    expect(read('node-1/node.json')).toBe(config);
    expect(await waitsOf('timo')).toEqual([0, 0, 0, expect.toSatisfy((ms: number) => ms > 30_000)]);

    await up('--no-webhook', '--no-guess-delays');
    expect(await waitsOf('uma')).toEqual([0, 0, 0, 0]);
    await expect
      .poll(() => holdfastJson('dev', 'events', '--dir', folder), POLL)
      .toContainEqual(expect.objectContaining({ person: 'uma', event: 'registered' }));
  },
  BUSY_MS,
);
