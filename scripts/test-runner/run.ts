/** Runs test files with vitest, and cleans up after them. */
import { spawnSync } from 'node:child_process';
import { chmodSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { writeAtomically } from '#platform/system';
import { createRunCgroup, removeCgroup } from './cgroups.ts';
import { succeeds } from './child.ts';
import { RESULTS } from './results.ts';
import { type RunSettings, SETTINGS_VARIABLE } from './run-settings.ts';

const REPORTERS = ['--reporter=default', `--reporter=${join(import.meta.dirname, 'reporter.ts')}`];

/** @returns whether vitest succeeded */
export async function runVitest(
  given: Omit<RunSettings, 'cgroup' | 'temporaryFolder'>,
  args: readonly string[],
  signal: AbortSignal,
): Promise<boolean> {
  await cleanUpKilledRuns();
  const temporaryFolder = mkdtempSync(join(tmpdir(), 'hf-'));
  chmodSync(temporaryFolder, 0o755);
  const settings: RunSettings = { ...given, temporaryFolder, cgroup: createRunCgroup() };
  const settingsFile = join(RESULTS, `running-${process.pid}.json`);
  writeAtomically(settingsFile, JSON.stringify(settings));
  await using cleanup = new AsyncDisposableStack();
  cleanup.defer(() => cleanUp(settingsFile));
  const env = { ...process.env, TMPDIR: temporaryFolder, [SETTINGS_VARIABLE]: settingsFile };
  return await succeeds('vitest', ['run', ...REPORTERS, ...args], signal, env);
}

/** Their fleets would go on running, and keep their ports. */
async function cleanUpKilledRuns(): Promise<void> {
  for (const name of readdirSync(RESULTS)) {
    const pid = /^running-(\d+)\.json$/.exec(name)?.[1];
    if (pid !== undefined && !existsSync(`/proc/${pid}`)) await cleanUp(join(RESULTS, name));
  }
}

async function cleanUp(settingsFile: string): Promise<void> {
  const { cgroup, temporaryFolder } = JSON.parse(readFileSync(settingsFile, 'utf8')) as RunSettings;
  if (cgroup !== undefined && existsSync(cgroup)) await removeCgroup(cgroup);
  // rm also removes paths that are too long for Node, and leaves alone what an interrupted test has mounted.
  spawnSync('rm', ['-rf', '--one-file-system', temporaryFolder], { stdio: 'inherit' });
  rmSync(settingsFile, { force: true });
}
