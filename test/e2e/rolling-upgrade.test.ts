/**
 * An operator moves the nodes of a fleet to another release and back, one at a time, with the commands that
 * people type.
 */
import { execFile } from 'node:child_process';
import { cpSync, mkdtempSync, readdirSync, readFileSync, realpathSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Secret } from '#protocol/base';
import { PASSCODE } from '#protocol/registration';
import { normalisePasscode } from '../../src/client/vault/passcode/passcode.ts';
import { systemRandom } from '../../src/protocol/base/ports.ts';
import { holdfast, MAIN } from '../cli/holdfast.ts';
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
const roll = (...options: readonly string[]) => {
  const trusted = ['--entry', join(fleet.folder, 'fleet-entry.json'), '--authority', fleet.profile.caFile];
  return holdfast(
    'operator',
    'roll',
    ...trusted,
    ...options,
    '--',
    process.execPath,
    MAIN,
    'dev',
    'stop',
    '{}',
    '--dir',
    fleet.folder,
  );
};
const changeRelease = (...args: readonly string[]) =>
  promisify(execFile)(join(PROJECT, 'scripts/change-release'), [...args, '--dir', fleet.folder]);

test('no node is taken down while another one does not vote', async () => {
  const left = await roll('--wait', '20');
  expect(left).toMatchObject({ code: 1, err: expect.stringContaining('node-1 does not vote') });
  expect(NODES.map(runsFrom)).toEqual([undefined, PROJECT, PROJECT]);
  const refused = await roll('--only', 'node-2', '--wait', '1');
  expect(refused).toMatchObject({ code: 1, err: expect.stringContaining('node-2 is left alone until then') });
  expect(NODES.map(runsFrom)).toEqual([undefined, PROJECT, PROJECT]);
});

test('all nodes move to another release and back, starting with one that was skipped, even over empty stores, and nothing is lost', async () => {
  const { stdout, stderr } = await changeRelease(other);
  expect(stdout).toContain('all nodes vote');
  expect(stderr.match(/node-\d: all others vote/g)).toEqual(NODES.map((node) => `${node}: all others vote`));
  expect(NODES.map(runsFrom)).toEqual([other, other, other]);
  await changeRelease(PROJECT, '--heal');
  expect(NODES.map(runsFrom)).toEqual([PROJECT, PROJECT, PROJECT]);
  for (const node of NODES)
    expect(readdirSync(join(fleet.folder, node)).filter((name) => name.startsWith('data-'))).toHaveLength(1);
  const got = await (await fleet.device('ada')).recover(PASSCODE, RIGHT);
  expect(got.kind === 'opened' && got.opened.secret).toEqual(key);
}, 900_000);
