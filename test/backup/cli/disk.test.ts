/**
 * Tests the errors for a full disk or a wrong path: they give the reason and the next step, and nothing is
 * lost or half done.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { systemRandom } from '../../../src/protocol/base/ports.ts';
import { Device } from '../../cli/person.ts';
import { newestIn } from '../newest.ts';

const KEY = 'a1'.repeat(32);
let root = '';
let device: Device;
const path = (...parts: string[]) => join(root, ...parts);

/** Mounts a file system of 8 MiB, if this user may. */
function mountSmall(): boolean {
  try {
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=8m', 'tmpfs', path('small')], { stdio: 'ignore' });
    return true;
  } catch {
    return false;
  }
}

beforeAll(async () => {
  root = mkdtempSync(join(tmpdir(), 'holdfast-disk-'));
  for (const name of ['small', 'little', 'large']) mkdirSync(path(name));
  writeFileSync(path('little', 'letter.txt'), 'Dear Bob,');
  writeFileSync(
    path('large', 'film'),
    Buffer.concat(Array.from({ length: 160 }, () => systemRandom(65_536))),
  );
  device = new Device(path('home'));
  await device.json(['key64', 'enter'], { key64: KEY });
});
afterAll(() => rmSync(root, { recursive: true, force: true }));

const restoreTo = (to: string, from: string) => device.run(['restore', from, '--to', to], { key64: KEY });

describe('on a full disk', () => {
  let mounted = false;
  beforeAll(() => {
    mounted = mountSmall();
  });
  afterAll(() => {
    if (mounted) execFileSync('umount', [path('small')]);
  });

  it('a backup leaves the previous one as it was, and says what to do', async ({ skip }) => {
    skip(!mounted, 'this user may not mount');
    await device.json(['backup', path('little'), '--key64', '--to', path('small', 'store')]);
    const { code, err } = await device.run([
      'backup',
      path('large'),
      '--other-folder',
      '--key64',
      '--to',
      path('small', 'store'),
    ]);
    expect({ code, err }).toEqual({
      code: 1,
      err: expect.stringMatching(
        /^error: disk-full: \S+small\/store: no space left.*delete the folders of old ones.*\n {2}next: Free disk space/m,
      ),
    });
    expect(readdirSync(path('small', 'store'))).toEqual([basename(newestIn(path('small', 'store')))]);
    expect((await restoreTo(path('back'), path('small', 'store'))).code).toBe(0);
    expect(readFileSync(path('back', 'letter.txt'), 'utf8')).toBe('Dear Bob,');
  });

  it('a backup to another disk is made, although this device cannot record it', async ({ skip }) => {
    skip(!mounted, 'this user may not mount');
    const full = new Device(path('small', 'home'));
    await full.json(['key64', 'enter'], { key64: KEY });
    expect(spawnSync('dd', ['if=/dev/zero', `of=${path('small', 'fill')}`, 'bs=4k']).status).toBe(1);
    const { code, err } = await full.run(['backup', path('little'), '--key64', '--to', path('rescue')]);
    rmSync(path('small', 'fill'));
    expect({ code, err }).toEqual({
      code: 0,
      err: expect.stringMatching(/^warning: the backup is made, but .*no space/m),
    });
    expect((await restoreTo(path('rescued'), path('rescue'))).code).toBe(0);
    rmSync(path('small', 'home'), { recursive: true });
  });

  it('a restore leaves nothing of a folder that does not fit', async ({ skip }) => {
    skip(!mounted, 'this user may not mount');
    await device.json(['backup', path('large'), '--key64', '--to', path('store')]);
    const { code, err } = await device.run(
      ['restore', path('store'), '--to', path('small', 'back'), '--json'],
      { key64: KEY },
    );
    expect({ code, error: JSON.parse(err.split('\n').at(-2) ?? '') }).toMatchObject({
      code: 1,
      error: {
        error: {
          code: 'disk-full',
          message: expect.stringMatching(/small\/back: no space left for files of \d{8} bytes/),
        },
      },
    });
    expect(readdirSync(path('small'))).toEqual(['store']);
  });
});

describe('a wrong path', () => {
  it.each([
    [
      'a folder that is not there',
      () => device.run(['backup', path('nowhere'), '--key64', '--to', path('store')]),
      'nowhere does not exist',
    ],
    [
      'a file for a folder',
      () => device.run(['backup', path('large', 'film'), '--key64', '--to', path('store')]),
      'film is not a folder',
    ],
    [
      'the folder into itself',
      () => device.run(['backup', path('little'), '--key64', '--to', path('little')]),
      'into the folder itself',
    ],
    [
      'a backup that is not there',
      () => restoreTo(path('back-2'), path('nowhere')),
      'Perhaps its disk is not connected',
    ],
    [
      'a target that exists',
      () => restoreTo(path('little'), path('here')),
      'exists: choose a folder that does not',
    ],
    [
      'a target in no folder',
      () => restoreTo(path('no', 'such', 'back'), path('here')),
      'is not a folder in which',
    ],
  ])('%s is reported before anybody is asked for a key', async (_, run, told) => {
    await device.json(['backup', path('little'), '--key64', '--to', path('here')]);
    const { code, err } = await run();
    expect({ code, err }).toEqual({
      code: 1,
      err: expect.stringMatching(new RegExp(`^error: path: .*${told}`, 'm')),
    });
  });

  it('cannot send control characters to the terminal', async () => {
    const { err } = await device.run([
      'backup',
      path('\x1b[2Jnowhere\u202e'),
      '--key64',
      '--to',
      path('store'),
    ]);
    expect(err).toContain('\\x1b[2Jnowhere\\x202e does not exist');
    expect(err).not.toContain('\x1b[2J');
  });
});
