/**
 * A node whose HSM fails as HSMs do: it is well again without a person, and goes on as the same process of
 * its service manager.
 */
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { Agent, request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest';
import type { ConfigFile } from '../../src/node/core/config/config.ts';
import { type FleetLayout, type Member, requireLayout } from '../../src/operator/local/layout.ts';
import { SIGNING_MAX } from '../../src/platform/tls/signing-queue.ts';
import { newFleet } from '../ceremonies.ts';
import { modulePidOf } from '../children.ts';
import { Shim, SILENCE } from '../hsm/pkcs11/faults/shim.ts';
import { offline } from './offline.ts';
import { endAll, Node, until } from './process.ts';

/** A node takes seconds to start, on a busy machine many. */
vi.setConfig({ testTimeout: 300_000, hookTimeout: 120_000 });

const CKR_DEVICE_REMOVED = 0x32;
const CKR_PIN_INCORRECT = 0xa0;

const folder = mkdtempSync(join(tmpdir(), 'holdfast-outage-'));
let layout: FleetLayout;
let member: Member;
let shim: Shim;

beforeAll(async () => {
  await newFleet(folder, 3);
  layout = requireLayout(folder);
  member = layout.nodes[0]!;
  shim = new Shim(folder);
  writeFileSync(join(folder, 'jwks.json'), '{"keys":[]}');
});
afterEach(async () => {
  shim.heal();
  await endAll();
});
afterAll(() => rmSync(folder, { recursive: true }));

/** Its PIN comes by a descriptor: it can be read once. */
function start(more: Partial<ConfigFile> = {}): Node {
  const { token, ...rest } = offline(JSON.parse(readFileSync(member.config, 'utf8')) as ConfigFile);
  const { pinFile, ...withoutPin } = token;
  const file = join(member.folder, 'outage.json');
  const config = { ...rest, ...more, token: { ...withoutPin, module: shim.module, pin: { fd: 3 } } };
  writeFileSync(file, JSON.stringify(config));
  const three = openSync(join(member.folder, pinFile ?? 'pin'), 'r');
  const node = new Node(member, file, { three });
  closeSync(three);
  return node;
}

/** Over a new connection, whose handshake needs the TLS key in the token, or over one that is there. */
const get = (path: string, agent: Agent | false) =>
  new Promise<number>((resolve, reject) => {
    const asked = request(
      `${member.url}${path}`,
      { ca: layout.authority, agent, timeout: 15_000 },
      (response) => {
        response.resume().once('end', () => resolve(response.statusCode ?? 0));
      },
    );
    asked.on('timeout', () => asked.destroy(new Error('timeout')));
    asked.on('error', reject).end();
  });
const healthy = async () => (await get('/health', false)) === 200;

test('with a slow HSM, the first burst of clients after a start waits, and no connection is closed', async () => {
  const node = start();
  await until(healthy, node);
  shim.set({ action: 'hang', value: 5 });
  expect(await Promise.all(Array.from({ length: 3 * SIGNING_MAX }, healthy))).not.toContain(false);
});

test('a node waits for a call to its HSM as long as its configuration says', async () => {
  const node = start({ tokenTimeoutSeconds: 15 });
  await until(healthy, node);
  shim.set({ function: 'C_Sign', ...SILENCE, times: 1 });
  await until(async () => node.output.includes('the HSM did not answer'), node);
  expect(node.output).toContain('C_Sign within 15 s');
});

test('a node keeps running as the same process after its HSM dropped its sessions, was unplugged, went silent, and crashed', async () => {
  const node = start();
  await until(healthy, node);

  // This handshake fails, or the one that the node makes with itself.
  shim.set({ action: 'close-sessions', times: 1 });
  await healthy().catch(() => undefined);
  await until(healthy, node);

  shim.set({ action: 'answer', value: CKR_DEVICE_REMOVED });
  await expect(healthy()).rejects.toThrow();
  shim.heal();
  await until(healthy, node);

  const kept = new Agent({ keepAlive: true, maxSockets: 1 });
  expect(await get('/ready', kept)).toBe(503);
  shim.set({ function: 'C_Sign', ...SILENCE });
  // Nobody asks the node for anything: its heartbeat finds the fault.
  await until(async () => shim.hasFailed, node);
  // Both answer while the HSM hangs: over a connection that is there, and without TLS.
  expect(await get('/ready', kept)).toBe(503);
  expect((await fetch(new URL('/ready', member.metrics))).status).toBe(503);
  expect(await (await fetch(member.metrics ?? '')).text()).toMatch(/holdfast_membership/);
  kept.destroy();
  shim.heal();
  await until(async () => node.output.includes('the HSM did not answer C_Sign within 10 s'), node);
  await until(healthy, node);

  shim.set({ function: 'C_Sign', action: 'abort', times: 1 });
  await until(async () => node.output.includes('the PKCS#11 module crashed (SIGABRT)'), node);
  await until(healthy, node);
  expect(node.output.match(/the token is open/g)).toHaveLength(1);

  // The output ends only when the module's process has gone too, although it is inside a call.
  shim.set({ function: 'C_Sign', ...SILENCE });
  await until(async () => shim.hasFailed, node);
  expect(await node.end('SIGKILL')).toBe('SIGKILL');
});

test('a node waits for an HSM that is unavailable at start, and keeps a PIN that can be read only once', async () => {
  shim.set({ action: 'answer', value: CKR_DEVICE_REMOVED });
  const node = start();
  await until(async () => node.output.includes('waiting for the token'), node);
  shim.heal();
  await until(healthy, node);
  const pin = readFileSync(join(member.folder, 'pin'), 'utf8').trim();
  for (const name of ['environ', 'cmdline'])
    for (const pid of [node.pid, modulePidOf(node.pid)])
      expect(readFileSync(`/proc/${pid}/${name}`, 'latin1')).not.toContain(pin);
});

// The last test, because the node remembers the refusal.
test('no restart tries a PIN that the token refused after an outage', async () => {
  const node = start();
  await until(healthy, node);
  shim.set({ function: 'C_Login', action: 'answer', value: CKR_PIN_INCORRECT, times: 1 });
  process.kill(modulePidOf(node.pid)!, 'SIGKILL');
  expect(await node.end()).toBe(7);
  const next = start();
  expect(await next.end()).toBe(7);
  expect(next.output).toContain('the token refused this PIN before');
});
