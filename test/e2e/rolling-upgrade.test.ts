/**
 * The nodes of a fleet move to another release and back, one at a time, as in the rollout of appliances.
 */
import { execFile } from 'node:child_process';
import {
  cpSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  symlinkSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Secret } from '#protocol/base';
import { PASSCODE } from '#protocol/registration';
import { normalisePasscode } from '../../src/client/vault/passcode/passcode.ts';
import { probeClient } from '../../src/operator/clients/readiness.ts';
import { type RollingRestartOptions, rollingRestart } from '../../src/operator/rolling-restart.ts';
import { systemRandom } from '../../src/protocol/base/ports.ts';
import { parseEntry } from '../../src/protocol/fleet/entry.ts';
import { MAIN } from '../cli/holdfast.ts';
import { QUICK, TestFleet } from './fleet.ts';

const PROJECT = join(import.meta.dirname, '../..');
const NODES = ['node-1', 'node-2', 'node-3'];
const RIGHT = normalisePasscode('271828');
const key = systemRandom(32);

let other = '';
let fleet: TestFleet;
beforeAll(async () => {
  other = realpathSync(mkdtempSync(join(tmpdir(), 'holdfast-other-')));
  for (const name of ['src', 'package.json'])
    cpSync(join(PROJECT, name), join(other, name), { recursive: true });
  symlinkSync(join(PROJECT, 'node_modules'), join(other, 'node_modules'));
  fleet = await TestFleet.up(3);
  await (await fleet.device('ada')).deposit(PASSCODE, new Secret(key), RIGHT, QUICK);
}, 600_000);
afterAll(async () => {
  await fleet?.down();
  rmSync(other, { recursive: true, force: true });
});

/** The sources from which a node runs, or undefined if it is down. */
const runsFrom = (node: string): string | undefined => {
  try {
    const pid = readFileSync(join(fleet.folder, node, 'pid'), 'utf8').trim();
    const words = readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0');
    return words.includes(MAIN)
      ? PROJECT
      : words.find((word) => word.endsWith('/src/cli/main.ts'))?.slice(0, -'/src/cli/main.ts'.length);
  } catch {
    return undefined;
  }
};

async function roll(
  change: (node: string) => Promise<unknown>,
  options: Partial<RollingRestartOptions> = {},
): Promise<string[]> {
  const said: string[] = [];
  const [listed] = parseEntry(readFileSync(join(fleet.folder, 'fleet-entry.json'), 'utf8').trim()).fleets;
  await using client = probeClient(readFileSync(fleet.profile.caFile, 'utf8'));
  await rollingRestart(listed!, {
    only: undefined,
    waitMs: 300_000,
    client,
    change: async (node) => void (await change(node)),
    say: (line) => said.push(line),
    ...options,
  });
  return said;
}

const dev = (main: string, ...args: readonly string[]) =>
  promisify(execFile)(process.execPath, [main, 'dev', ...args, '--dir', fleet.folder]);
const stop = (node: string) => dev(MAIN, 'stop', node);

const changeRelease = (release: string, ...flags: readonly string[]) =>
  roll(async (node) => {
    await stop(node);
    if (flags.includes('--heal'))
      renameSync(join(fleet.folder, node, 'data'), join(fleet.folder, node, 'data-old'));
    await dev(join(release, 'src/cli/main.ts'), 'start', node, ...flags);
  });

test('no node is taken down while another one does not vote', async () => {
  await expect(roll(stop, { waitMs: 20_000 })).rejects.toThrow('node-1 does not vote');
  expect(NODES.map(runsFrom)).toEqual([undefined, PROJECT, PROJECT]);
  await expect(roll(stop, { only: ['node-2'], waitMs: 1000 })).rejects.toThrow(
    'node-2 is left alone until then',
  );
  expect(NODES.map(runsFrom)).toEqual([undefined, PROJECT, PROJECT]);
});

test('all nodes move to another release and back, starting with one that was skipped, even over empty stores, and nothing is lost', async () => {
  const said = await changeRelease(other);
  expect(said.join().match(/node-\d: all others vote/g)).toEqual(
    NODES.map((node) => `${node}: all others vote`),
  );
  expect(NODES.map(runsFrom)).toEqual([other, other, other]);
  await changeRelease(PROJECT, '--heal');
  expect(NODES.map(runsFrom)).toEqual([PROJECT, PROJECT, PROJECT]);
  for (const node of NODES)
    expect(readdirSync(join(fleet.folder, node)).filter((name) => name.startsWith('data-'))).toHaveLength(1);
  const got = await (await fleet.device('ada')).recover(PASSCODE, RIGHT);
  expect(got.kind === 'opened' && got.opened.secret).toEqual(key);
}, 900_000);
