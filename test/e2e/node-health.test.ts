/**
 * A node from which things are taken away, one after another. `/ready`, the metrics and the trace say what is
 * missing, in the words of docs/troubleshooting.md, and people get their keys meanwhile.
 */

import { execFile, execFileSync } from 'node:child_process';
import { ECDH, X509Certificate } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, onTestFailed, test, vi } from 'vitest';
import { Secret } from '#protocol/base';
import { PASSCODE } from '#protocol/registration';
import type { VaultClient } from '../../src/client/vault/low-level/vault-client.ts';
import { normalisePasscode } from '../../src/client/vault/passcode/passcode.ts';
import { stop } from '../../src/operator/dev/fleet/processes.ts';
import { makeTlsCertificates } from '../../src/operator/local/certificates.ts';
import { memberOf, requireLayout } from '../../src/operator/local/layout.ts';
import { systemRandom } from '../../src/protocol/base/ports.ts';
import { serverPidOf } from '../children.ts';
import { MAIN } from '../cli/holdfast.ts';
import { Device } from '../cli/person.ts';
import { ownClock } from './clock.ts';
import { QUICK, TestFleet, withTenant } from './fleet.ts';
import { Prometheus } from './prometheus.ts';

vi.setConfig({ testTimeout: 180_000 });

const RIGHT = normalisePasscode('271828');
const key = systemRandom(32);
/** A file system of 2 MiB for the store of the first node, if this user may mount one. */
const disk = mkdtempSync(join(tmpdir(), 'holdfast-disk-'));
let mounted = true;
let fleet: TestFleet;
let prometheus: Prometheus;
/** Logged in before things go wrong. */
let ada: VaultClient;

beforeAll(async () => {
  try {
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=2m,mode=0700', 'tmpfs', disk], { stdio: 'ignore' });
  } catch {
    mounted = false;
  }
  fleet = await TestFleet.up(3, (name, config) => {
    if (name === 'accounts') return config;
    return {
      ...withTenant(config, { accountsMax: 1 }),
      trace: { level: 'debug' },
      ...(name === 'node-1' && { dataDir: disk }),
    };
  });
  const targets = requireLayout(fleet.folder).nodes.map(({ metrics = '' }) => new URL(metrics).host);
  prometheus = await Prometheus.over(join(fleet.folder, 'prometheus'), targets);
  ada = await fleet.device('ada');
  await ada.deposit(PASSCODE, new Secret(key), RIGHT, QUICK);
});
afterAll(async () => {
  await prometheus?.end();
  await fleet?.down();
  if (mounted) execFileSync('umount', [disk]);
  rmSync(disk, { recursive: true });
});

interface Dashboard {
  readonly panels: readonly {
    readonly title: string;
    readonly targets: readonly { readonly expr: string }[];
  }[];
}

