/** Serves the app of app-program.ts and a storage, and opens the app in a tab. */
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { buildSync } from 'esbuild';
import express from 'express';
import type { Page } from 'playwright-core';
import type { HistoryStorage } from '../../../src/client/history.ts';
import type { Commands, Design } from './app-program.ts';

const SQLITE = join(
  dirname(fileURLToPath(import.meta.resolve('@sqlite.org/sqlite-wasm/package.json'))),
  'dist',
);

const PAGE = '<script type=module src=/app.js></script>';
/** Passes each command to a worker. */
const PAGE_WITH_WORKER = `<script type=module>
  const worker = new Worker('/app.js', { type: 'module' });
  globalThis.run = (command) => new Promise((resolve, reject) => {
    const { port1, port2 } = new MessageChannel();
    port1.onmessage = ({ data: { result, error } }) => (error ? reject(new Error(error)) : resolve(result && JSON.parse(result)));
    worker.postMessage(command, [port2]);
  });
</script>`;

const needsWorker = ({ kind }: Design): boolean => kind.startsWith('opfs');

export const pageOf = (design: Design): string => (needsWorker(design) ? PAGE_WITH_WORKER : PAGE);

const bundles = new Map<string, string | undefined>();

const bundleOf = (file: string) =>
  bundles.getOrInsertComputed(
    file,
    () =>
      buildSync({ entryPoints: [file], bundle: true, format: 'esm', write: false, logLevel: 'error' })
        .outputFiles[0]?.text,
  );

/** Serves a program, which /page runs in the page, and /worker in a worker. */
export function siteOf(program: string) {
  return express()
    .use((_, response, next) => {
      // SQLite's back end `opfs` needs these.
      response.set({
        'cross-origin-opener-policy': 'same-origin',
        'cross-origin-embedder-policy': 'require-corp',
      });
      next();
    })
    .use('/sqlite', express.static(SQLITE, { maxAge: '1h' }))
    .get('/app.js', (_, response) => response.type('js').send(bundleOf(program)))
    .get('/page', (_, response) => response.send(PAGE))
    .get('/worker', (_, response) => response.send(PAGE_WITH_WORKER));
}

/** Serves the app of app-program.ts, and the storage below /bucket. */
export function serverOf(storage: HistoryStorage, beforeRequest: () => unknown = () => undefined) {
  return siteOf(join(import.meta.dirname, 'app-program.ts')).use(
    '/bucket',
    express.raw({ type: () => true, limit: '8mb' }),
    async (request, response) => {
      await beforeRequest();
      const { method, query, body = new Uint8Array() } = request;
      const name = request.path.slice(1);
      if (name === '') return response.json(await storage.list(String(query['prefix']), {}));
      if (method !== 'GET')
        return response.send(
          await (method === 'PUT' ? storage.put(name, body, {}) : storage.delete(name, {})),
        );
      const bytes = await storage.get(
        name,
        { offset: Number(query['offset']), length: Number(query['length']) },
        {},
      );
      return bytes ? response.end(bytes) : response.sendStatus(404);
    },
  );
}

/** The commands of an app that runs in a browser. */
export type RemoteApp = {
  [Name in keyof Commands]: (
    ...given: Parameters<Commands[Name]>
  ) => Promise<Awaited<ReturnType<Commands[Name]>>>;
};

export type Tab = RemoteApp & { readonly page: Page };

export const urlOf = (origin: string, design: Design): string =>
  `${origin}/${needsWorker(design) ? 'worker' : 'page'}`;

/** Starts the app in a page that has loaded `urlOf`. */
export async function startApp<T extends { evaluate(expression: string): Promise<unknown> }>(
  page: T,
  design: Design,
): Promise<RemoteApp & { readonly page: T }> {
  const commandOf =
    (name: string) =>
    (...given: unknown[]) =>
      page.evaluate(`run(${JSON.stringify([name, given])})`);
  // With a member `then`, the app would count as a promise.
  const get = (own: object, name: string) =>
    ['page', 'then'].includes(name) ? Reflect.get(own, name) : commandOf(name);
  const app = new Proxy({ page }, { get }) as RemoteApp & { page: T };
  await app.start(design);
  return app;
}

/** Loads the app, in a worker if it has SQLite, and starts it. */
export async function openTab(page: Page, origin: string, design: Design): Promise<Tab> {
  await page.goto(urlOf(origin, design), { timeout: 0 });
  return startApp(page, design);
}
