/** Tests `holdfast doctor` on the hosts of a fleet, and on the running fleet. */

import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import type { ConfigFile } from '../../../src/node/core/config/config.ts';
import { examine } from '../../../src/operator/doctor/doctor.ts';
import { checkFleet } from '../../../src/operator/doctor/fleet.ts';
import { type Member, requireLayout } from '../../../src/operator/local/layout.ts';
import { Report } from '../../../src/operator/report.ts';
import { readPublishedProfile } from '../../../src/platform/files/profile.ts';
import { REMEDIES } from '../../../src/protocol/base/remedies.ts';
import { holdfast } from '../../cli/holdfast.ts';
import { TestFleet } from '../../e2e/fleet.ts';
import { privateAuthority } from '../../private-authority.ts';

vi.setConfig({ testTimeout: 300_000, hookTimeout: 300_000 });

let fleet: TestFleet;
let nodes: readonly [Member, Member, Member];
beforeAll(async () => {
  fleet = await TestFleet.up(3);
  nodes = requireLayout(fleet.folder).nodes as typeof nodes;
});
afterAll(() => fleet?.down());

const options = { parts: ['server'], release: '/nowhere', metrics: new Map() } as const;
const errorsIn = ({ findings, duties }: Report): string[] => [
  ...findings.flatMap(({ level, subject, message }) => (level === 'error' ? `${subject}: ${message}` : [])),
  ...duties.flatMap(({ level, what }) => (level === 'error' ? `overdue: ${what}` : [])),
];

test('doctor finds no error in a healthy fleet, and lists its maintenance tasks with dates and commands', async () => {
  const profile = join(fleet.folder, 'profile.json');
  const { code, out } = await holdfast('doctor', profile, '--metrics', `node-1=${nodes[0].metrics}`);
  expect(code, out).toBe(0);
  const { validToDate } = new X509Certificate(readFileSync(join(nodes[1].folder, 'tls.pem')));
  expect(out).toMatch(
    new RegExp(`certificate of node-2 +${validToDate.toISOString().slice(0, 10)} .*tls.csr`),
  );
  expect(out).toMatch(/^ok +node-3 +ready$/m);
  expect(out).toMatch(/^warning +spare of .*none +now .*"holdfast deploy spare/m);
});

test('a maintenance task that doctor could not check is a warning, not "ok"', async () => {
  const { duties } = await examine(join(fleet.folder, 'profile.json'), options);
  expect(duties.find(({ what }) => what.includes('not asked'))).toMatchObject({ level: 'warning' });
});

test('doctor fails for a fleet that is three days old and has no snapshot', async () => {
  const sites = JSON.stringify([{ name: 'node-1', snapshotMs: 0, drilledMs: 0 }]);
  await using listener = createServer((_, response) => response.end(sites));
  await once(listener.listen(0, '127.0.0.1'), 'listening');
  const metrics = new Map([['node-1', `http://127.0.0.1:${(listener.address() as AddressInfo).port}`]]);
  using _clock = vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 3 * 86_400_000);
  const report = await examine(join(fleet.folder, 'profile.json'), { ...options, metrics });
  expect(errorsIn(report)).toContain('overdue: last snapshot for all spares: none');
});

test.each([
  ['00', []],
  ['ab', ['node-1', 'node-2', 'node-3']],
])(
  'with the release %s… in the deployment file, doctor reports the nodes that run another',
  async (byte, named) => {
    const report = new Report();
    const profile = await readPublishedProfile(join(fleet.folder, 'profile.json'));
    await checkFleet(report, profile, new Map(), byte.repeat(32));
    const found = report.findings.filter(({ message }) => message.includes('runs the release 000000000000'));
    expect(found.map(({ subject }) => subject).sort()).toEqual(named);
  },
);

test("doctor checks a running node's host without its PIN, and without disturbing the node", async () => {
  const { code, out } = await holdfast('doctor', nodes[0].config);
  expect(code, out).toBe(0);
  expect(out).toMatch(/^ok +token +node-1 is there$/m);
  expect(errorsIn(await examine(nodes[0].config, options))).toEqual([]);
});