/** What a node says of itself in the three places where people look. */
async function said(node = 1) {
  const { metrics = '' } = requireLayout(fleet.folder).nodes[node - 1] ?? {};
  const ready = await fetch(new URL('/ready', metrics));
  const { troubles = [] } = (await ready.json()) as { troubles?: readonly string[] };
  return {
    status: ready.status,
    troubles: troubles.join('\n'),
    metrics: await (await fetch(metrics)).text(),
    trace: readFileSync(join(fleet.folder, `node-${node}`, 'trace.log'), 'utf8')
      .split('\n')
      // Other warnings may follow the one about readiness.
      .findLast((line) => /"level":40.*"msg":"(not )?ready/.test(line)),
  };
}

async function mustOpen(): Promise<void> {
  expect(await ada.recover(PASSCODE, RIGHT)).toMatchObject({ kind: 'opened', opened: { secret: key } });
}

const soon = { timeout: 60_000, interval: 250 };
const isWell = (node = 1) =>
  vi.waitFor(async () => expect(await said(node)).toMatchObject({ status: 200, troubles: '' }), soon);

test('the request id that the client chose appears in the logs of all nodes', async () => {
  const headers: string[] = [];
  const heard: typeof fleet.fetch = (url, init) => {
    headers.push(new Headers(init.headers).get('traceparent') ?? '');
    return fleet.fetch(url, init);
  };
  await (await fleet.device('ada', 0, { fetch: heard })).status(PASSCODE);
  const [, id] = headers[0]?.split('-') ?? [];
  expect(id).toMatch(/^[\da-f]{32}$/);
  const lines = (node: number) => readFileSync(join(fleet.folder, `node-${node}`, 'trace.log'), 'utf8');
  await vi.waitFor(() => [1, 2, 3].map((node) => expect(lines(node)).toContain(`"request":"${id}"`)), soon);
});

test('the CLI names the cause when the nodes refuse in the middle of a deposit', async () => {
  const bob = new Device(join(fleet.folder, 'bob'));
  await bob.json(['setup', '--profile', join(fleet.folder, 'profile.json'), '--user', 'bob']);
  const { code, err } = await bob.run(['passcode', 'set'], { passcode: '759384' });
  expect(err).toMatch(
    /^error: tenant-full: [23] of 3 nodes refuse; .*account limit: 1.*\n {2}next: Your org/m,
  );
  expect(code).toBe(1);
});

test('the CLI works with a clock that is minutes off, and says by how much if it is days', async () => {
  const home = join(fleet.folder, 'hasty');
  await new Device(home).json(['setup', '--profile', join(fleet.folder, 'profile.json'), '--user', 'ada']);
  const status = (aheadSeconds: number) => {
    const env = {
      ...process.env,
      ...ownClock(join(fleet.folder, `clock-${aheadSeconds}`), aheadSeconds).environment,
    };
    return promisify(execFile)(process.execPath, [MAIN, 'status', '--home', home], { env });
  };
  expect((await status(600)).stdout).toContain('guesses used');
  await expect(status(200_500)).rejects.toThrow(
    /^error: request-expired: the clock of this device is 200\d{3} s fast.*\n {2}next: Check the clock/m,
  );
});

test('a node whose disk is full reports it, and stops voting until there is space again', async ({
  skip,
}) => {
  skip(!mounted, 'this user may not mount');
  const fill = join(disk, 'fill');
  expect(() => writeFileSync(fill, new Uint8Array(4 * 1024 * 1024))).toThrow(/ENOSPC/);
  await mustOpen();
  await vi.waitFor(async () => {
    expect(await said()).toEqual({
      status: 503,
      troubles: expect.stringContaining('disk-full: '),
      metrics: expect.stringMatching(
        /^holdfast_ready 0\n.*^holdfast_trouble\{what="disk-full"\} 1\n.*^holdfast_store_answers 0$/ms,
      ),
      trace: expect.stringMatching(/"level":40.*"disk-full: .*"not ready"/),
    });
  }, soon);
  rmSync(fill);
  await isWell();
});

test('a node that runs out of file descriptors says so', async () => {
  // The server has the connections.
  const pid = `${serverPidOf(Number(readFileSync(join(fleet.folder, 'node-1', 'pid'), 'utf8')))}`;
  const limit = (soft: number) => execFileSync('prlimit', ['--pid', pid, `--nofile=${soft}:`]);
  const before = Number(/^Max open files +(\d+)/m.exec(readFileSync(`/proc/${pid}/limits`, 'utf8'))?.[1]);
  const few = {
    troubles: expect.stringContaining('few-descriptors: '),
    trace: expect.stringContaining('few-descriptors: '),
  };
  const look = async () => {
    // Idle connections close meanwhile.
    limit(readdirSync(`/proc/${pid}/fd`).length + 2);
    expect(await said()).toMatchObject(few);
  };
  await vi.waitFor(look, soon).finally(() => limit(before));
  await isWell();
});

test('a node names another one that is down, and why it cannot reach it, and Prometheus raises the alarm', async () => {
  onTestFailed(() => fleet.start(2).then(() => undefined));
  await fleet.kill(2);
  const down = 'peer-unreachable: node-2: nothing listens at its address (ECONNREFUSED)';
  await vi.waitFor(
    async () =>
      expect(await said()).toMatchObject({
        status: 200,
        troubles: down,
        trace: expect.stringContaining('peer-unreachable: node-2: '),
      }),
    soon,
  );
  await mustOpen();
  const alarms = async () =>
    (await prometheus.raised()).map(
      ({ labels, annotations }) => `${labels['alertname']}: ${annotations.summary}`,
    );
  await vi.waitFor(async () => {
    expect(await alarms()).toEqual(
      expect.arrayContaining([
        expect.stringMatching(/^HoldfastNodeGone: .* does not answer/),
        expect.stringMatching(/^HoldfastTrouble: .* needs you: peer-unreachable/),
      ]),
    );
  }, soon);
  // Something is wrong now, so no panel may be empty.
  const { panels } = JSON.parse(
    readFileSync(join(import.meta.dirname, '../../deploy/grafana.json'), 'utf8'),
  ) as Dashboard;
  for (const { title, targets } of panels)
    for (const { expr } of targets)
      await vi.waitFor(async () => expect(await prometheus.count(expr), title).toBeGreaterThan(0), soon);
  await fleet.start(2);
  await isWell();
});

test('a node whose clock is wrong says by how much', async () => {
  await fleet.stop(3);
  await fleet.startAs('node-3', ownClock(join(fleet.folder, 'clock'), 190));
  // A service that checks the time of notices may refuse its notices, too.
  const troubles = expect.stringMatching(/^clock-differs: this node is 1\d\d s ahead of most others$/m);
  await vi.waitFor(async () => expect(await said(3)).toMatchObject({ status: 200, troubles }), soon);
  await mustOpen();
  await fleet.stop(3);
  await fleet.start(3);
  await isWell(3);
});

test('a node with a damaged store says so, and heals from the others', async () => {
  await fleet.stop(3);
  truncateSync(join(fleet.folder, 'node-3', 'data', 'holdfast.db'), 5000);
  await expect(fleet.start(3)).rejects.toThrow(/store-damaged: .*--heal/s);
  await fleet.startAs('node-3', { more: ['--heal'] });
  await isWell(3);
});

test('a node whose write-ahead log is damaged starts without help, and catches up', async () => {
  await mustOpen();
  await fleet.kill(3);
  const file = join(fleet.folder, 'node-3', 'data', 'holdfast.db-wal');
  const whole = readFileSync(file);
  // The last frames hold the guess that was just made.
  writeFileSync(file, whole.fill(0x5a, whole.length - 6000, whole.length - 5000));
  await fleet.start(3);
  await isWell(3);
  await fleet.stop(2);
  await mustOpen().finally(() => fleet.start(2));
  await isWell(2);
});

test('a node with a damaged object in its token says so, and the others continue', async () => {
  await fleet.stop(3);
  const putBack = fleet.damageToken(3);
  await expect(fleet.start(3)).rejects.toThrow(/token-unsuitable/);
  await mustOpen();
  putBack();
  await fleet.start(3);
  await isWell(3);
});

describe.concurrent('when an outside dependency fails,', () => {
  test('a node without its account service says so, and people who are logged in are served', async () => {
    const accounts = memberOf(requireLayout(fleet.folder), 'accounts');
    await stop(accounts);
    await vi.waitFor(
      async () =>
        expect(await said()).toMatchObject({
          status: 200,
          troubles: expect.stringContaining(`account-service-away: ${accounts.url}: fetch failed: `),
        }),
      soon,
    );
    await mustOpen();
    await fleet.startAs('accounts');
    await isWell();
  });

  test('a node whose TLS certificate has expired says so, and takes the renewed one without a restart', async () => {
    const file = join(fleet.folder, 'node-3', 'tls.pem');
    const good = readFileSync(file, 'utf8');
    const point = new X509Certificate(good).publicKey.export({ format: 'der', type: 'spki' }).subarray(-65);
    const tlsKey = ECDH.convertKey(point, 'prime256v1', undefined, undefined, 'compressed') as Buffer;
    const { servers } = await makeTlsCertificates(
      [{ name: 'node-3', tlsKey }],
      Date.now() - 90_000,
      Date.now() - 1_000,
    );
    writeFileSync(file, servers.get('node-3') ?? '');
    const ended = { status: 503, troubles: expect.stringMatching(/^certificate-expired: at 20/m) };
    await vi.waitFor(async () => expect(await said(3)).toMatchObject(ended), soon);
    writeFileSync(file, good);
    await isWell(3);
  });
});
