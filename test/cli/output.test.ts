/** Tests that a failure to write the output neither stops the work nor hides an error. */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { enterKey64 } from '../../src/backup/device/account/key64.ts';
import { DeviceHome } from '../../src/backup/device/home.ts';
import { newestIn } from '../backup/newest.ts';
import { MAIN } from './holdfast.ts';

const root = mkdtempSync(join(tmpdir(), 'holdfast-output-'));
beforeAll(async () => {
  mkdirSync(join(root, 'folder'));
  writeFileSync(join(root, 'folder', 'letter'), 'Dear Bob,');
  await enterKey64(new DeviceHome(join(root, 'home')), async () => 'a1'.repeat(32));
});
afterAll(() => rmSync(root, { recursive: true }));

describe.each([
  ['full', 'exec >/dev/full 2>&1'],
  ['closed', 'rm -f pipe; mkfifo pipe; exec 3<>pipe >pipe 2>&1 3<&-'],
])('if the output is %s,', (name, redirect) => {
  const run = (args: string) =>
    spawnSync('sh', ['-c', `${redirect}; exec "$0" "$1" ${args}`, process.execPath, MAIN], { cwd: root })
      .status;

  it('a backup is made', () => {
    expect(run(`backup folder --to ${name} --key64 --home home`)).toBe(1);
    expect(existsSync(join(newestIn(join(root, name)), 'record'))).toBe(true);
  });

  it.each([
    ['--help', 1],
    ['status --home home', 1],
    ['fly', 2],
  ])('%s exits with %i', (args, code) => {
    expect(run(args)).toBe(code);
  });

  it('`key64 generate` saves no key, because the user could not see it', () => {
    expect(run('key64 generate --home new')).toBe(1);
    expect(existsSync(join(root, 'new', 'key64.json'))).toBe(false);
  });
});
