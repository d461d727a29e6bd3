/**
 * The host of docs/spec/embedded.md, in version 1, around the shell of a bare engine. Messages are lines of its standard
 * input and output.
 *
 * @needs engines
 */
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout } from 'node:timers/promises';
import { onTestFinished } from 'vitest';
import { bundleEmbedded } from '../../../scripts/packages/embedded.ts';
import type { Fetch } from '../../../src/client/index.ts';
import { nativeArgon2id } from '../../../src/client/node/index.ts';

const ROOT = join(import.meta.dirname, '../../..');
const QJS = join(ROOT, 'node_modules/.quickjs/bin/qjs');

/** Each shell's way to read a line, and to come back when all promises have settled. */
export const ENGINES = {
  JavaScriptCore: { command: ['jsc'], read: 'readline()', later: 'setTimeout', flush: '', isThere: true },
  QuickJS: {
    command: [QJS, '--std'],
    read: 'std.in.getline()',
    later: 'os.setTimeout',
    flush: 'std.out.flush()',
    isThere: existsSync(QJS),
  },
} as const;

const ascii = (value: unknown): string =>
  JSON.stringify(value).replace(/[^ -~]/g, (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, '0')}`);

type Handlers = Readonly<Record<string, (...params: never[]) => unknown>>;

/** @returns a function that makes one request, and throws the error of its reply */
export function startEngine(name: keyof typeof ENGINES, folder: string, fetch: Fetch, own: Handlers) {
  const { command, read, later, flush } = ENGINES[name];
  const file = join(folder, `${name}.js`);
  writeFileSync(
    file,
    `const later = ${later}; let pool = '${randomBytes(32_768).toString('hex')}';
    globalThis.holdfastHost = {
      random(length) { const digits = pool.slice(0, 2 * length); pool = pool.slice(2 * length); return digits; },
      send(message) { print(message); ${flush} },
    };
    ${bundleEmbedded(ROOT)}
    (function next() { const line = ${read}; if (line) { Holdfast.receive(line); later(next, 0); } })();`,
  );
  const engine = spawn(command[0], [...command.slice(1), file], { stdio: ['pipe', 'pipe', 'inherit'] });
  onTestFinished(() => void engine.kill());
  // Timers of the SDK may end after it.
  engine.stdin.on('error', () => undefined);
  const send = (message: object) => engine.stdin.write(`${ascii({ jsonrpc: '2.0', ...message })}\n`);
  const texts = new Map<string, string>();
  const bytes = (text: string) => Buffer.from(text, 'base64url');
  const handlers: Handlers = {
    sleep: (ms: number) => setTimeout(ms, null, { ref: false }),
    getItem: (item: string) => texts.get(item),
    setItem: (item: string, text: string) => void texts.set(item, text),
    argon2id: async (given: {
      password: string;
      salt: string;
      memoryKiB: number;
      passes: number;
      parallelism: number;
    }) =>
      Buffer.from(
        await nativeArgon2id(bytes(given.password), bytes(given.salt), { kind: 'argon2id', ...given }),
      ).toString('base64url'),
    http: async ({ url, ...init }: { url: string }) => {
      const response = (await fetch(url, init)) as Response;
      return {
        status: response.status,
        headers: Object.fromEntries(response.headers),
        body: await response.text(),
      };
    },
    ...own,
  };
  const waiting = new Map<number, PromiseWithResolvers<unknown>>();
  const output: string[] = [];
  const lines = createInterface({ input: engine.stdout });
  lines.on('close', () => {
    for (const { reject } of waiting.values()) reject(new Error(`${name} ended early: ${output.join('\n')}`));
  });
  lines.on('line', (line) => {
    if (!line.startsWith('{')) return void output.push(line);
    const { id, method, params, result, error } = JSON.parse(line);
    if (method === undefined)
      return error ? waiting.get(id)?.reject(error) : waiting.get(id)?.resolve(result);
    void (async () => ({ result: (await handlers[method]?.(...(params as never[]))) ?? null }))()
      .catch((cause: unknown) => ({ error: { code: -32_000, message: String(cause) } }))
      .then((reply) => send({ id, ...reply }));
  });
  return (method: string, ...params: unknown[]): Promise<unknown> => {
    const reply = Promise.withResolvers<unknown>();
    waiting.set(waiting.size, reply);
    send({ id: waiting.size - 1, method, params });
    return reply.promise;
  };
}
