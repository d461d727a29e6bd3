/** Reads what Linux reports about processes and the machine (proc(5)). */
import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

/** Unit of `utime` and `stime`: 100 per second on every Linux that Node.js supports. */
const TICKS_PER_SECOND = 100;

/** A node's process is its core, whose children are the server and the process of the PKCS#11 module. */
export function childrenOf(pid: number): number[] {
  return (readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').match(/\d+/g) ?? []).map(Number);
}

const withChildren = (measure: (pid: number) => number) => (pid: number) =>
  [pid, ...childrenOf(pid)].reduce((sum, one) => sum + measure(one), 0);

/** Returns the user and system time of all threads of a process and its running children. */
export const cpuSeconds = withChildren(ownCpuSeconds);
/** Counts shared pages once for each process. */
export const residentMiB = withChildren(ownResidentMiB);

function ownCpuSeconds(pid: number): number {
  // The second field is a name in parentheses, which may contain spaces.
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ').at(-1)?.split(' ') ?? [];
  return (Number(fields[11]) + Number(fields[12])) / TICKS_PER_SECOND;
}

export const commandLineOf = (pid: number): string[] =>
  readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0');

/** Returns the CPU time of a process's main thread, and of its other running threads. */
export function threadCpuMs(pid: number): { readonly main: number; readonly others: number } {
  const cpuMsOf = (thread: string): number =>
    Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8'), 10) / 1e6;
  const others = readdirSync(`/proc/${pid}/task`).filter((thread) => thread !== String(pid));
  return { main: cpuMsOf(String(pid)), others: others.reduce((sum, thread) => sum + cpuMsOf(thread), 0) };
}

function ownResidentMiB(pid: number): number {
  const [, kib = '0'] = /VmRSS:\s+(\d+) kB/.exec(readFileSync(`/proc/${pid}/status`, 'utf8')) ?? [];
  return Math.round(Number(kib) / 1024);
}

/** Returns how many cores are busy, over a second. */
export async function busyCores(): Promise<number> {
  const busyTicks = (): number => {
    const [, ...ticks] = readFileSync('/proc/stat', 'utf8').split('\n', 1)[0]?.split(/ +/) ?? [];
    const [user = 0, nice = 0, system = 0] = ticks.map(Number);
    return user + nice + system;
  };
  const [before, beganMs] = [busyTicks(), performance.now()];
  await sleep(1000);
  return ((busyTicks() - before) * 1000) / TICKS_PER_SECOND / (performance.now() - beganMs);
}
