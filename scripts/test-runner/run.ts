/** Runs test files with vitest, and cleans up after them. */
import { spawnSync } from 'node:child_process';
import { chmodSync, mkdtempSync, readdirSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createRunCgroup, removeCgroup } from './cgroups.ts';
import { type CheckResult, checkFrom } from './checks.ts';
import { succeeds } from './child.ts';
import { type RunSettings, SETTINGS_VARIABLE } from './run-settings.ts';

const REPORTERS = ['--reporter=default', `--reporter=${join(import.meta.dirname, 'reporter.ts')}`];

export interface VitestRun {
  readonly hasSucceeded: boolean;
  readonly leftovers: CheckResult;
}

export async function runVitest(
  settings: Omit<RunSettings, 'cgroup'>,
  args: readonly string[],
  signal: AbortSignal,
): Promise<VitestRun> {
  // A short name, because the path of a socket below it can have only 107 bytes.
  const temporary = mkdtempSync(join(tmpdir(), 'hf-test-'));
  // Some tests run programs as other users.
  chmodSync(temporary, 0o1777);
  const cgroup = createRunCgroup();
  try {
    const settingsFile = join(temporary, 'run.json');
    writeFileSync(settingsFile, JSON.stringify({ ...settings, cgroup } satisfies RunSettings));
    const env = { ...process.env, TMPDIR: temporary, [SETTINGS_VARIABLE]: settingsFile };
    const hasSucceeded = await succeeds('vitest', ['run', ...REPORTERS, ...args], signal, env);
    const left = readdirSync(temporary).filter((name) => name.startsWith('holdfast-'));
    return { hasSucceeded, leftovers: checkFrom('no test leaves its temporary folder behind', left) };
  } finally {
    if (cgroup !== undefined) await removeCgroup(cgroup);
    // rm also removes paths that are too long for Node, and leaves alone what an interrupted test has mounted.
    spawnSync('rm', ['-rf', '--one-file-system', temporary], { stdio: 'inherit' });
  }
}
