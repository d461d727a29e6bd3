/**
 * A node as a process, as a service manager runs it: what it refuses to start with, how it stops, and that
 * only nodes of the fleet can talk to its peer listener.
 */

import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  existsSync,
  mkdtempSync,
  openSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:http';
import { Agent, request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { connect, type PeerCertificate } from 'node:tls';
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { Anchor, NO_ANCHOR } from '../../src/appliance/agent/anchor.ts';
import { P11 } from '../../src/hsm/pkcs11/binding/constants.ts';
import { createNodeKeys } from '../../src/hsm/provisioning/creation.ts';
import { SOFTHSM_MODULE } from '../../src/hsm/provisioning/locations.ts';
import { type ConfigFile, readConfig } from '../../src/node/core/config/config.ts';
import { startCore } from '../../src/node/core/main.ts';
import { anchorOf } from '../../src/node/server/peers/trust.ts';
import { type FleetLayout, type Member, requireLayout } from '../../src/operator/local/layout.ts';
import { Secret } from '../../src/protocol/base/secret.ts';
import { parseEntry } from '../../src/protocol/fleet/entry.ts';
import { newFleet } from '../ceremonies.ts';
import { modulePidOf } from '../children.ts';
import { Shim } from '../hsm/pkcs11/faults/shim.ts';
import { offline } from './offline.ts';
import { endAll, Node, until } from './process.ts';

/** A node takes seconds to start, and many on a busy machine. */
vi.setConfig({ testTimeout: 300_000, hookTimeout: 120_000 });

const INIT_TOKEN = join(import.meta.dirname, '../../softhsm/init-token.sh');
const folder = mkdtempSync(join(tmpdir(), 'holdfast-node-'));
let layout: FleetLayout;
let first: Member;

beforeAll(async () => {
  await newFleet(folder, 3);
  layout = requireLayout(folder);
  first = layout.nodes[0]!;
  // No test here sends a pass, so no account service has to run. An empty JWK set is enough.
  writeFileSync(join(folder, 'jwks.json'), '{"keys":[]}');
});
afterEach(async () => {
  await endAll();
});
afterAll(() => rmSync(folder, { recursive: true }));

/** The first node with a changed configuration. */
function changed(
  change: (config: ConfigFile) => Partial<ConfigFile>,
  more?: ConstructorParameters<typeof Node>[2],
): Node {
  const local = offline(JSON.parse(readFileSync(first.config, 'utf8')) as ConfigFile);
  const file = join(first.folder, 'changed.json');
  writeFileSync(file, JSON.stringify({ ...local, ...change(local) }));
  return new Node(first, file, more);
}

/** An entry for a fleet on real tokens, which names the code that may run. */
function measuredOnly(): Partial<ConfigFile> {
  const entry = JSON.parse(readFileSync(join(folder, 'fleet-entry.json'), 'utf8'));
  entry.fleets[0].measurements = [{ digest: 'a'.repeat(64), rebuild: 'npm run release' }];
  writeFileSync(join(folder, 'measured.json'), JSON.stringify(entry));
  return { entryFile: '../measured.json' };
}

const status = (path: string, member = first, agent: Agent | false = false) =>
  new Promise<number>((resolve, reject) => {
    const asked = request(`${member.url}${path}`, { ca: layout.authority, agent }, (response) => {
      response.resume().once('end', () => resolve(response.statusCode ?? 0));
    });
    asked.on('error', reject);
    asked.end();
  });

test('a node opens one HSM session for each of its tokenSessions, and one each for TLS and the counters', async () => {
  const shim = new Shim(folder);
  const limitedTo = (sessions: number): Node => {
    shim.set({ function: 'C_OpenSession', action: 'answer', after: sessions, value: P11.CKR_SESSION_COUNT });
    return changed(({ token }) => ({ tokenSessions: 5, token: { ...token, module: shim.module } }));
  };
  await until(async () => (await status('/health')) === 200, limitedTo(7));
  expect(shim.hasFailed).toBe(false);
  await endAll();
  const refused = limitedTo(6);
  expect(await refused.end()).toBeGreaterThan(0);
  expect(refused.output).toContain('refused to open more sessions (a node needs `tokenSessions` plus two)');
});

describe('a core whose PIN a TPM keeps refuses to start without rollback protection for its counters', () => {
  const environment = { HOLDFAST_ANCHOR: join(folder, 'no-agent') };

  test('if the appliance’s agent does not answer', async () => {
    const node = changed(() => ({}), { environment });
    expect(await node.end()).toBeGreaterThan(0);
    expect(node.output).toContain('no-agent');
  });

  test('if HOLDFAST_ANCHOR names an agent, but startCore is called without the appliance’s code', async () => {
    vi.stubEnv('HOLDFAST_ANCHOR', environment.HOLDFAST_ANCHOR);
    onTestFinished(() => void vi.unstubAllEnvs());
    const starting = startCore(readConfig(first.config), AbortSignal.abort(), { heal: false });
    await expect(starting).rejects.toThrow('HOLDFAST_ANCHOR names an agent');
  });
});

test('a core in TPM custody records its clean stop even if its server is too slow to shut down', async () => {
  let sealed = NO_ANCHOR;
  const anchor = new Anchor(
    async (change) => {
      sealed = change(sealed);
    },
    () => 0,
    Date.now,
  );
  const socket = join(folder, 'agent');
  const agent = createServer(async ({ url = '' }, response) => {
    const [name, sequence] = url.slice(1).split('?') as ['start' | 'stop', string];
    response.end(JSON.stringify((await anchor[name](sequence)) ?? {}));
  }).listen(socket);
  onTestFinished(() => void agent.close());
  const node = changed(() => ({ shutdownMs: 500 }), { environment: { HOLDFAST_ANCHOR: socket } });
  await until(async () => node.output.includes('"msg":"started"'), node);
  const server = node.serverPid!;
  process.kill(server, 'SIGSTOP');
  const ended = node.end('SIGTERM');
  // A server has ten seconds beyond shutdownMs.
  await pause(12_000);
  process.kill(server, 'SIGCONT');
  expect([await ended, sealed.stopped]).toEqual([0, expect.any(String)]);
});

describe('a node refuses to start, naming the configuration key,', () => {
  test.each<[string, RegExp, (config: ConfigFile) => Partial<ConfigFile>]>([
    [
      'as a node that does not own the token',
      /the entry calls this node by another name/,
      () => ({ self: 'node-2' }),
    ],
    [
      'with the token of another node',
      /pinFile|self|token/,
      (config) => ({ token: { ...config.token, label: 'node-2' } }),
    ],
    [
      'without the address of a peer',
      /peers: the address of node-2 is missing/,
      () => ({ peers: { 'node-3': '127.0.0.1:1' } }),
    ],
    [
      'with a peer that is of no fleet',
      /peers: the fleet entry names no node node-9/,
      (c) => ({ peers: { ...c.peers, 'node-9': '127.0.0.1:1' } }),
    ],
    [
      'without a TLS certificate',
      /public.tlsCertificateFile/,
      (c) => ({ public: { ...c.public, tlsCertificateFile: 'nowhere.pem' } }),
    ],
    ['without an entry', /entryFile: .*nowhere.json cannot be read/, () => ({ entryFile: 'nowhere.json' })],
    ['with an invalid JWK set', /jwksFile: .* does not contain a JWK set/, (c) => offline(c, 'pin')],
    [
      'from source where the entry names releases',
      /started from source, and the fleet entry permits measured code only/,
      measuredOnly,
    ],
    [
      'as an HSM that the token is not',
      /profile|class of token/,
      (c) => ({ token: { ...c.token, profile: 'thales-luna' } }),
    ],
  ])('%s', async (_, message, change) => {
    const node = changed(change);
    expect(await node.end()).toBe(1);
    expect(node.output).toMatch(/error: (configuration|token-un)/);
    expect(node.output).toMatch(message);
    expect(node.output).not.toContain(readFileSync(join(first.folder, 'pin'), 'utf8').trim());
  });

  test('with a PIN that others may read', async () => {
    const pin = join(first.folder, 'pin');
    chmodSync(pin, 0o644);
    const node = changed(() => ({}));
    expect(await node.end()).toBe(1);
    chmodSync(pin, 0o600);
    expect(node.output).toMatch(/token.pinFile: others may read/);
  });

  test('with a token that was reset and has new keys, which nobody attested', async () => {
    const [tokens, aside, pin] = ['tokens', 'tokens-before', 'pin'].map((name) =>
      join(first.folder, name),
    ) as [string, string, string];
    renameSync(tokens, aside);
    try {
      execFileSync(INIT_TOKEN, [first.folder, 'node-1', join(first.folder, 'so-pin'), pin], {
        stdio: 'pipe',
      });
      process.env['SOFTHSM2_CONF'] = join(first.folder, 'softhsm2.conf');
      const label = 'node-1';
      createNodeKeys({
        module: SOFTHSM_MODULE,
        label,
        pin: new Secret(readFileSync(pin, 'utf8').trim()),
        pages: 2,
      });
      const node = changed(() => ({}));
      expect(await node.end()).toBe(1);
      expect(node.output).toMatch(/error: configuration: .*token/);
    } finally {
      rmSync(tokens, { recursive: true, force: true });
      renameSync(aside, tokens);
    }
  });

  test('on an address that is in use', async () => {
    const node = changed(() => ({}));
    await until(async () => (await status('/health')) === 200, node);
    const { port } = new URL(first.url);
    const second = new Node(layout.nodes[1]!, writeTaken(Number(port)));
    expect(await second.end()).toBe(1);
    expect(second.output).toMatch(
      /cannot listen on 127.0.0.1:\d+: another process listens there .*EADDRINUSE/,
    );
    expect(await node.end('SIGTERM')).toBe(0);
  });
});

/** The second node, with the first one's public port. */
function writeTaken(port: number): string {
  const member = layout.nodes[1]!;
  const config = JSON.parse(readFileSync(member.config, 'utf8')) as ConfigFile;
  const file = join(member.folder, 'taken.json');
  writeFileSync(file, JSON.stringify({ ...config, public: { ...config.public, port } }));
  return file;
}

describe('a single node', () => {
  test('runs, is not ready, stops when asked, and comes back after being killed', async () => {
    const node = changed(() => ({}));
    await until(async () => (await status('/health')) === 200, node);
    expect(await status('/ready')).toBe(503);
    expect(await status('/v1/fleet')).toBe(200);
    expect(node.output).toMatch(
      /"msg":"DEVELOPMENT: started from source, no launcher has checked this code"/,
    );
    expect(await node.end('SIGKILL')).toBe('SIGKILL');
    const again = changed(() => ({}));
    await until(async () => (await status('/health')) === 200, again);
    expect(await again.end('SIGTERM')).toBe(0);
    expect(again.output).toMatch(/"stopped"/);
  });

  test('accepts new connections for drainMs after it is asked to stop', async () => {
    const node = changed((config) => ({ public: { ...config.public, drainMs: 600_000 } }));
    await until(async () => (await status('/health')) === 200, node);
    process.kill(node.pid, 'SIGTERM');
    await until(async () => node.output.includes('"stopping"'), node);
    for (let i = 0; i < 5; i += 1)
      expect([await status('/health'), await status('/ready')]).toEqual([200, 503]);
  });

  test('stops in time although a client holds a connection', async () => {
    const node = changed(() => ({ shutdownMs: 500 }));
    await until(async () => (await status('/health')) === 200, node);
    const url = new URL(first.url);
    const socket = connect({ host: url.hostname, port: Number(url.port), ca: layout.authority });
    socket.on('error', () => undefined);
    socket.write('POST /v1/status HTTP/1.1\r\nhost: x\r\ncontent-length: 10\r\n\r\n');
    await new Promise((resolve) => socket.once('secureConnect', resolve));
    const asked = Date.now();
    expect(await node.end('SIGTERM')).toBe(0);
    // Node waits ten seconds at least for such a client.
    expect(Date.now() - asked).toBeLessThan(9000);
  });

  test('answers, and stops in time, although nobody reads its log', async () => {
    const node = changed(() => ({ trace: { level: 'debug' } }));
    await until(async () => (await status('/health')) === 200, node);
    node.readTrace(false);
    const agent = new Agent({ keepAlive: true, maxSockets: 8 });
    // Each request is a line. The pipe takes fewer.
    for (let i = 0; i < 200; i += 1)
      await Promise.all(Array.from({ length: 8 }, () => status('/health', first, agent)));
    agent.destroy();
    const ended = node.end('SIGTERM');
    await vi.waitFor(() => expect(node.hasEnded).toBe(true), 10_000);
    node.readTrace(true);
    expect(await ended).toBe(0);
  });

  test('shows its peers a certificate signed by its identity key, and requires theirs', async () => {
    const node = changed(() => ({}));
    await until(async () => (await status('/health')) === 200, node);
    const { nodes } = parseEntry(readFileSync(join(folder, 'fleet-entry.json'), 'utf8')).fleets[0]!.fleet;
    const { peer } = JSON.parse(readFileSync(first.config, 'utf8')) as ConfigFile;
    const shake = async (ca: string) =>
      new Promise<{ error: string; leaf: PeerCertificate }>((resolve) => {
        const socket = connect({
          host: '127.0.0.1',
          port: peer.port,
          ca,
          checkServerIdentity: () => undefined,
        });
        let leaf = {} as PeerCertificate;
        socket.once('secureConnect', () => {
          leaf = socket.getPeerCertificate();
        });
        socket.on('error', (error) => resolve({ error: (error as NodeJS.ErrnoException).code ?? '', leaf }));
        socket.once('close', () => resolve({ error: 'closed', leaf }));
      });
    const own = await shake(await anchorOf(nodes[0]!));
    expect(own.leaf.issuer).toEqual({ CN: nodes[0]!.id });
    expect(own.error).toBe('ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED');
    expect((await shake(await anchorOf(nodes[1]!))).error).toMatch(/UNABLE_TO|SELF_SIGNED/);
    expect(await node.end('SIGTERM')).toBe(0);
  });
});

describe('the two processes of a node', () => {
  const serves = (node: Node) =>
    until(async () => (await status(`/v1/live?nonce=${'0'.repeat(64)}`)) === 200, node);
  const starts = (node: Node) => node.output.match(/"msg":"started"/g)?.length ?? 0;

  test('only the core loads the PKCS#11 module, and it restarts the server without asking for the PIN', async () => {
    const token = (config: ConfigFile) => ({ module: config.token.module, label: 'node-1', pin: { fd: 3 } });
    const node = changed((config) => ({ token: token(config) }), {
      three: openSync(join(first.folder, 'pin'), 'r'),
    });
    await until(async () => starts(node) === 1, node);
    expect(node.output).toMatch(/core and server run as the same user/);
    const server = () => node.serverPid ?? expect.fail('no server');
    const hasModule = (pid: number) => /softhsm|pkcs11\.node/.test(readFileSync(`/proc/${pid}/maps`, 'utf8'));
    expect([hasModule(modulePidOf(node.pid)!), hasModule(server())]).toEqual([true, false]);
    for (const [i, signal] of (['SIGKILL', 'SIGTERM'] as const).entries()) {
      await serves(node);
      process.kill(server(), signal);
      await until(async () => starts(node) === i + 2, node);
    }
    await serves(node);
    expect(node.output.match(/the token is open/g)).toHaveLength(1);
    // The output ends only when both have closed it.
    expect(await node.end('SIGKILL')).toBe('SIGKILL');
    await expect(status('/health')).rejects.toMatchObject({ code: 'ECONNREFUSED' });
  });

  test('can be started separately in any order, and the core keeps running if the server cannot start', async () => {
    const core = { socket: 'run/core.sock', dataDir: 'core' };
    const waiting = changed(() => ({ core }), { verb: 'server' });
    await until(async () => waiting.output.includes('waiting for the core'), waiting);
    const trusted = changed(() => ({ core }), { verb: 'core' });
    await until(async () => starts(waiting) === 1, waiting);
    expect(statSync(join(first.folder, core.socket)).mode & 0o777).toBe(0o660);
    expect(await waiting.end('SIGTERM')).toBe(0);
    const broken = changed(() => ({ core, peers: {} }), { verb: 'server' });
    expect(await broken.end()).toBe(1);
    const last = changed(() => ({ core }), { verb: 'server' });
    await until(async () => starts(last) === 1, last);
    await serves(last);
    expect([await trusted.end('SIGTERM'), await last.end()]).toEqual([0, 1]);
    expect(last.output).toMatch(/"stopped".*the core of this node has ended/s);
    expect(trusted.output).not.toMatch(/same user/);
    expect(existsSync(join(first.folder, core.socket))).toBe(false);
  });
});
