/** A node as a process, as a service manager runs it. */

import { type ChildProcess, spawn } from 'node:child_process';
import { inheritedEnvironment, MAIN, type Member } from '../../src/operator/local/layout.ts';
import { serverPidOf } from '../children.ts';
import { QUICK_START } from '../quick-start.ts';

const running = new Set<Node>();

export async function endAll(): Promise<void> {
  for (const node of running) await node.end('SIGKILL');
}

export class Node {
  readonly #process: ChildProcess;
  readonly #ended: Promise<number | NodeJS.Signals | null>;
  output = '';

  /** @param more further environment variables, a file descriptor 3, and one process of the two */
  constructor(
    member: Member,
    config = member.config,
    more: { environment?: Readonly<Record<string, string>>; three?: number; verb?: 'core' | 'server' } = {},
  ) {
    const environment = { ...inheritedEnvironment(), ...member.environment, ...more.environment };
    this.#process = spawn(
      process.execPath,
      [...QUICK_START, MAIN, 'node', more.verb ?? 'start', '--config', config],
      {
        env: environment,
        stdio: ['ignore', 'pipe', 'pipe', more.three ?? 'ignore'],
      },
    );
    for (const stream of [this.#process.stdout, this.#process.stderr]) {
      stream?.on('data', (chunk) => {
        this.output += chunk;
      });
    }
    this.#ended = new Promise((resolve) => {
      this.#process.once('close', (code, signal) => resolve(code ?? signal));
    });
    running.add(this);
  }

  get pid(): number {
    return this.#process.pid ?? 0;
  }

  /** The process of the server that this core started, if it runs. */
  get serverPid(): number | undefined {
    return serverPidOf(this.pid);
  }

  /** @param reads false to leave what it writes to standard error in the pipe, as a reader that hangs does */
  readTrace(reads: boolean): void {
    if (reads) this.#process.stderr?.resume();
    else this.#process.stderr?.pause();
  }

  get hasEnded(): boolean {
    return this.#process.exitCode !== null || this.#process.signalCode !== null;
  }

  /** @returns the exit code, or the signal that ended it */
  async end(signal?: NodeJS.Signals) {
    if (signal !== undefined) this.#process.kill(signal);
    const ended = await this.#ended;
    running.delete(this);
    return ended;
  }
}

export async function until(holds: () => Promise<boolean>, node: Node): Promise<void> {
  for (let tries = 0; !(await holds().catch(() => false)); tries += 1) {
    if (node.hasEnded) throw new Error(`it ended: ${node.output}`);
    if (tries > 900) throw new Error(`not within 90 s: ${node.output}`);
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
}
