/**
 * Measures all figures of docs/understand/performance.md, in the order of that page. A part that fails does not
 * stop the others.
 *
 *   npm run bench:page -- [--small] [options of npm run bench]
 *
 * --small leaves out the section "Many accounts", which takes most of the time.
 */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { helpIfAsked } from '../help.ts';
import { logProgress } from './report.ts';

const SMALL = [
  '--only argon2id,distance',
  // Its run without a delay has the headline figures.
  '--only network-hsm',
  '--only node',
  '--only connections',
  '--only overload --device-ms 20',
  '--only overload',
  '--only hsm-calls',
  '--only backup,backup-release',
];
const MANY_ACCOUNTS = [
  '--only counters --long',
  '--only slots --slots 100000,1000000',
  '--only slots --slots 100000,1000000 --postgres',
  '--only heal --slots 4000,40000',
  '--only heal --device-ms 5',
  '--only heal-release,heal-load',
];

helpIfAsked(import.meta.filename);
const options = process.argv.slice(2).filter((option) => option !== '--small');
for (const part of process.argv.includes('--small') ? SMALL : [...SMALL, ...MANY_ACCOUNTS]) {
  const beganMs = performance.now();
  const command = [join(import.meta.dirname, 'main.ts'), ...part.split(' '), ...options];
  const { status } = spawnSync(process.execPath, command, { stdio: 'inherit' });
  const seconds = Math.round((performance.now() - beganMs) / 1000);
  logProgress(`${part}: ${status === 0 ? 'done' : 'FAILED'} after ${seconds} s`);
  if (status !== 0) process.exitCode = 1;
}
