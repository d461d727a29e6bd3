/**
 * Measures all figures of docs/understand/performance.md. A part that fails does not stop the others.
 *
 *   npm run bench:page -- [--small] [options of npm run bench]
 *
 * --small measures only the times and rates of small fleets, which need a quiet machine. It leaves out memory, counts
 * of calls, and many slots.
 */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { helpIfAsked } from '../lib/help.ts';
import { temporaryFolder } from './cleanup.ts';
import { logProgress } from './report.ts';

/** Where the network or the token is the limit, it matters little whether the nodes' code is compiled yet. */
const SMALL = [
  '--only argon2id,distance --warm-up 5 --seconds 9',
  // Its run without a delay has the headline figures.
  '--only network-hsm --warm-up 20 --seconds 10',
  '--only connections,last-release,daily-cost,first-run --warm-up 15 --seconds 10',
  '--only overload --device-ms 20 --warm-up 10',
  '--only overload --warm-up 15 --seconds 10',
  '--only heal',
  '--only heal --device-ms 5 --slots 1000',
  '--only heal-load --slots 1000 --warm-up 15 --seconds 5',
];
const OTHERS = [
  '--only heal --slots 40000',
  '--only node --warm-up 8 --seconds 60',
  '--only hsm-calls,backup',
  '--only history,history-shapes,history-link,history-night,history-night-tenfold',
  '--only interfaces,kotlin,swift',
  '--only counters --long',
  '--only slots --slots 100000,1000000',
];

helpIfAsked(import.meta.filename);
const options = process.argv.slice(2).filter((option) => option !== '--small');
const builds = temporaryFolder();
const env = { HOLDFAST_BENCH_BUILDS: builds.folder, ...process.env };
for (const part of process.argv.includes('--small') ? SMALL : [...SMALL, ...OTHERS]) {
  const beganMs = performance.now();
  const command = [join(import.meta.dirname, 'main.ts'), ...part.split(' '), ...options];
  const { status } = spawnSync(process.execPath, command, { stdio: 'inherit', env });
  const seconds = Math.round((performance.now() - beganMs) / 1000);
  logProgress(`${part}: ${status === 0 ? 'done' : 'FAILED'} after ${seconds} s`);
  if (status !== 0) process.exitCode = 1;
}
await builds.remove();
