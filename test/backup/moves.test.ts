/**
 * Tests that whatever another process does to a folder during its backup, each file is stored or reported as
 * missing.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { pack } from '../../src/backup/create/pack.ts';
import { backUpWithKey64, enterKey64 } from '../../src/backup/device/account/key64.ts';
import { DEFAULT_OPTIONS } from '../../src/backup/device/backups/preflight.ts';
import { DeviceHome } from '../../src/backup/device/home.ts';
import type { FileProblem } from '../../src/backup/files/walk.ts';

let root = '';
const path = (...names: string[]) => join(root, ...names);
const shell = (script: string) => execFileSync('sh', ['-ec', script], { cwd: path('src') });
const ignore = () => undefined;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'holdfast-moves-'));
  for (const folder of ['a', 'm', 'z/deep']) mkdirSync(path('src', folder), { recursive: true });
  for (const file of ['a/first', 'm/0', 'z/photo', 'z/deep/photo']) writeFileSync(path('src', file), file);
});
afterEach(() => {
  spawnSync('umount', [path('src', 'z')]);
  rmSync(root, { recursive: true });
});

/** Runs the script when the first file is stored. @param isListed whether the walk has listed `z` by then */
async function packDuring(script: string, isListed: boolean): Promise<FileProblem[]> {
  // The walk lists 2,000 entries ahead, so 2,000 more files keep it from reaching `z`.
  if (!isListed) shell('cd m; seq 2000 | xargs touch');
  const gaps: FileProblem[] = [];
  const file = (name: string) => void (name === 'a/first' && shell(script));
  const observer = { folder: ignore, notKept: ignore, changed: ignore, file };
  for await (const _ of pack(path('src'), undefined, { ...observer, leftOut: (one) => gaps.push(one) }));
  return gaps;
}

const MOVES = [
  ...['z', 'z/deep', 'z/photo'].flatMap((from) => [
    `mv ${from} renamed`,
    `mv ${from} a/moved`,
    `mkdir a/new; mv ${from} a/new`,
  ]),
  'mv z ../outside',
  'rm -r z',
  'mv a swap; mv z a; mv swap z',
  'mv ../src ../other',
];
const eachMoment = (scripts: string[]) =>
  scripts.flatMap((script) => [true, false].map((isListed) => ({ script, isListed })));

it.for(eachMoment(MOVES))(
  'a backup reports a gap after $script (folder already listed: $isListed)',
  async ({ script, isListed }) => {
    expect(await packDuring(script, isListed)).not.toEqual([]);
  },
);

it('a listed file that becomes a folder is reported', async () => {
  expect(await packDuring('mv z/photo x; mkdir z/photo; mv x z/photo', true)).toMatchObject([
    { path: 'z/photo' },
  ]);
});

it.for(eachMoment(['mount -t tmpfs none z', 'umount z']))(
  'a backup reports a gap after $script (folder already listed: $isListed)',
  async ({ script, isListed }, { skip }) => {
    skip(
      spawnSync('mount', ['-t', 'tmpfs', 'none', path('src', 'z')]).status !== 0,
      'this user may not mount',
    );
    shell(script === 'umount z' ? 'touch z/photo' : 'umount z');
    expect(await packDuring(script, isListed)).toContainEqual({
      path: 'z',
      why: expect.stringContaining('mounted there'),
    });
  },
);

it.for(eachMoment(['rm z/photo', 'sleep 0.1; mkdir a/new; touch a/new/file a/file']))(
  'a backup reports no gap after $script (folder already listed: $isListed)',
  async ({ script, isListed }) => {
    expect(await packDuring(script, isListed)).toEqual([]);
  },
);

it('after a backup that missed a renamed folder, --keep removes no complete version', async () => {
  const home = new DeviceHome(path('home'));
  await enterKey64(home, async () => 'a1'.repeat(32));
  writeFileSync(path('src', 'a', 'large'), Buffer.alloc(12 << 20, 1));
  const backUp = (bytes: (count: number) => void = ignore) =>
    backUpWithKey64(home, path('src'), path('usb'), { log: ignore, bytes }, { ...DEFAULT_OPTIONS, keep: 2 });
  const { version } = await backUp();
  await backUp();
  const done = await backUp(
    (count) => void (count > 1 << 20 && existsSync(path('src', 'z')) && shell('mv z renamed')),
  );
  expect(done).toMatchObject({ removed: [], spared: [{ version }] });
  expect(done.leftOut.map((gap) => gap.path)).toContain('renamed');
});
