/**
 * Gives the test files a cgroup. Fleets run as daemons, so nothing else knows all processes that a file has left.
 */
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmdirSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';

/** @returns the folder of this process's cgroup; undefined if cgroup2 is not mounted */
export function ownCgroup(): string | undefined {
  const mount = /^\S+ (\S+) cgroup2 /m.exec(readFileSync('/proc/mounts', 'utf8'))?.[1];
  const path = /^0::(.*)$/m.exec(readFileSync('/proc/self/cgroup', 'utf8'))?.[1] ?? '';
  return mount && join(mount, path);
}

/** @returns the parent of the files' cgroups; undefined if this user or this kernel cannot have one */
export function createRunCgroup(): string | undefined {
  try {
    const parent = ownCgroup();
    if (parent === undefined) return undefined;
    const cgroup = mkdtempSync(join(parent, 'holdfast-test-'));
    // Programs that run as other users read their memory limit here.
    chmodSync(cgroup, 0o755);
    // Linux has it since 5.14.
    if (existsSync(join(cgroup, 'cgroup.kill'))) return cgroup;
    rmdirSync(cgroup);
  } catch {
    // The tests run without.
  }
  return undefined;
}

/** Moves this process, and so all that it starts. */
export function enterCgroup(runCgroup: string, file: string): void {
  mkdirSync(join(runCgroup, file), { recursive: true });
  writeFileSync(join(runCgroup, file, 'cgroup.procs'), String(process.pid));
}

export function cpuSecondsOf(runCgroup: string, file: string): number | undefined {
  const statistics = join(runCgroup, file, 'cpu.stat');
  if (!existsSync(statistics)) return undefined;
  const microseconds = Number(/^usage_usec (\d+)/m.exec(readFileSync(statistics, 'utf8'))?.[1]);
  return microseconds / 1e6;
}

/** Kills its processes first. */
export async function removeCgroup(cgroup: string): Promise<void> {
  writeFileSync(join(cgroup, 'cgroup.kill'), '1');
  while (readFileSync(join(cgroup, 'cgroup.events'), 'utf8').includes('populated 1')) await setTimeout(100);
  for (const entry of readdirSync(cgroup, { withFileTypes: true }))
    if (entry.isDirectory()) await removeCgroup(join(cgroup, entry.name));
  rmdirSync(cgroup);
}
