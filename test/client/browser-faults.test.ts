/**
 * Tests the client in Chromium with scripts that do not load, an IndexedDB that fails, and `connect` in a
 * worker.
 */
import './fast-signatures.ts';
import { basename, join } from 'node:path';
import { buildSync } from 'esbuild';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { launchBrowsers } from '../../scripts/pages/browser.ts';
import { MemoryFleet } from '../../src/client/platforms/testing/index.ts';

const PROJECT = join(import.meta.dirname, '../..');
const BUSY_MS = 300_000;
const STORE = `vault.store('830947', '${'ab'.repeat(32)}')`;
const fleet = new MemoryFleet();

const PROGRAM = `import { connect, isRetryable } from './src/client/platforms/browser/main.ts';
  const post = (path, value) => fetch(path, { method: 'POST', body: JSON.stringify(value) });
  globalThis.join = () => connect({
    profile: ${JSON.stringify(fleet.optionsFor('').profile)},
    patienceMs: ${BUSY_MS},
    fetch: (url, init) => post('/fleet', [url, { ...init, signal: undefined }]),
    login: async (request) => (await post('/login', request)).text(),
  });
  globalThis.outcome = (call) => call.then(() => 'done', (error) => (isRetryable(error) ? error.code : String(error)));
  if (!globalThis.document) onmessage = async ({ data }) => postMessage(await eval(data));`;

const { outputFiles } = buildSync({
  stdin: { contents: PROGRAM, resolveDir: PROJECT },
  bundle: true,
  splitting: true,
  format: 'esm',
  outdir: 'page',
  write: false,
  logLevel: 'error',
});
const scripts = new Map(outputFiles.map(({ path, text }) => [`/${basename(path)}`, text]));

let browser: Browser;
beforeAll(async () => {
  browser = await launchBrowsers();
}, BUSY_MS);
afterAll(() => browser?.close(), BUSY_MS);

/**
 * Opens a page for a user.
 * @param isLost tells which scripts do not load
 */
async function pageOf(user: string, isLost: (path: string) => boolean = () => false): Promise<Page> {
  const { login, fetch } = fleet.optionsFor(user);
  const context = await browser.newContext();
  onTestFinished(() => context.close());
  await context.route('**/*', async (route) => {
    const path = new URL(route.request().url()).pathname;
    const given = JSON.parse(route.request().postData() ?? 'null');
    if (path === '/')
      return route.fulfill({ contentType: 'text/html', body: '<script type=module src=/stdin.js></script>' });
    if (path === '/login') return route.fulfill({ body: await login(given) });
    if (path === '/fleet') {
      const response = (await fetch(given[0], given[1])) as Response;
      return route.fulfill({ status: response.status, body: await response.text() });
    }
    const body = scripts.get(path);
    return body === undefined || isLost(path)
      ? route.abort()
      : route.fulfill({ contentType: 'text/javascript', body });
  });
  const page = await context.newPage();
  await page.goto('https://app.localhost/', { timeout: 0 });
  return page;
}

const connected = (page: Page) => page.evaluate('outcome(join().then((it) => { globalThis.vault = it; }))');

it('store succeeds after each script has failed to load once, and checkPasscode needs no script', {
  timeout: BUSY_MS,
}, async () => {
  const asked = new Set<string>();
  let isLost = (_: string) => false;
  const page = await pageOf('dana', (path) => isLost(path));
  await connected(page);
  isLost = (path) => !asked.has(path) && Boolean(asked.add(path));
  const outcomes: unknown[] = [];
  while (outcomes.at(-1) !== 'done' && outcomes.length < 20)
    outcomes.push(await page.evaluate(`outcome(${STORE})`));
  expect(new Set(outcomes)).toEqual(new Set(['unreachable', 'done']));

  isLost = () => false;
  await page.reload({ timeout: 0 });
  isLost = () => true;
  await connected(page);
  expect(await page.evaluate(STORE.replace('store', 'checkPasscode'))).toBe(true);
});

it('the vault recovers after IndexedDB has failed at any call and closed its connection', {
  timeout: BUSY_MS,
}, async () => {
  const page = await pageOf('erin');
  await page.evaluate(`globalThis.callsLeft = Infinity;
    for (const [{ prototype }, name] of [[IDBFactory, 'open'], [IDBDatabase, 'transaction']]) {
      const real = prototype[name];
      prototype[name] = function (...given) {
        if (callsLeft-- > 0) return real.apply(this, given);
        this.close?.();
        throw new DOMException('Connection to Indexed Database server lost', 'UnknownError');
      };
    }`);
  const outcomes = new Set<unknown>();
  for (const call of ['join().then((it) => { globalThis.vault = it; })', 'vault.status()'])
    for (let at = 0, isMet = true; isMet; at += 1) {
      outcomes.add(await page.evaluate(`callsLeft = ${at}; outcome(${call})`));
      isMet = await page.evaluate('callsLeft < 0');
      expect(await page.evaluate(`callsLeft = Infinity; outcome(${call})`)).toBe('done');
    }
  expect(outcomes).toEqual(new Set(['device-storage', 'done']));
});

it('a vault in a worker stores and recovers, and waits for the calls of a tab', {
  timeout: BUSY_MS,
}, async () => {
  const page = await pageOf('finn');
  await page.evaluate(`globalThis.worker = new Worker('/stdin.js', { type: 'module' });
    globalThis.ask = (code) => new Promise((done) => { worker.onmessage = ({ data }) => done(data); worker.postMessage(code); });
    undefined`);
  const inWorker = (code: string) => page.evaluate(`ask(${JSON.stringify(code)})`);
  expect(await inWorker(`outcome(join().then((it) => { globalThis.vault = it; return ${STORE}; }))`)).toBe(
    'done',
  );

  await connected(page);
  // The tab's call keeps the lock while its request is held.
  await page.evaluate(`const real = fetch;
    const held = new Promise((done) => { globalThis.release = done; });
    new Promise((asked) => {
      globalThis.fetch = (...given) => { asked(); return held.then(() => real(...given)); };
      void vault.status();
    })`);
  const recovered = inWorker(`vault.recover('830947').then(({ kind }) => kind)`);
  const waiting = () => page.evaluate('navigator.locks.query().then(({ pending }) => pending.length)');
  await expect.poll(waiting, { timeout: 60_000 }).toBe(1);
  await page.evaluate('release()');
  expect(await recovered).toBe('opened');
});
