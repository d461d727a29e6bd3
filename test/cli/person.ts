/** A person at a device. Commands get their secrets on file descriptors, as in a script. */
import { type ChildProcess, spawn } from 'node:child_process';
import type { Readable, Writable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { QUICK_START } from '../quick-start.ts';
import { MAIN, type Ran } from './holdfast.ts';
import { canReuseProcess, runInReusedProcess } from './runner.ts';

/** Options by name: `passcode` becomes `--passcode-fd N`. */
export type Secrets = Readonly<Record<string, string>>;

export class Device {
  readonly home: string;
  readonly #newProcesses: boolean;

  /** @param newProcesses whether every command has a new process, and with it the default Argon2id */
  constructor(home: string, { newProcesses = false } = {}) {
    this.home = home;
    this.#newProcesses = newProcesses;
  }

  /** @param program the program with its first arguments. By default the command line. */
  run(args: readonly string[], secrets: Secrets = {}, program?: readonly string[]): Promise<Ran> {
    if (program !== undefined || this.#newProcesses || !canReuseProcess(args))
      return this.#start(args, secrets, program).ended;
    const options = Object.entries(secrets).flatMap(([name, secret]) => [`--${name}-fd`, { secret }]);
    return runInReusedProcess(this.#withOptions(args, options));
  }

  /** Kills the command as soon as the condition is true. */
  async kill(args: readonly string[], secrets: Secrets, when: () => boolean): Promise<void> {
    const { signal } = await this.stop(args, secrets, when);
    if (signal !== 'SIGKILL') throw new Error('it had ended before it could be killed');
  }

  /**
   * Sends the command a signal as soon as the condition is true, unless it has ended before.
   * @returns the signal that ended it, if one did
   */
  async stop(
    args: readonly string[],
    secrets: Secrets,
    when: () => boolean | Promise<boolean>,
    signal: NodeJS.Signals = 'SIGKILL',
  ): Promise<Ran & { readonly signal: NodeJS.Signals | null }> {
    const { child, ended } = this.#start(args, secrets);
    const runs = () => child.exitCode === null && child.signalCode === null;
    while (runs() && !(await when())) await sleep(1);
    child.kill(signal);
    return { ...(await ended), signal: child.signalCode };
  }

  /**
   * Starts a command that waits for somebody. @returns what it says as soon as it fits the pattern, and its
   * end
   */
  async begin(args: readonly string[], said: RegExp): Promise<{ said: string; ended: Promise<Ran> }> {
    const { child, ended } = this.#start(args, {});
    let text = '';
    const found = await new Promise<string | undefined>((resolve) => {
      child.stderr?.on('data', (chunk: Buffer) => {
        text += chunk.toString();
        const [match] = said.exec(text) ?? [];
        if (match !== undefined) resolve(match);
      });
      child.once('close', () => resolve(undefined));
    });
    if (found === undefined) throw new Error(`${args.join(' ')}: ${text}`);
    return { said: found, ended };
  }

  #withOptions<T>(args: readonly string[], options: readonly T[]): (string | T)[] {
    // What follows "--" belongs to another program.
    const end = args.includes('--') ? args.indexOf('--') : args.length;
    return [...args.slice(0, end), ...options, '--home', this.home, ...args.slice(end)];
  }

  #start(
    args: readonly string[],
    secrets: Secrets,
    program: readonly string[] = [MAIN],
  ): { child: ChildProcess; ended: Promise<Ran> } {
    const names = Object.keys(secrets);
    const options = names.flatMap((name, i) => [`--${name}-fd`, `${3 + i}`]);
    const child = spawn(process.execPath, [...QUICK_START, ...program, ...this.#withOptions(args, options)], {
      stdio: ['ignore', 'pipe', 'pipe', ...names.map(() => 'pipe' as const)],
      // Without a terminal, so that the CLI asks nobody.
      detached: true,
      // For a `program` that wraps the CLI.
      env: { ...process.env, HOLDFAST_MAIN: MAIN },
    });
    const [, out, err, ...pipes] = child.stdio as unknown as [null, Readable, Readable, ...Writable[]];
    for (const [i, pipe] of pipes.entries()) {
      pipe.on('error', () => undefined);
      pipe.end(`${secrets[names[i] as string]}\n`);
    }
    const texts = { out: '', err: '' };
    out.on('data', (chunk: Buffer) => {
      texts.out += chunk.toString();
    });
    err.on('data', (chunk: Buffer) => {
      texts.err += chunk.toString();
    });
    const ended = new Promise<Ran>((resolve, reject) => {
      child.on('error', reject);
      child.on('close', (code) => resolve({ code: code ?? 1, ...texts }));
    });
    return { child, ended };
  }

  /** @throws what the CLI wrote, unless it ended with 0, or is a `status` that reports a key at risk */
  async json<T>(args: readonly string[], secrets?: Secrets): Promise<T> {
    const { code, out, err } = await this.run([...args, '--json'], secrets);
    if (code !== 0 && !(args[0] === 'status' && code === 10))
      throw new Error(`${args.join(' ')}: ${code}: ${err}`);
    return JSON.parse(out) as T;
  }
}
