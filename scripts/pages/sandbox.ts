/** Starts a browser's programs in a folder of their own, and connects to the browser. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';

/** How long a command may take on a machine that is very busy. */
export const LIMIT_MS = 300_000;

/** A home folder, the proxy, and the programs that were started. All of them go with it. */
async function makeSandbox() {
  const home = mkdtempSync(join(tmpdir(), 'holdfast-browser-'));
  const proxy = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  await once(proxy, 'listening');
  const stops: (() => Promise<unknown>)[] = [];
  return {
    home,
    proxyPort: (proxy.address() as AddressInfo).port,
    start(program: string, args: readonly string[], more: NodeJS.ProcessEnv = {}) {
      const env = { PATH: process.env['PATH'], HOME: home, TMPDIR: home, XDG_RUNTIME_DIR: home, ...more };
      const child = spawn(program, args, { env, detached: true });
      const closed = once(child, 'exit');
      stops.push(async () => {
        // The whole group: a browser has many processes.
        if (child.pid && child.exitCode === null && child.signalCode === null)
          process.kill(-child.pid, 'SIGKILL');
        await closed;
      });
      return child;
    },
    async [Symbol.asyncDispose]() {
      for (const stop of stops.toReversed()) await stop();
      proxy.close();
      rmSync(home, { recursive: true, force: true, maxRetries: 10 });
    },
  };
}

export type Sandbox = Awaited<ReturnType<typeof makeSandbox>>;

export async function launch<T extends object>(
  connect: (sandbox: Sandbox) => Promise<T>,
): Promise<T & AsyncDisposable> {
  const sandbox = await makeSandbox();
  try {
    return { ...(await connect(sandbox)), [Symbol.asyncDispose]: sandbox[Symbol.asyncDispose] };
  } catch (error) {
    await sandbox[Symbol.asyncDispose]();
    throw error;
  }
}

export async function firstMatch(output: NodeJS.ReadableStream, pattern: RegExp): Promise<string> {
  let said = '';
  for await (const line of createInterface(output)) {
    said += `${line}\n`;
    const [found] = pattern.exec(line) ?? [];
    if (found === undefined) continue;
    output.resume();
    return found;
  }
  throw new Error(`the program ended: ${said}`);
}

interface Answer {
  readonly id: number;
  readonly result: never;
  readonly error?: unknown;
  readonly message?: string;
}

/**
 * Connects to the socket of WebDriver BiDi or of the DevTools protocol, whose messages are alike.
 * @returns a function that sends a command, with further members of its message, and returns the result
 */
export async function connectCommands(url: string) {
  const socket = new WebSocket(url);
  await once(socket, 'open');
  const waiting = new Map<number, (answer: Answer) => void>();
  socket.addEventListener('message', ({ data }) => {
    const answer = JSON.parse(data) as Answer;
    waiting.get(answer.id)?.(answer);
    waiting.delete(answer.id);
  });
  let sent = 0;
  return <T>(method: string, params: object, more: object = {}): Promise<T> =>
    new Promise((resolve, reject) => {
      const id = ++sent;
      const timer = setTimeout(() => reject(new Error(`${method}: no answer`)), LIMIT_MS).unref();
      waiting.set(id, ({ result, error, message }) => {
        clearTimeout(timer);
        if (error === undefined) resolve(result);
        else reject(new Error(`${method}: ${message ?? JSON.stringify(error)}`));
      });
      socket.send(JSON.stringify({ id, method, params, ...more }));
    });
}
