/**
 * Measures what a node of a release costs when idle and under load, and how long the command takes to
 * start. It builds the program as releases have it. Other benches of nodes run the sources, where each node
 * takes more memory.
 */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { buildPackage } from '../packages/build.ts';
import { packages } from '../packages/packages.ts';
import { Child } from './child.ts';
import { temporaryFolder } from './cleanup.ts';
import { DevelopmentFleet } from './development-fleet.ts';
import { clientSetupOf, type FleetLoad } from './fleet-recoveries.ts';
import { type LoadResult, requireAllDone } from './load.ts';
import { logProgress, percentile, report, round } from './report.ts';
import { moduleAt } from './slow-hsm.ts';
import { startsAlone, startsWithFleet } from './starts.ts';

const PROJECT = join(import.meta.dirname, '../..');
/** Memory rises and falls with each garbage collection, so a figure is the median of the last two minutes. */
const [SAMPLE_MS, SAMPLES] = [2_000, 60];

/**
 * @param folder an empty folder
 * @public `builtProgram` imports it from each checkout
 */
export function buildProgram(folder: string): void {
  logProgress('building the program');
  for (const plan of packages) if (plan.name === 'holdfast') buildPackage(plan, folder);
  symlinkSync(join(PROJECT, 'node_modules'), join(folder, 'node_modules'));
}

/** page.ts names a folder, so that its parts share their builds. */
let builds = process.env['HOLDFAST_BENCH_BUILDS'];

/** Builds each program once. @param project a checkout of any release since 0.3 @returns its main file */
export async function builtProgram(project: string): Promise<string> {
  builds ??= temporaryFolder().folder;
  const folder = join(builds, basename(project));
  if (!existsSync(`${folder}.done`)) {
    rmSync(folder, { recursive: true, force: true });
    mkdirSync(folder);
    const its: { buildProgram: typeof buildProgram } = await import(join(project, 'scripts/bench/built.ts'));
    its.buildProgram(folder);
    execFileSync(join(project, 'scripts/build-provider'), [folder]);
    writeFileSync(`${folder}.done`, '');
  }
  return join(folder, 'src/cli/main.js');
}

/** @param restMs how long the nodes idle before the measurement, and again during it */
export async function built(options: FleetLoad, restMs: number): Promise<void> {
  const main = await builtProgram(PROJECT);
  const folder = join(main, '../../..');
  startsAlone(main, folder);

  await using at = await DevelopmentFleet.make(options.nodes, moduleAt(options.deviceMs), {}, main);
  await at.up();
  const startCpuSeconds = round(at.spent().nodes / options.nodes);
  logProgress(`they rest, ${(2 * restMs) / 1000} s`);
  await sleep(restMs);
  const before = at.spent().nodes;
  await sleep(restMs);
  const cpuPercent = round((100_000 * (at.spent().nodes - before)) / restMs / options.nodes);
  const idleMiB = most(at.residentMiB());
  const clients = Child.start(new URL('./clients-process.ts', import.meta.url));
  await clients.call('prepare', clientSetupOf(at, options));
  requireAllDone(await clients.call<LoadResult>('register', { inFlight: options.inFlight }));
  let recoveries = 0;
  const loadedForAThird = async (): Promise<number> => {
    const samples: number[] = [];
    const sampling = setInterval(() => samples.push(most(at.residentMiB())), SAMPLE_MS).unref();
    const loaded = await clients.call<LoadResult>('recover', {
      inFlight: options.inFlight,
      durationMs: options.durationMs / 3,
    });
    clearInterval(sampling);
    requireAllDone(loaded);
    recoveries += loaded.done;
    return percentile([...samples.slice(-SAMPLES), most(at.residentMiB())], 0.5);
  };
  const firstThirdMiB = await loadedForAThird();
  await loadedForAThird();
  const loadedMiB = await loadedForAThird();
  report('node', {
    nodes: options.nodes,
    startCpuSeconds,
    idleMiB,
    idleCpuPercent: cpuPercent,
    recoveries,
    firstThirdMiB,
    loadedMiB,
    ofFirstThird: round(loadedMiB / firstThirdMiB),
  });
  await clients.end();
  startsWithFleet(main, folder, at);
}

const most = (values: readonly number[]): number => Math.max(...values);
