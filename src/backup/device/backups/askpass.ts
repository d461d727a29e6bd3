/**
 * Runs another program, and gives passwords to it and its child processes. No password appears in an argument
 * or a file. Instead, each program gets a command that prints its password. That command asks this process
 * through a socket that only the user can open.
 */
import { spawn } from 'node:child_process';
import { accessSync, constants, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { homedir, constants as system, tmpdir } from 'node:os';
import { basename, delimiter, join } from 'node:path';
import { fail, HoldfastError, type Secret } from '#protocol/base';

/** Sends its argument to the socket, and prints the answer. */
const CLIENT_SCRIPT = `const s = require('net').connect(process.argv[1], () => s.end(process.argv[2] ?? '')); s.pipe(process.stdout);`;

/** Quotes a word for a POSIX shell. */
export const quoted = (word: string): string => `'${word.replaceAll("'", `'\\''`)}'`;

/**
 * Runs a program, and serves passwords to it and its child processes.
 * @param passwordFor returns the password of a tool
 * @param scripts wrapper scripts, keyed by the name of the program that each replaces
 * @param environment returns the program's environment; `command` prints the password of the tool that is its
 * argument
 * @returns the program's exit code
 * @throws `configuration` if there is no such program
 */
export async function runWithPasswords(
  [program, ...args]: readonly [string, ...string[]],
  passwordFor: (tool: string) => Secret<string>,
  scripts: Readonly<Record<string, string>>,
  environment: (command: string) => NodeJS.ProcessEnv,
): Promise<number> {
  const folder = executableTempFolder();
  const socket = join(folder, 'socket');
  const command = join(folder, 'password');
  const server = createServer({ allowHalfOpen: true }, (connection) => {
    let tool = '';
    connection.on('error', () => undefined);
    connection.setEncoding('utf8').on('data', (piece) => {
      tool += piece;
    });
    // Node's `text` consumer would close the socket after reading, before we can answer.
    connection.on('end', () => connection.end(`${passwordFor(tool).reveal()}\n`));
  });
  using cleanup = new DisposableStack();
  cleanup.defer(() => rmSync(folder, { recursive: true, force: true }));
  cleanup.defer(() => server.close());
  await new Promise<void>((resolve, reject) => server.once('error', reject).listen(socket, resolve));
  writeScript(command, `exec ${[process.execPath, '-e', CLIENT_SCRIPT, socket].map(quoted).join(' ')} "$@"`);
  for (const [name, script] of Object.entries(scripts)) writeScript(join(folder, name), script);
  const env = environment(command);
  const own = basename(program) in scripts ? join(folder, basename(program)) : program;
  return await run(own, args, { ...env, PATH: `${folder}${delimiter}${env['PATH'] ?? ''}` });
}

/**
 * Makes a folder from which programs can be executed. Hardened systems forbid that in /tmp (mount option
 * `noexec`). Only this user may look into the folder. It holds no secret, so a killed command leaves none
 * either.
 * @throws `configuration`
 */
function executableTempFolder(): string {
  for (const place of [tmpdir(), process.env['XDG_RUNTIME_DIR'], homedir()]) {
    if (place === undefined) continue;
    const folder = mkdtempSync(join(place, '.holdfast-'));
    const probe = join(folder, 'probe');
    writeScript(probe, '');
    try {
      accessSync(probe, constants.X_OK);
      return folder;
    } catch {
      rmSync(folder, { recursive: true });
    }
  }
  return fail(
    'configuration',
    'no program may run in temporary folders here: set TMPDIR to a folder where one may',
  );
}

function writeScript(path: string, text: string): void {
  writeFileSync(path, `#!/bin/sh\n${text}\n`, { mode: 0o700 });
}

function run(program: string, args: readonly string[], env: NodeJS.ProcessEnv): Promise<number> {
  return new Promise((resolve, reject) => {
    const child = spawn(program, args, { stdio: 'inherit', env });
    // A terminal sends Ctrl-C to the child too, so do not forward SIGINT. The child decides how to handle it.
    const forward = (signal: NodeJS.Signals) => void (signal === 'SIGINT' || child.kill(signal));
    const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
    for (const signal of signals) process.on(signal, forward);
    const ended = () => {
      for (const signal of signals) process.off(signal, forward);
    };
    child.once('error', (error: NodeJS.ErrnoException) => {
      ended();
      const missing = `there is no program ${program} here: install it, or pass its path`;
      reject(error.code === 'ENOENT' ? new HoldfastError('configuration', missing, {}, error) : error);
    });
    child.once('close', (code, signal) => {
      ended();
      resolve(code ?? 128 + system.signals[signal as NodeJS.Signals]);
    });
  });
}
