/**
 * Where a node gets its token's PIN, as a real process. The PIN is in no argument, environment variable,
 * configuration or trace, and the node tries a wrong PIN once.
 */

import { execFileSync, spawn } from 'node:child_process';
import {
  chmodSync,
  closeSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from 'vitest';
import type { ConfigFile } from '../../src/node/core/config/config.ts';
import { cardOf } from '../../src/operator/ceremony/cards/print.ts';
import { splitPin } from '../../src/operator/ceremony/cards/split.ts';
import { readUnlockState } from '../../src/operator/ceremony/cards/unlock-client.ts';
import { type FleetLayout, MAIN, type Member, requireLayout } from '../../src/operator/local/layout.ts';
import { systemRandom } from '../../src/protocol/base/ports.ts';
import { Secret } from '../../src/protocol/base/secret.ts';
import { newFleet } from '../ceremonies.ts';
import { makeSoftHsm, PIN, SOFTHSM } from '../hsm/pkcs11/softhsm.ts';
import { offline } from './offline.ts';
import { endAll, Node, until } from './process.ts';

/** A node takes seconds to start, and many on a busy machine. */
vi.setConfig({ testTimeout: 300_000, hookTimeout: 120_000 });

const folder = mkdtempSync(join(tmpdir(), 'holdfast-pin-'));
let layout: FleetLayout;
let member: Member;
let pin: string;

beforeAll(async () => {
  await newFleet(folder, 3);
  layout = requireLayout(folder);
  member = layout.nodes[0]!;
  pin = readFileSync(join(member.folder, 'pin'), 'utf8').trim();
  // Without the file, the node must get the PIN in another way.
  rmSync(join(member.folder, 'pin'));
  writeFileSync(join(folder, 'jwks.json'), '{"keys":[]}');
});
afterEach(endAll);
afterAll(() => rmSync(folder, { recursive: true }));

type Change = (config: ConfigFile) => Partial<ConfigFile>;

function config(source: ConfigFile['token']['pin'], change: Change = () => ({})): string {
  const original = offline(JSON.parse(readFileSync(member.config, 'utf8')) as ConfigFile);
  const { token, ...rest } = { ...original, ...change(original) };
  const { pinFile: _, ...withoutPin } = token;
  const file = join(member.folder, 'pin-source.json');
  writeFileSync(file, JSON.stringify({ ...rest, token: { ...withoutPin, pin: source } }));
  return file;
}

const healthy = () =>
  new Promise<boolean>((resolve, reject) => {
    const asked = request(`${member.url}/health`, { ca: layout.authority, agent: false }, (response) => {
      response.resume();
      resolve(response.statusCode === 200);
    });
    asked.on('error', reject).end();
  });

/** The PIN is nowhere where another user, or a later reader, could find it. */
function expectNoTrace(node: Node): void {
  for (const name of ['environ', 'cmdline'])
    expect(readFileSync(`/proc/${node.pid}/${name}`, 'latin1')).not.toContain(pin);
  expect(node.output).not.toContain(pin);
  expect(readFileSync(join(member.folder, 'pin-source.json'), 'utf8')).not.toContain(pin);
}

function withFile<T>(text: string, use: (fd: number) => T): T {
  const file = join(folder, 'three');
  writeFileSync(file, text, { mode: 0o600 });
  const fd = openSync(file, 'r');
  rmSync(file);
  try {
    return use(fd);
  } finally {
    closeSync(fd);
  }
}

test('a node takes its PIN from a file descriptor', async () => {
  const node = withFile(`${pin}\n`, (three) => new Node(member, config({ fd: 3 }), { three }));
  await until(healthy, node);
  expectNoTrace(node);
  // The node has read and closed the descriptor, so code that runs later does not find the PIN there.
  expect(
    existsSync(`/proc/${node.pid}/fd/3`) && statSync(`/proc/${node.pid}/fd/3`).size === pin.length + 1,
  ).toBe(false);
  expect(await node.end('SIGTERM')).toBe(0);
});

test('a node takes its PIN from a credential of systemd', async () => {
  const credentials = join(folder, 'credentials');
  mkdirSync(credentials, { mode: 0o700 });
  writeFileSync(join(credentials, 'holdfast-pin'), pin);
  // As systemd 254 and later leave it.
  chmodSync(join(credentials, 'holdfast-pin'), 0o440);
  const node = new Node(member, config({ credential: 'holdfast-pin' }), {
    environment: { CREDENTIALS_DIRECTORY: credentials },
  });
  await until(healthy, node);
  expectNoTrace(node);
  expect(await node.end('SIGTERM')).toBe(0);
});

describe('a node refuses to start, naming the configuration key, with', () => {
  test('a credential that systemd did not provide', async () => {
    const node = new Node(member, config({ credential: 'holdfast-pin' }));
    expect(await node.end()).toBe(1);
    expect(node.output).toMatch(/token.pin.credential: systemd gave no credentials/);
  });

  test('a file descriptor that is closed or empty', async () => {
    const closed = new Node(member, config({ fd: 42 }));
    expect(await closed.end()).toBe(1);
    expect(closed.output).toMatch(/token.pin.fd: file descriptor 42 cannot be read/);
    const empty = withFile('\n', (three) => new Node(member, config({ fd: 3 }), { three }));
    expect(await empty.end()).toBe(1);
    expect(empty.output).toMatch(/token.pin.fd: file descriptor 3 is empty/);
  });

  test('a wrong PIN, and its exit code tells the service manager not to try again', async () => {
    const node = withFile('000000wrong\n', (three) => new Node(member, config({ fd: 3 }), { three }));
    expect(await node.end()).toBe(7);
    expect(node.output).toMatch(/error: pin-refused: the token refused its PIN/);
    expect(node.output).not.toContain('000000wrong');
  });

  test('a PIN that was refused before, without trying it again, while the right one still works', async () => {
    const start = (text: string) =>
      withFile(`${text}\n`, (three) => new Node(member, config({ fd: 3 }), { three }));
    expect(await start('111111wrong').end()).toBe(7);
    const again = start('111111wrong');
    expect(await again.end()).toBe(7);
    const [, file = ''] =
      /refused this PIN before, and nothing was tried.* remove (\S+)/.exec(again.output) ?? [];
    expect(readFileSync(file, 'utf8')).toMatch(/^([0-9a-f]{32} [0-9a-f]{64}\n)+$/);
    const right = start(pin.trim());
    await until(healthy, right);
    expect(await right.end('SIGTERM')).toBe(0);
  });
});

describe('a node whose PIN custodians hold', () => {
  const ceremony = 'first-fleet-2026';
  const cards = async (token = 'node-1') =>
    (
      await splitPin(
        new Secret(pin),
        { ceremony, token, pin: 'user' },
        ['Ada', 'Grace', 'Hedy'],
        2,
        systemRandom,
      )
    ).map((share) => cardOf(share).reveal());
  const socket = () => join(member.folder, 'custodians');
  const source = { custodians: { socket: 'custodians', ceremony } };
  const waits = async () => (await readUnlockState(socket())).token === 'node-1';

  const custodian = (card: string, args: readonly string[], typed = '') =>
    withFile(card, (three) => {
      const child = spawn(process.execPath, [MAIN, 'custodian', ...args], {
        stdio: ['pipe', 'pipe', 'pipe', three],
      });
      child.stdin?.end(typed);
      let output = '';
      for (const stream of [child.stdout, child.stderr])
        stream?.on('data', (chunk) => {
          output += chunk;
        });
      return new Promise<{ status: number | null; output: string }>((resolve) =>
        child.once('close', (status) => resolve({ status, output })),
      );
    });
  const give = (card: string, typed?: string) =>
    custodian(card, ['give', '--card-fd', '3', '--socket', socket()], typed);

  test('waits, reports how many have given their cards, and starts with the second of three', async () => {
    const [ada, grace] = await cards();
    const node = new Node(member, config(source));
    await until(waits, node);
    expect(node.output).toMatch(/waiting for custodians: holdfast custodian give/);
    expect(await give(ada!)).toMatchObject({
      status: 0,
      output: expect.stringMatching(/node-1: 1 of 2 needed have come: Ada \(share 1\)/),
    });
    expect(await give(ada!)).toMatchObject({
      status: 1,
      output: expect.stringMatching(/share 1 of 3 was given already/),
    });
    const [foreign] = await cards('node-2');
    expect(await give(foreign!)).toMatchObject({
      status: 1,
      output: expect.stringMatching(/this card belongs to another token/),
    });
    expect(await custodian('', ['status', '--socket', socket()])).toMatchObject({
      status: 0,
      output: expect.stringMatching(/1 of 2 needed have come: Ada/),
    });
    expect(await give(grace!)).toMatchObject({ status: 0 });
    await until(healthy, node);
    expectNoTrace(node);
    expect(node.output).toMatch(/"given":1,"needed":2,"msg":"a custodian has come"/);
    expect(node.output).toMatch(/a share was refused/);
    expect(existsSync(socket())).toBe(false);
    expect(await node.end('SIGTERM')).toBe(0);
  });

  test("starts with cards from custodians' own smart cards, which open with their own PINs", async () => {
    const hsm = makeSoftHsm(['Ada', 'Grace']);
    try {
      const [ours, others] = [await cards(), await cards('node-2')];
      const node = new Node(member, config(source));
      await until(waits, node);
      for (const [i, name] of ['Ada', 'Grace'].entries()) {
        const smartCard = join(folder, `${name}.json`);
        const where = JSON.stringify({ module: SOFTHSM, label: name });
        writeFileSync(smartCard, where);
        const keep = () =>
          custodian(`${others[i]}\n${ours[i]}`, ['keep', smartCard, '--card-fd', '3'], `${PIN}\n`);
        // Twice, as after a mistake: the second takes the place of the first.
        await keep();
        expect(await keep()).toMatchObject({
          status: 0,
          output: expect.stringMatching(/legible there: 2$/m),
        });
        expect(await give(where, '000000\n')).toMatchObject({
          status: 7,
          output: expect.stringMatching(/pin-refused/),
        });
        expect(await give(where, `${PIN}\n`)).toMatchObject({ status: 0 });
      }
      await until(healthy, node);
      const listing = ['--module', SOFTHSM, '--token-label', 'Ada', '--list-objects'];
      const listed = (...login: string[]) =>
        execFileSync('pkcs11-tool', [...listing, ...login], { encoding: 'utf8', stdio: 'pipe' });
      expect(listed('--login', '--pin', PIN).match(/holdfast-kept/g)).toHaveLength(2);
      expect(listed()).not.toContain('holdfast-kept');
      expect(await node.end('SIGTERM')).toBe(0);
    } finally {
      hsm.remove();
    }
  });

  const withCertificate =
    (tlsCertificateFile: string): Change =>
    (before) => ({ public: { ...before.public, tlsCertificateFile } });

  test.each<[RegExp, Change]>([
    [/peers: the address of node-2 is missing/, () => ({ peers: { 'node-3': '127.0.0.1:1' } })],
    [/jwksFile: .*nowhere.json cannot be read/, (before) => offline(before, 'nowhere.json')],
    [/module does not load/, ({ token }) => ({ token: { ...token, module: '/nowhere.so' } })],
    [
      /this is the token of node-1, not of node-2/,
      ({ peers }) => ({ self: 'node-2', peers: { ...peers, 'node-1': 'a:1' } }),
    ],
    [/is not for the TLS key in this token/, withCertificate('../node-2/tls.pem')],
    [/nowhere.pem cannot be read/, withCertificate('nowhere.pem')],
    [
      /cannot listen on .* another process/,
      (before) => ({ peer: { ...before.peer, port: before.public.port } }),
    ],
  ])('does not ask the custodians for cards if %s', async (message, change) => {
    const node = new Node(member, config(source, change));
    expect(await node.end()).toBe(1);
    expect(node.output).toMatch(message);
    expect(node.output).not.toContain('waiting for custodians');
  });

  test('says at /ready what it waits for, and does not ask the custodians again after later configuration errors', async () => {
    const page = (path: string) => fetch(new URL(path, member.metrics));
    const says = (text: RegExp) => async () => text.test(await (await page('/ready')).text());
    const tokens = join(member.folder, 'tokens');
    renameSync(tokens, `${tokens}-away`);
    // Only the token can tell that it is not of this class.
    const entry = readFileSync(join(folder, 'fleet-entry.json'), 'utf8');
    writeFileSync(join(folder, 'wrong.json'), entry.replace('"class":"host"', '"class":"device"'));
    const node = new Node(
      member,
      config(source, () => ({ entryFile: '../wrong.json' })),
    );
    await until(says(/waits-for-token: the token's folder needs \S+tokens, which does not exist/), node);
    expect([(await page('/ready')).status, (await page('/health')).status]).toEqual([503, 200]);
    expect(existsSync(socket())).toBe(false);
    renameSync(`${tokens}-away`, tokens);
    await until(says(/waits-for-custodians: holdfast custodian give/), node);
    expect(await (await page('/metrics')).text()).toContain('holdfast_ready 0');
    await until(waits, node);
    for (const card of (await cards()).slice(1)) await give(card);
    await until(async () => /another class of token.*tries again/.test(node.output), node);
    config(source, withCertificate('nowhere.pem'));
    await until(async () => /nowhere.pem cannot be read.*starts a new one/s.test(node.output), node);
    config(source);
    await until(healthy, node);
    await until(async () => (await page('/health')).ok, node);
    expect(node.output.match(/waiting for custodians/g)).toHaveLength(1);
    expect(await node.end('SIGTERM')).toBe(0);
  });

  test('can be stopped while it waits, and leaves no socket', async () => {
    const node = new Node(member, config(source));
    await until(waits, node);
    expect(await node.end('SIGTERM')).toBe(0);
    expect(node.output).toMatch(/stopped before it had the PIN/);
    expect(existsSync(socket())).toBe(false);
  });
});
