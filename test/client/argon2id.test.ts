/**
 * Tests that Argon2id in a browser gives the same bytes as Node's, whatever the browser or the app's bundler
 * lacks.
 */
import { argon2Sync, randomBytes } from 'node:crypto';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buildSync } from 'esbuild';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { launchBrowsers } from '../../scripts/pages/browser.ts';
import { buildVaultPage, withUrls } from '../../scripts/pages/vault.ts';

const PROJECT = join(import.meta.dirname, '../..');
const BUSY_MS = 300_000;
const KDF = { kind: 'argon2id', memoryKiB: 20_000, passes: 2, parallelism: 4 };
const folder = mkdtempSync(join(tmpdir(), 'holdfast-argon2id-'));
let browser: Browser;
let script: string;

beforeAll(async () => {
  buildVaultPage(PROJECT, folder);
  const contents = `import { browserArgon2id } from './src/client/platforms/browser/index.ts'; globalThis.hash = browserArgon2id;`;
  const { outputFiles } = buildSync({
    stdin: { contents, resolveDir: PROJECT },
    bundle: true,
    format: 'esm',
    write: false,
  });
  script = withUrls(outputFiles[0]?.text ?? '');
  browser = await launchBrowsers();
}, BUSY_MS);
afterAll(async () => {
  await browser?.close();
  rmSync(folder, { recursive: true });
}, BUSY_MS);

/** Counts the modules that run on the page's own thread. */
const WATCH = `globalThis.modules = 0; const { instantiate } = WebAssembly;
  WebAssembly.instantiate = (...given) => instantiate(...given).finally(() => { modules += 1; });`;

it.each([
  { lacks: 'nothing', missing: [], onPage: 0 },
  { lacks: 'the worker', missing: ['argon2id-worker.js'], onPage: 1 },
  { lacks: 'workers', missing: [], before: 'delete globalThis.Worker', onPage: 1 },
  { lacks: 'SIMD', missing: ['argon2.wasm'], onPage: 0 },
  {
    lacks: 'WebAssembly',
    missing: [],
    before: 'delete globalThis.Worker; delete globalThis.WebAssembly',
    onPage: 0,
  },
])(
  "browserArgon2id is correct under the web client's content security policy if the page lacks $lacks",
  async ({ missing, before = '', onPage }) => {
    const context = await browser.newContext();
    const asked: string[] = [];
    await context.route('**/*', (route) => {
      const name = new URL(route.request().url()).pathname.slice(1) || 'index.html';
      asked.push(name);
      if (name === 'vault.js') return route.fulfill({ body: script, contentType: 'text/javascript' });
      if (!readdirSync(folder).includes(name) || missing.includes(name as never))
        return route.fulfill({ status: 404 });
      return route.fulfill({ path: join(folder, name) });
    });
    const page = await context.newPage();
    await page.goto('https://vault.localhost/', { timeout: 0 });
    const [message, nonce] = [randomBytes(32), randomBytes(16)];
    const given = `Uint8Array.of(${[...message]}), Uint8Array.of(${[...nonce]}), ${JSON.stringify(KDF)}`;
    const found = await page.evaluate(
      `${WATCH}; ${before}; hash(${given}).then((tag) => [[...tag], modules])`,
    );
    const expected = argon2Sync('argon2id', { ...KDF, memory: KDF.memoryKiB, message, nonce, tagLength: 32 });
    // With the fallback there would be three modules: the refused one, Argon2 and BLAKE2b.
    expect(found).toEqual([[...expected], onPage]);
    expect(asked).toContain('argon2.wasm');
    await context.close();
  },
  BUSY_MS,
);
