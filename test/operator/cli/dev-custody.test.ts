/**
 * `holdfast dev up --custody tpm`, from an empty folder to a restore.
 * @needs appliance
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { verifyTranscript } from '../../../src/operator/ceremony/transcript/verify.ts';
import type { FleetStatus } from '../../../src/operator/dev/fleet/status.ts';
import { parseRoot } from '../../../src/protocol/exports/trust.ts';
import { holdfast, MAIN, ran } from '../../cli/holdfast.ts';
import { Device } from '../../cli/person.ts';

const LONG = { timeout: 1_800_000 };
const folder = mkdtempSync(join(tmpdir(), 'holdfast-custody-'));
const at = (path: string): string => join(folder, path);
const read = (path: string): string => readFileSync(at(path), 'utf8');
const dev = (...args: string[]) => ran(process.execPath, [MAIN, 'dev', ...args, '--dir', at('fleet')]);
const TRANSCRIPT = 'fleet/ceremonies/1-deployment/transcript.jsonl';
const NODES = ['node-1', 'node-2', 'node-3'];
const passcode = { passcode: '271828' };

afterAll(async () => {
  await dev('down');
  rmSync(folder, { recursive: true, force: true });
}, LONG.timeout);

async function up(...flags: string[]): Promise<void> {
  const { code, out, err } = await dev('up', '--json', ...flags);
  expect(code, err.slice(-3000)).toBe(0);
  const { members } = JSON.parse(out) as FleetStatus;
  expect(members.filter(({ ready }) => ready).map(({ name }) => name)).toEqual([
    ...NODES,
    ...NODES.map((name) => `${name}-spare-1`),
    ...['accounts', 'witness', 'third-party'],
  ]);
}

async function deviceOf(name: string): Promise<Device> {
  const device = new Device(at(name));
  await device.json(['setup', '--profile', at('fleet/profile.json'), '--user', 'alice']);
  return device;
}

test('a development fleet with TPM custody refuses a folder that has other files, and leaves it unchanged', async () => {
  mkdirSync(at('taken'));
  writeFileSync(at('taken/ca-key.pem'), 'mine');
  const { err } = await holdfast('dev', 'up', '--custody', 'tpm', '--dir', at('taken'));
  expect(err).toContain('needs an empty folder');
  expect(readdirSync(at('taken'))).toEqual(['ca-key.pem']);
});

/** Sends `dev up` this signal when the file is there. A negative `sign` includes its children, as Ctrl-C does. */
async function interruptAt(file: string, signal: NodeJS.Signals, sign: 1 | -1): Promise<void> {
  const args = [MAIN, 'dev', 'up', '--custody', 'tpm', '--dir', at('fleet')];
  const child = spawn(process.execPath, args, { detached: true, stdio: 'ignore' });
  const ended = once(child, 'exit');
  await expect
    .poll(() => existsSync(at(file)) || child.exitCode !== null, { ...LONG, interval: 5 })
    .toBe(true);
  expect(child.exitCode).toBeNull();
  process.kill(sign * child.pid!, signal);
  await ended;
}

test('a run that is interrupted leaves nothing running after "dev down"', {
  ...LONG,
  tags: 'long',
}, async () => {
  mkdirSync(at('fleet'));
  writeFileSync(at('fleet/rehearsal.json.new'), '{');
  await interruptAt('fleet/cards/Dora', 'SIGKILL', -1);
  await interruptAt('fleet/node-3/settings/node.json', 'SIGTERM', 1);
  await dev('down');
  await expect.poll(async () => (await ran('pgrep', ['-af', at('fleet')])).out).toBe('');
  // The next test finds a bundle that no node has.
  await interruptAt('fleet/operator/state/bundle.json', 'SIGKILL', -1);
});

test(
  'one command starts a fleet whose root requires TPM custody, and a backup to it succeeds',
  LONG,
  async () => {
    await up('--custody', 'tpm');
    const { entry, custody = [] } = verifyTranscript(read(TRANSCRIPT));
    expect(custody).toHaveLength(6);
    expect(parseRoot(read('fleet/root.json')).custody).toEqual([entry?.fleets[0]?.fleet.id]);
    expect(JSON.parse(read('fleet/profile.json'))).toMatchObject({ custody: 'tpm' });

    mkdirSync(at('files'));
    writeFileSync(at('files/letter'), 'Dear Bob');
    const { code, err } = await (await deviceOf('laptop')).run(
      ['backup', at('files'), '--to', at('backups')],
      passcode,
    );
    expect(code, err).toBe(0);
  },
);

test('clients and auditors see that the fleet is for development', LONG, async () => {
  expect(verifyTranscript(read(TRANSCRIPT)).exceptions[0]?.text).toMatch(/^Nobody attended/);
  const [url] = JSON.parse(read('fleet/profile.json')).urls;
  const verify = (...flags: string[]) =>
    holdfast('verify', url, '--root', at('fleet/root.json'), '--ca', at('fleet/ca.pem'), ...flags);
  expect(await verify()).toMatchObject({ code: 1, out: expect.stringContaining('simulated') });
  expect(await verify('--allow-simulated')).toMatchObject({ code: 0 });
});

test("doctor finds no error in the development fleet's deployment file", LONG, async () => {
  const { code, out } = await holdfast('doctor', at('fleet/holdfast.yaml'));
  expect(code, out).toBe(0);
});

test.for([
  [['up', '--nodes', '5'], 'another size'],
  [['up', '--custody', 'tpm', '--pinned'], 'cannot be used with'],
  [['create'], 'a fleet in TPM custody'],
  [['spare', 'node-1'], 'use "holdfast deploy"'],
] as const)('dev %j is refused', LONG, async ([args, why]) => {
  expect((await dev(...args)).err).toContain(why);
});

test('the hosts start again without cards, and a new device restores the backup', LONG, async () => {
  const transcript = read(TRANSCRIPT);
  expect((await dev('down')).out).not.toContain('killed');
  rmSync(at('fleet/cards'), { recursive: true });
  await up();
  expect(read(TRANSCRIPT)).toBe(transcript);
  const { code, err } = await (await deviceOf('phone')).run(
    ['restore', at('backups'), '--to', at('back')],
    passcode,
  );
  expect(code, err).toBe(0);
  expect(read('back/letter')).toBe('Dear Bob');
});
