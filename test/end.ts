import type { ChildProcess } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { childrenOf } from '../scripts/bench/proc.ts';

/**
 * Ends a program, and waits until it is gone, with all that it has started except daemons. A node's server and the
 * process of its PKCS#11 module would outlive a killed core, and go on writing. If a program changes its files while
 * a test removes the folder around them, `rmSync` leaves the folder behind, without an error.
 * @param child nothing happens if it never started, or has ended
 * @param signal after any other than SIGKILL, the program is to stop its own children
 */
export async function end(
  child: ChildProcess | undefined,
  signal: NodeJS.Signals = 'SIGKILL',
): Promise<void> {
  if (child?.pid === undefined || child.exitCode !== null || child.signalCode !== null) return;
  const gone = new Promise((resolve) => child.once('exit', resolve));
  const descendants = signal === 'SIGKILL' ? stopTree(child.pid) : [];
  child.kill(signal);
  for (const pid of descendants) unlessGone(() => process.kill(pid, signal));
  await gone;
  while (descendants.some(isRunning)) await pause(10);
}

/**
 * Stops each process before it lists its children, so that none forks unseen.
 * @returns the descendants, without daemons, which have a process group of their own
 */
function stopTree(pid: number): number[] {
  unlessGone(() => process.kill(pid, 'SIGSTOP'));
  const group = statusOf(pid)?.group;
  return (unlessGone(() => childrenOf(pid)) ?? [])
    .filter((child) => statusOf(child)?.group === group)
    .flatMap((child) => [child, ...stopTree(child)]);
}

/** An orphan stays a zombie if nobody reaps it. Its other threads may still be in their last system call. */
function isRunning(pid: number): boolean {
  const status = statusOf(pid);
  return status !== undefined && (status.state !== 'Z' || status.threads > 1);
}

function statusOf(pid: number) {
  const line = unlessGone(() => readFileSync(`/proc/${pid}/stat`, 'utf8'));
  const fields = line?.slice(line.lastIndexOf(') ') + 2).split(' ');
  return fields && { state: fields[0], group: fields[2], threads: Number(fields[17]) };
}

function unlessGone<T>(call: () => T): T | undefined {
  try {
    return call();
  } catch (error) {
    if (['ESRCH', 'ENOENT'].includes((error as NodeJS.ErrnoException).code ?? '')) return undefined;
    throw error;
  }
}
