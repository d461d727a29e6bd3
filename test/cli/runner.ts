/**
 * Runs commands in processes that are used again (runner-program.ts). In a new process, four fifths of a
 * command's time go into loading and compiling. With --long, every command has a new process.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { fileURLToPath } from 'node:url';
import { QUICK_START } from '../quick-start.ts';

export interface Ran {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

/** A secret becomes the number of a file descriptor from which the CLI can read it. */
export type Argument = string | { readonly secret: string };

export interface Request {
  readonly args: readonly Argument[];
  /** After the command, the runner writes this and the exit code to both of its outputs. */
  readonly marker: string;
}

const PROGRAM = fileURLToPath(new URL('./runner-program.ts', import.meta.url));

/** Commands that load no PKCS#11 module and change nothing of their process. */
const REUSABLE = [
  ...['setup', 'backup', 'backups', 'restore', 'check', 'status', 'passcode', 'recovery-code', 'passkey'],
  ...[
    'contact',
    'cancel',
    'move',
    'delete',
    'key',
    'key64',
    'verify',
    'log',
    'tenant',
    'dev status',
    'dev events',
  ],
  ...['operator status', 'operator shares', 'operator account', 'ceremony verify', 'ceremony dry-run'],
  ...['dev start', 'dev stop', 'ceremony key'],
];

export function canReuseProcess(all: readonly Argument[]): boolean {
  // An option whose descriptor is a secret is the runner's to open.
  const args = all.filter(
    (arg, i): arg is string => typeof arg === 'string' && typeof all[i + 1] !== 'object',
  );
  if (process.env['HOLDFAST_LONG'] === '1' || args.some((arg) => /-fd\b|^\/dev\/(fd|std)/.test(arg)))
    return false;
  return (
    args.some((arg) => arg.startsWith('--help')) ||
    REUSABLE.some((command) => `${args.join(' ')} `.startsWith(`${command} `))
  );
}

export interface ProcessOptions {
  readonly cwd?: string;
  readonly env?: NodeJS.ProcessEnv;
  readonly nodeOptions?: readonly string[];
}

/** Idle runners, with what they inherited from this process. */
const idle = new Map<ChildProcess, string>();

function takeRunner(inherited: string, { nodeOptions = [], ...options }: ProcessOptions): ChildProcess {
  for (const [runner, its] of idle) {
    idle.delete(runner);
    if (its === inherited && runner.connected) return runner;
    if (runner.connected) runner.disconnect();
  }
  return spawn(process.execPath, [...QUICK_START, ...nodeOptions, PROGRAM], {
    ...options,
    stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
    // Without a terminal, so that the CLI asks nobody.
    detached: true,
  });
}

/** @returns the output up to the marker and the exit code after it, or all output if the runner ends */
function readOutput(stream: Socket, marker: string): Promise<readonly [text: string, code?: string]> {
  return new Promise((resolve) => {
    let text = '';
    const done = () => {
      stream.off('data', add).off('close', done);
      resolve(text.split(marker) as [string, string?]);
    };
    const add = (chunk: string) => {
      text += chunk;
      if (text.endsWith('\n') && text.slice(-marker.length - 4).includes(marker)) done();
    };
    stream.setEncoding('utf8').on('data', add).on('close', done);
  });
}

export async function runInReusedProcess(
  args: readonly Argument[],
  options: ProcessOptions = {},
): Promise<Ran> {
  const inherited = JSON.stringify([process.env, process.cwd(), process.umask(), options]);
  const runner = takeRunner(inherited, options);
  const [stdout, stderr] = [runner.stdout, runner.stderr] as [Socket, Socket];
  const handles = [runner, runner.channel, stdout, stderr];
  for (const handle of handles) handle?.ref();
  const marker = randomUUID();
  runner.send({ args, marker } satisfies Request);
  const [[out, code], [err]] = await Promise.all([readOutput(stdout, marker), readOutput(stderr, marker)]);
  if (code === undefined) {
    // The command ended the process.
    if (runner.exitCode === null && runner.signalCode === null) await once(runner, 'exit');
    return { code: runner.exitCode ?? 1, out, err };
  }
  for (const handle of handles) handle?.unref();
  idle.set(runner, inherited);
  return { code: Number(code), out, err };
}
