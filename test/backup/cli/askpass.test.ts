import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmdirSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { runWithPasswords } from '../../../src/backup/device/backups/askpass.ts';
import { Secret } from '../../../src/protocol/base/secret.ts';

it('a program gets its password even if /tmp is mounted noexec, and no file is left behind', async ({
  skip,
}) => {
  const hardened = mkdtempSync(join(tmpdir(), 'holdfast-noexec-'));
  skip(
    spawnSync('mount', ['-t', 'tmpfs', '-o', 'noexec', 'tmpfs', hardened]).status !== 0,
    'this user may not mount',
  );
  vi.stubEnv('TMPDIR', hardened);
  const left = () =>
    [hardened, homedir()].flatMap((folder) =>
      readdirSync(folder).filter((name) => name.startsWith('.holdfast-')),
    );
  const before = left();
  try {
    const passwordFor = (tool: string) => new Secret(`${tool}'s`);
    const run = ['sh', '-c', 'test "$($ASK borg)" = "borg\'s" && exit 7'] as const;
    expect(await runWithPasswords([...run], passwordFor, {}, (ASK) => ({ ...process.env, ASK }))).toBe(7);
    expect(left()).toEqual(before);
  } finally {
    vi.unstubAllEnvs();
    execFileSync('umount', [hardened]);
    rmdirSync(hardened);
  }
});
