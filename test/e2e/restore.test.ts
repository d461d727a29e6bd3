/** docs/operate/restore.md through the commands: all tokens and disks of a fleet are lost, and one spare too. */
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { SOFTHSM_MODULE } from '../../src/hsm/provisioning/locations.ts';
import { requireLayout } from '../../src/operator/local/layout.ts';
import { utf8 } from '../../src/protocol/base/bytes.ts';
import { hash } from '../../src/protocol/statements/signed.ts';
import { holdfast } from '../cli/holdfast.ts';
import { Device, type Secrets } from '../cli/person.ts';
import { TestFleet } from './fleet.ts';

const SECRET = 'a'.repeat(64);
const WAIT_MS = 600_000;
const ROTATED = '830947';
const passcode = '271828';

async function type(...args: string[]): Promise<string> {
  const { code, out, err } = await holdfast(...args);
  expect(code, err).toBe(0);
  return out;
}

describe.each(['pinned', 'over-the-air'] as const)('a fleet that is %s', { timeout: WAIT_MS }, (mode) => {
  let fleet: TestFleet;
  const at = (...names: string[]): string => join(fleet.folder, ...names);
  const metrics = (): string[] => requireLayout(fleet.folder).nodes.map((node) => node.metrics!);
  const access = (nodes: number, secret = 'secret'): string[] => [
    '--secret-file',
    at(secret),
    '--metrics',
    ...metrics().slice(0, nodes),
  ];
  const take = (file: string): string[] => [
    'operator',
    'snapshot',
    at(file),
    '--entry',
    at('fleet-entry.json'),
  ];
  const drill = (label: string): string[] => [
    'token',
    'drill',
    at('snapshot'),
    '--module',
    SOFTHSM_MODULE,
    '--label',
    label,
    '--pin-file',
    at(label, 'pin'),
  ];

  async function onDevice(home: string, args: string[], secrets: Secrets = {}): Promise<void> {
    const { code, err } = await new Device(at(home)).run(args, secrets);
    expect(code, err).toBe(0);
  }
  const setUp = (home: string) => onDevice(home, ['setup', '--profile', at('profile.json'), '--user', 'ada']);

  async function approvePinned(propose: string[]): Promise<void> {
    await type(...propose, '--pinned', at('fleet-entry.json'));
    renameSync(at('proposal.json'), at('fleet-entry.json'));
    await fleet.stop(1, 2);
    await fleet.start(1, 2);
  }

  async function approveAtWitness(propose: string[]): Promise<void> {
    expect(await type(...propose)).toContain('--without node-3');
    await type('operator', 'refresh', '--config', at('operator/operator.json'));
    const publish = [
      'operator',
      'publish',
      '--restore',
      at('proposal.json'),
      '--without',
      'node-3',
      '--config',
      at('operator/operator.json'),
    ];
    expect((await holdfast(...publish)).err).toContain('has not approved');
    await type('witness', 'approve', at('proposal.json'), '--yes', '--config', at('witness/witness.json'));
    expect(await type(...publish)).toContain('Published');
    expect(await type(...publish)).toContain('Handed out again');
  }

  beforeAll(async () => {
    const snapshotSecretDigest = hash(utf8(SECRET));
    fleet = await TestFleet.up(
      3,
      (name, config) => (name === 'accounts' ? config : { ...config, snapshotSecretDigest }),
      mode,
    );
    writeFileSync(at('secret'), `${SECRET}\n`);
    mkdirSync(at('files'));
    writeFileSync(at('files/a'), 'hello');
    await setUp('laptop');
    await onDevice('laptop', ['backup', at('files'), '--to', at('backup')], { passcode });
    await type('dev', 'spare', 'node-1', 'node-2', 'node-3', '--dir', fleet.folder);
  }, WAIT_MS);
  afterAll(() => fleet?.down());

  test('serves a snapshot only with the secret, and a spare opens it', async () => {
    writeFileSync(at('other'), 'b'.repeat(64));
    expect((await holdfast(...take('snapshot'), ...access(3, 'other'))).err).toContain(
      'snapshotSecretDigest',
    );
    expect(await type(...take('snapshot'), ...access(3))).toContain('from 3 nodes');
    expect(await type(...drill('node-1-spare-1'))).toMatch(/opens (\d) of \1 shares of node-1/);
  });

  test('reports the ages of the snapshot and of each drill', async () => {
    await type(...drill('node-2-spare-1'), '--receipt', at('receipt.json'));
    await type('operator', 'report-drill', at('receipt.json'), ...access(3));
    const { out } = await holdfast('doctor', at('profile.json'), '--metrics', `node-1=${metrics()[0]}`);
    for (const line of [
      /^ok +last snapshot/m,
      /^warning +last drill of node-1: none/m,
      /^ok +last drill of node-2/m,
    ])
      expect(out).toMatch(line);
    expect(await (await fetch(metrics()[0]!)).text()).toMatch(
      /drill_timestamp_seconds\{node="node-2"\} [1-9]/,
    );
  });

  test('is restored from two spares, once the restore is approved', async () => {
    await onDevice('laptop', ['rotate', '--yes'], { passcode, 'new-passcode': ROTATED });
    await fleet.kill(1, 2, 3);
    const mistyped = await holdfast('dev', 'start-spare', 'node-1', 'node-9', '--dir', fleet.folder);
    expect(mistyped.err).toContain('node-9 is no node');
    await type('dev', 'start-spare', 'node-1', 'node-2', '--dir', fleet.folder);
    const restore = ['operator', 'restore', at('snapshot'), ...access(2)];
    expect((await holdfast(...restore)).err).toContain('approves no restore');
    const propose = [
      'operator',
      'propose-restore',
      at('snapshot'),
      ...access(2),
      '--out',
      at('proposal.json'),
    ];
    await (mode === 'pinned' ? approvePinned : approveAtWitness)(propose);
    await type(...restore);
    await setUp('phone');
    await onDevice('phone', ['restore', at('backup'), '--to', at('restored')], { passcode });
    expect(readFileSync(at('restored/a'), 'utf8')).toBe('hello');
  });

  test('gets back a key rotation made after the snapshot, from the device that made it', async () => {
    await new Device(at('laptop')).json(['status']);
    await setUp('tablet');
    const restore = ['restore', at('backup'), '--to', at('again')];
    expect(await new Device(at('tablet')).run(restore, { passcode })).toMatchObject({ code: 3 });
    await onDevice('tablet', restore, { passcode: ROTATED });
    expect(readFileSync(at('again/a'), 'utf8')).toBe('hello');
  });
});
