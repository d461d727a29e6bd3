/** Measures the CPU time of `scripts/fleet up` and `scripts/demo` beside the last release, each as a first run without caches. */
import { execFile } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { fail } from '../../src/protocol/base/errors.ts';
import { bundledCommand } from '../bundle/command.ts';
import { cpuSecondsOf, createRunCgroup, removeCgroup } from '../test-runner/cgroups.ts';
import { closing, temporaryFolder } from './cleanup.ts';
import { sumOf } from './interleave.ts';
import { lastCheckout } from './last-release.ts';
import { logProgress, report, round } from './report.ts';

const PROJECT = join(import.meta.dirname, '../..');
const TURNS = 3;

/** A fleet's programs are daemons, so only a cgroup knows them all. */
const IN_CGROUP = 'mkdir "$CGROUP" && echo $$ > "$CGROUP/cgroup.procs" && exec "$@"';

const COMMANDS: Readonly<Record<string, (folder: string) => readonly string[]>> = {
  fleetUp: (folder) => ['scripts/fleet', 'up', '--dir', join(folder, 'fleet')],
  demo: () => ['scripts/demo', '--folder', join(PROJECT, 'docs')],
};

async function measure(project: string, commandIn: (folder: string) => readonly string[]): Promise<number> {
  const cgroup = createRunCgroup() ?? fail('configuration', 'this benchmark needs root, and cgroup2');
  const stop = closing(() => removeCgroup(cgroup));
  const { folder, remove } = temporaryFolder();
  const env = { ...process.env, CGROUP: join(cgroup, 'run'), NODE_COMPILE_CACHE: join(folder, 'cache') };
  logProgress(`${commandIn(folder)[0]} in ${project}`);
  await promisify(execFile)('sh', ['-c', IN_CGROUP, 'sh', ...commandIn(folder)], { cwd: project, env });
  const seconds = round(cpuSecondsOf(cgroup, 'run') ?? Number.NaN);
  await stop();
  await remove();
  return seconds;
}

async function removeBundle(): Promise<void> {
  const bundle = await bundledCommand();
  if (bundle.endsWith('.js')) rmSync(join(bundle, '../../..'), { recursive: true });
}

/** The releases take turns, because single runs differ by a tenth. */
export async function firstRun(): Promise<void> {
  const checkout = lastCheckout();
  for (const [command, commandIn] of Object.entries(COMMANDS)) {
    const turns: { today: number; last: number }[] = [];
    for (let turn = 0; turn < TURNS; turn += 1) {
      await removeBundle();
      turns.push({ today: await measure(PROJECT, commandIn), last: await measure(checkout, commandIn) });
    }
    const cpuSeconds = round(sumOf(turns, ({ today }) => today) / TURNS);
    const lastCpuSeconds = round(sumOf(turns, ({ last }) => last) / TURNS);
    report('first-run', { command, cpuSeconds, lastCpuSeconds, ofLast: round(cpuSeconds / lastCpuSeconds) });
  }
}
