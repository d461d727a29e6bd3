/**
 * Runs the fleet's programs as detached processes and finds them again by their pid files. The system reuses
 * pids, so a pid counts only if its process runs with this member's configuration.
 */
import { spawn } from 'node:child_process';
import { closeSync, existsSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { LOW_MEMORY_ENVIRONMENT, LOW_MEMORY_FLAGS } from '#node/release';
import { fail } from '#protocol/base';
import { inheritedEnvironment, MAIN, type Member, PROJECT } from '../../local/layout.ts';

const POLL_MS = 50;
/** Time that a node has to finish its running requests after SIGTERM. Then it is killed. */
const STOP_MS = 30_000;
/**
 * The time that a simulated host gets to stop. It is longer than a core in TPM custody may take to record its
 * clean stop.
 */
const HOST_STOP_MS = 150_000;
/**
 * The Node.js options that the fleet's processes inherit from this one. They save CPU time in a short-lived fleet.
 */
const INHERITED_OPTIONS = ['--single-threaded-gc', '--no-memory-reducer'];

const pidFile = ({ folder }: Member): string => join(folder, 'pid');
export const logFile = ({ folder }: Member): string => join(folder, 'trace.log');

/** Returns the pid of the member's process, or undefined if it does not run. */
export function pidOf(member: Member): number | undefined {
  const file = pidFile(member);
  if (!existsSync(file)) return undefined;
  const pid = Number(readFileSync(file, 'utf8'));
  return isRunning(pid, member) ? pid : undefined;
}

function isRunning(pid: number, { config }: Member): boolean {
  try {
    const state = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]?.[0];
    if (state === 'Z') return false;
    const command = readFileSync(`/proc/${pid}/cmdline`, 'utf8');
    // Match the process by its arguments, or by `exe` if it has none. A program that was just started briefly has
    // no arguments. Kernel threads have none either, but also no `exe`.
    return command === '' ? existsSync(`/proc/${pid}/exe`) : command.split('\0').includes(config);
  } catch {
    return false;
  }
}

/**
 * Starts a member.
 * @param more arguments to append to its command
 * @returns false if it runs already
 */
export function start(member: Member, ...more: readonly string[]): boolean {
  if (pidOf(member) !== undefined) return false;
  // Set a private umask, because SoftHSM and the store create their files with the umask of the process.
  using cleanup = new DisposableStack();
  cleanup.adopt(process.umask(0o077), (before) => process.umask(before));
  const logFd = cleanup.adopt(openSync(logFile(member), 'a', 0o600), closeSync);
  const [program, ...before] = [...(member.launcher ?? []), process.execPath];
  const options = [...LOW_MEMORY_FLAGS, ...process.execArgv.filter((one) => INHERITED_OPTIONS.includes(one))];
  const child = spawn(program, [...before, ...options, MAIN, ...member.command, ...more], {
    cwd: PROJECT,
    env: { ...inheritedEnvironment(), ...LOW_MEMORY_ENVIRONMENT, ...member.environment },
    stdio: ['ignore', logFd, logFd],
    detached: true,
  });
  if (child.pid === undefined)
    return fail('configuration', `${member.name} does not start`, { command: program });
  writeFileSync(pidFile(member), `${child.pid}\n`, { mode: 0o600 });
  child.unref();
  return true;
}

export type Stopped = 'stopped' | 'killed' | 'was down';

/**
 * Stops a member's process.
 * @param kill true to kill the process at once, as a power cut would
 */
export async function stop(member: Member, kill = false): Promise<Stopped> {
  const pid = pidOf(member);
  if (pid === undefined) return 'was down';
  signal(pid, kill ? 'SIGKILL' : 'SIGTERM');
  const asked = await ended(pid, member, member.agent === undefined ? STOP_MS : HOST_STOP_MS);
  if (!asked) {
    signal(pid, 'SIGKILL');
    await ended(pid, member, STOP_MS);
  }
  rmSync(pidFile(member), { force: true });
  return asked && !kill ? 'stopped' : 'killed';
}

function signal(pid: number, name: NodeJS.Signals): void {
  try {
    // Send SIGKILL to the whole process group, which includes a node's server. SIGTERM goes only to the core,
    // which then stops its server.
    process.kill(name === 'SIGKILL' ? -pid : pid, name);
  } catch (error) {
    // The process ended by itself in the meantime.
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}

async function ended(pid: number, member: Member, waitMs: number): Promise<boolean> {
  for (let left = waitMs; isRunning(pid, member); left -= POLL_MS) {
    if (left <= 0) return false;
    await sleep(POLL_MS);
  }
  return true;
}

/** Returns the last lines that a member wrote, to explain why it did not start. */
export function logTail(member: Member, lines = 5): string {
  const file = logFile(member);
  if (!existsSync(file)) return '';
  return readFileSync(file, 'utf8').trimEnd().split('\n').slice(-lines).join('\n');
}