test("doctor reports all mistakes in a host's configuration at once", async () => {
  await fleet.stop(3);
  const { config, folder } = nodes[2];
  const before = JSON.parse(readFileSync(config, 'utf8')) as ConfigFile;
  const { cert, key } = privateAuthority(folder).issue('127.0.0.9', -1);
  writeFileSync(join(folder, 'old.pem'), cert + key);
  const tls = { tlsCertificateFile: 'old.pem', tlsKeyFile: 'old.pem' };
  const wrong = {
    ...before,
    peers: { 'node-1': '127.0.0.1:1' },
    dataDir: 'tls.pem/store',
    token: { ...before.token, label: 'node-03' },
    public: { ...before.public, ...tls, port: Number(new URL(nodes[0].url).port) },
    database: { host: folder, name: 'node', user: 'holdfast' },
  };
  const file = join(folder, 'wrong.json');
  writeFileSync(file, JSON.stringify(wrong));
  const { code, out } = await holdfast('doctor', file, '--json');
  expect(code).toBe(1);
  expect(errorsIn(JSON.parse(out))).toEqual(
    [
      /peers: the address of node-2 is missing/,
      /^files of the core: dataDir: .*tls.pem is not a folder/,
      /^token: no token has this name .*"node-3"/,
      /^files of the server: dataDir: .*tls.pem is not a folder/,
      /it is for IP Address:127.0.0.9, but clients go to https:/,
      /^database: connect ENOENT/,
      /^addresses: cannot listen on .* another process listens there/,
      /^overdue: certificate of node-3/,
    ].map((pattern) => expect.stringMatching(pattern)),
  );
  const profile = await examine(join(fleet.folder, 'profile.json'), options);
  expect(errorsIn(profile)).toEqual([expect.stringMatching(/^node-3: not ready: .*ECONNREFUSED/)]);
  expect(profile.findings.find(({ subject }) => subject === 'node-3')?.next).toBe(
    REMEDIES['node-silent'].replace('NODE', 'node-3'),
  );
});

test('doctor accepts our Kubernetes probes, and reports a probe that depends on the HSM', async () => {
  const ours = join(import.meta.dirname, '../../../deploy/kubernetes/base/node.yaml');
  const { findings } = await examine(ours, options);
  expect(findings.map(({ level }) => level)).toEqual(['ok', 'ok']);
  const file = join(fleet.folder, 'node.yaml');
  writeFileSync(file, readFileSync(ours, 'utf8').replace('/health, port: metrics', '/health, scheme: HTTPS'));
  expect(errorsIn(await examine(file, options))).toEqual([expect.stringMatching(/HSM restarts node/)]);
});

test('while most nodes are down, doctor says that spares cannot be counted, and not that there are none', async () => {
  for (const node of [2, 3]) await fleet.stop(node);
  const profile = join(fleet.folder, 'profile.json');
  const { out } = await holdfast('doctor', profile, '--metrics', `node-1=${nodes[0].metrics}`);
  expect(out).toMatch(/^warning +spares +too few nodes answer/m);
  expect(out).not.toContain('spare of');
});

test("an error page at a stopped node's metrics address does not abort the other checks", async () => {
  await fleet.stop(1);
  await using listener = createServer((_, response) => response.writeHead(503).end('<!DOCTYPE html>'));
  await once(listener.listen(0, '127.0.0.1'), 'listening');
  const metrics = new Map([['node-1', `http://127.0.0.1:${(listener.address() as AddressInfo).port}`]]);
  const report = await examine(join(fleet.folder, 'profile.json'), { ...options, metrics });
  expect(errorsIn(report)).toContainEqual(expect.stringMatching(/^node-1: not ready/));
  expect(report.duties.map(({ what }) => what)).toContain('last snapshot: no node tells it');
});
