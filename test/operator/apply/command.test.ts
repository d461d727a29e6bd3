/** `holdfast deploy apply` ends in the planned state, also after a failure, or does not exit with 0. */
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, readlinkSync, rmSync, statfsSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { reportFaults } from '../../../src/operator/apply/faults.ts';
import { DAY_MS } from '../../../src/protocol/base/durations.ts';
import { LocalMachines, REVISION } from './local-machines.ts';
import { smallRelease } from './small-releases.ts';

vi.mock('node:timers/promises', async (original) => {
  const real = await original<typeof import('node:timers/promises')>();
  // Shorten only the pause between snapshots.
  const setTimeout = (ms: number, ...rest: []) => real.setTimeout(ms === 10_000 ? 0 : ms, ...rest);
  return { ...real, setTimeout };
});

const LARGE = { 'large.bin': randomBytes(1_500_000) };
const NODE = { kind: 'node', isCompose: true, releaseLink: undefined } as const;
const READY = { ready: true, membership: 'voting' };

/** Starts a node's public listener. @returns its pages by their paths, for the test to change */
async function serveNode(machines: LocalMachines, name: string): Promise<Record<string, () => object>> {
  const [key, certificate] = [machines.at('tls.key'), machines.at('tls.pem')];
  const options =
    '-x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=node -addext subjectAltName=IP:127.0.0.1';
  if (!existsSync(key))
    execFileSync('openssl', ['req', ...options.split(' '), '-keyout', key, '-out', certificate], {
      stdio: 'ignore',
    });
  const pages: Record<string, () => object> = { '/ready': () => READY, '/installation': () => ({}) };
  const server = createServer(
    { key: readFileSync(key), cert: readFileSync(certificate) },
    ({ url = '' }, response) =>
      response.writeHead(pages[url] ? 200 : 404).end(JSON.stringify(pages[url]?.())),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const nodes = [...machines.inventory.nodes, { name, url, isAbsent: false }];
  Object.assign(machines.inventory, { ca: readFileSync(certificate, 'utf8'), nodes });
  return pages;
}

function addDeadNode(machines: LocalMachines, name: string): void {
  machines.add(name, { ...NODE, ssh: 'dead' });
  const nodes = [...machines.inventory.nodes, { name, url: 'https://127.0.0.1:1', isAbsent: false }];
  Object.assign(machines.inventory, { nodes });
}

/** Lets every node under Compose answer that it is ready, and runs this release. */
function runRelease(machines: LocalMachines, measurement: string): void {
  const answer = JSON.stringify({ ...READY, measurement });
  machines.write('bin/docker', `#!/bin/sh\n[ "$2" != exec ] || { cat >/dev/null; echo '${answer}'; }`);
}

describe('a release', () => {
  test('is sent whole only the first time, and no archive stays on the machine', async () => {
    const machines = new LocalMachines();
    machines.add('one');
    machines.useRelease('one', await smallRelease(machines.root, LARGE));
    expect((await machines.apply()).screen).toMatch(/first installation\n +sends \d+ files \(2 MB\)/);
    const patched = await smallRelease(machines.root, { ...LARGE, LICENSE: 'other' });
    machines.useRelease('one', patched);
    expect((await machines.apply()).screen).toMatch(/sends 2 files \(\d kB\), with release-patch/);
    expect(readlinkSync(machines.at('one/opt/current'))).toBe(patched.name);
    expect(readdirSync(machines.at('one/folder')).join()).not.toMatch(/\.tar|incoming/);
    expect(await machines.apply()).toEqual({ code: 0, screen: 'one (one): up to date\nUp to date: one.\n' });

    machines.write('one/opt/current/LICENSE', 'damaged');
    expect((await machines.apply()).screen).toContain('sends 1 file (1 kB), with release-patch');
    expect(readFileSync(machines.at('one/opt/current/LICENSE'), 'utf8')).toBe('other');
  });

  test('that fills the disk leaves it as it was, and the next run works', async () => {
    const machines = new LocalMachines();
    machines.add('one');
    machines.write('one/own-file');
    machines.useRelease('one', await smallRelease(machines.root, LARGE));
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=1m', 'disk', machines.at('one')]);
    onTestFinished(() => void execFileSync('umount', ['--lazy', machines.at('one')]));
    const resize = (size: string) =>
      execFileSync('mount', ['-o', `remount,size=${size}`, machines.at('one')]);
    const usedBytes = ({ blocks, bfree, bsize } = statfsSync(machines.at('one'))) => (blocks - bfree) * bsize;

    await expect(machines.apply()).rejects.toMatchObject({
      code: 'path',
      message: expect.stringContaining('No space'),
    });
    expect(usedBytes()).toBe(0);
    resize('2m');
    expect(await machines.apply()).toEqual({
      code: 6,
      screen: expect.stringContaining('could not be assembled'),
    });
    expect(usedBytes()).toBeLessThan(100_000);
    resize('4m');
    expect((await machines.apply()).code).toBe(0);
  });

  test('that a power cut or release 0.9 has left is removed, but not in a dry run', async () => {
    const machines = new LocalMachines();
    machines.add('one');
    machines.useRelease('one', await smallRelease(machines.root));
    await machines.apply();
    const leftovers = ['folder/.incoming/a', 'folder/release.tar', 'opt/release.new/a'].map(
      (path) => `one/${path}`,
    );
    for (const path of leftovers) machines.write(path);
    const remaining = () => leftovers.filter((path) => existsSync(machines.at(path)));
    await machines.apply({ dryRun: true });
    expect(remaining()).toEqual(leftovers);
    expect((await machines.apply()).code).toBe(0);
    expect(remaining()).toEqual([]);
  });
});

test('a token that was sent outlasts a failed installer and the next run’s cleaning', async () => {
  const machines = new LocalMachines();
  machines.add('node-1', { ...NODE, token: { name: 'node-1', replaced: 0, isInFiles: true } });
  runRelease(machines, machines.inventory.measurement);
  machines.write('admin/node-1/softhsm/tokens/a', 'keys');
  machines.write('node-1/refuses');
  for (const _ of [1, 2])
    await expect(machines.apply()).rejects.toThrow('the installer of node-1 has failed');
  expect(existsSync(machines.at('admin/node-1/softhsm'))).toBe(false);
  expect(readFileSync(machines.at('node-1/folder/softhsm/tokens/a'), 'utf8')).toBe('keys');
});

test('a run waits for the lock of an earlier one, and removes nothing while another has it', async () => {
  const machines = new LocalMachines();
  const lock = machines.lockOf(machines.add('one'));
  const holder = spawn('flock', [lock, 'cat']);
  onTestFinished(() => void holder.stdin.end());
  await expect.poll(() => spawnSync('flock', ['-n', lock, 'true']).status).toBe(1);
  machines.write('one/folder/.incoming/a');
  await expect(machines.apply()).rejects.toThrow('is at work there');
  expect(existsSync(machines.at('one/folder/.incoming/a'))).toBe(true);
  setTimeout(() => holder.stdin.end(), 7000);
  expect((await machines.apply({ wait: 60 })).code).toBe(0);
}, 60_000);

describe('a machine that has all its files', () => {
  test.for([{}, NODE])(
    'is installed again if its installer finds a fault, which must then be gone (%#)',
    async (settings) => {
      const machines = new LocalMachines();
      machines.add('one', settings);
      runRelease(machines, machines.inventory.measurement);
      await machines.apply();
      machines.write('one/faults', 'the timer is not enabled');
      expect(await machines.apply()).toEqual({
        code: 0,
        screen: expect.stringContaining('  the timer is not enabled'),
      });
      expect(existsSync(machines.at('one/faults'))).toBe(false);
      machines.write('one/faults', 'the timer is not enabled');
      machines.write('one/stubborn');
      const { code, screen } = await machines.apply();
      expect([code, screen.includes('Up to date')]).toEqual([6, false]);
      expect(screen).toContain('one is installed, but the timer is not enabled');
    },
  );

  test('is not up to date while its node runs another release', async () => {
    const machines = new LocalMachines();
    machines.add('node-1', NODE);
    runRelease(machines, machines.inventory.measurement);
    expect((await machines.apply()).code).toBe(0);
    runRelease(machines, 'b'.repeat(64));
    expect(await machines.apply()).toEqual({
      code: 6,
      screen: expect.stringContaining('runs the release bbbbbbbbbbbb'),
    });
  });

  test('takes snapshots until the nodes have one for every spare', async () => {
    const machines = new LocalMachines();
    const pages = await serveNode(machines, 'node-1');
    machines.add('job', { kind: 'snapshot-job' });
    const urls = machines.inventory.nodes.map(({ url }) => url);
    const config = {
      to: 'a',
      keepDays: 1,
      entryFile: 'a',
      fleet: 'a',
      urls,
      secretFile: 'secret',
      caFile: machines.at('tls.pem'),
    };
    machines.write('admin/job/etc/config.json', JSON.stringify(config));
    machines.write('admin/job/etc/secret', 'a'.repeat(32));
    execFileSync('chmod', ['0600', machines.at('admin/job/etc/secret')]);
    let runsNeeded = 1;
    const snapshotMs = () => Date.now() - (machines.runs('job') >= runsNeeded ? 0 : 3 * DAY_MS);
    pages['/operator/snapshots'] = () => [{ name: 'node-1', snapshotMs: snapshotMs(), drilledMs: 0 }];
    pages['/installation'] = () => ({
      reports: { 'snapshot-job': { revision: REVISION, config: '', atMs: Date.now() } },
    });
    for (const _ of [1, 2]) expect((await machines.apply()).code).toBe(0);
    expect(machines.runs('job')).toBe(1);

    runsNeeded = 3;
    expect(await machines.apply()).toEqual({
      code: 0,
      screen: expect.stringContaining('  a spare has no recent snapshot'),
    });
    expect(machines.runs('job')).toBe(3);
    runsNeeded = 99;
    expect((await machines.apply()).code).toBe(6);
  });

  test('is installed again if the nodes lose its report, and is not finished until they have one', async () => {
    const machines = new LocalMachines();
    const pages = await serveNode(machines, 'node-1');
    machines.add('one');
    await machines.apply();
    const answers = [{ reports: { publisher: { revision: REVISION, config: '', atMs: Date.now() } } }];
    pages['/installation'] = () => answers.shift() ?? {};
    expect(await machines.apply()).toEqual({
      code: 6,
      screen: expect.stringMatching(/: up to date.*again, because no node has a report.*but no node has/s),
    });
    expect(machines.runs('one')).toBe(2);
  });

  test.for([
    ['2-b', 1, []],
    ['1-a', 1, ['it last reported the revision 1-a']],
    ['2-b', 3, [expect.stringContaining('it has not reported since')]],
  ] as const)(
    'with a report of revision %s that is %i days old has the faults %j',
    ([revision, days, faults]) => {
      const report = (daysAgo: number) => ({
        reports: { publisher: { revision, config: '', atMs: (9 - daysAgo) * DAY_MS } },
      });
      const target = { kind: 'publisher' as const, revisions: ['1-a', '2-b'] };
      expect(reportFaults(target, [report(days), report(8), {}], 9 * DAY_MS)).toEqual(faults);
    },
  );
});

describe('a machine that ssh does not reach', () => {
  test('is skipped and listed with the reason, and the run does not exit with 0', async () => {
    const machines = new LocalMachines();
    addDeadNode(machines, 'node-3');
    machines.add('job', { kind: 'snapshot-job' });
    expect((await machines.apply({ dryRun: true })).code).toBe(9);
    expect(await machines.apply()).toEqual({
      code: 9,
      screen: expect.stringMatching(
        /node-3 is skipped.*No route to host.*replace node-3 --dead.*Up to date: job.*Not finished: node-3/s,
      ),
    });
  });

  /** node-1 has a change to install, and needs one other node. */
  async function fleetWithChange(): Promise<LocalMachines> {
    const machines = new LocalMachines();
    machines.add('node-1', NODE);
    runRelease(machines, machines.inventory.measurement);
    await machines.apply();
    machines.write('admin/node-1/new-file');
    rmSync(machines.at('node-1/runs'));
    Object.assign(machines.inventory, { othersNeeded: 1 });
    return machines;
  }

  test('lets another node restart only if enough nodes are left', async () => {
    const machines = await fleetWithChange();
    addDeadNode(machines, 'node-3');
    await expect(machines.apply()).rejects.toThrow('only 0 would serve');
    expect(machines.runs('node-1')).toBe(0);
    await serveNode(machines, 'node-2');
    expect(await machines.apply()).toEqual({
      code: 9,
      screen: expect.stringContaining('Up to date: node-1.'),
    });
  });

  test('is still waited for if its node serves, because another admin may be installing it', async () => {
    const machines = await fleetWithChange();
    await serveNode(machines, 'node-2');
    const pages = await serveNode(machines, 'node-3');
    pages['/installation'] = () => ({ isInstalling: true });
    machines.add('node-3', { ...NODE, ssh: 'dead' });
    await expect(machines.apply()).rejects.toThrow('node-3 is being installed');
  });

  test('stops a run that is to publish, if it is the publisher', async () => {
    const machines = new LocalMachines();
    machines.add('publisher', { ssh: 'dead' });
    await expect(machines.apply({ publish: true, dryRun: true })).rejects.toThrow(
      '--publish needs the publisher',
    );
  });
});
