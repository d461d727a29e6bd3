/**
 * The packed SDK in apps that Vite, webpack and esbuild build without a configuration file, in Chromium. The apps are in
 * web-app. They reach a trial fleet from their own origin, as docs/integrate/browsers.md says.
 *
 * @needs packages
 */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import type { Server } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import express from 'express';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { launchBrowsers } from '../../scripts/pages/browser.ts';
import { freePorts } from '../../src/operator/local/ports.ts';
import { holdfast } from '../cli/holdfast.ts';
import { TestFleet } from '../e2e/fleet.ts';
import { end } from '../end.ts';
import { BIN, INSTALL_MS, install, npmEnvironment, PROJECT, TOOLS, tarball } from './installed.ts';

const BUSY_MS = 900_000;
const PASSCODE = '83120465';
/** The web client's policy, except that the trial fleet has no HTTPS. */
const STRICT =
  "default-src 'none'; script-src 'self' 'wasm-unsafe-eval'; worker-src 'self'; connect-src 'self' http://localhost:* http://127.0.0.1:*";
/** Strings of `Backups`, of the history below it, and of its files in a browser. */
const OF_BACKUPS = ['holdfast_marks', 'CompressionStream', 'createWritable'];

const project = mkdtempSync(join(tmpdir(), 'holdfast-bundlers-'));
let fleet: TestFleet;
let browser: Browser;
let server: Server;
let profile: object;
let [origin, devOrigin, otherOrigin] = ['', '', ''];
let policy: string | undefined;
let users = 0;

beforeAll(async () => {
  install([tarball('@holdfast/client')], project);
  for (const name of ['dexie', 'dexie-export-import', '@sqlite.org/sqlite-wasm'])
    cpSync(join(PROJECT, 'node_modules', name), join(project, 'node_modules', name), { recursive: true });
  cpSync(join(import.meta.dirname, 'web-app'), project, { recursive: true });
  const [port, devPort] = await freePorts(2);
  origin = `http://127.0.0.1:${port}`;
  otherOrigin = `http://localhost:${port}`;
  devOrigin = `http://127.0.0.1:${devPort}`;
  server = express()
    .use((_, response, next) => {
      if (policy !== undefined) response.set('content-security-policy', policy);
      // SQLite's back end `opfs` needs these.
      response.set('cross-origin-opener-policy', 'same-origin');
      response.set('cross-origin-embedder-policy', 'require-corp');
      next();
    })
    .use(express.static(join(project, 'dist')))
    // As the servers of single-page apps do, it answers any other address with the page.
    .use((_, response) => response.sendFile(join(project, 'dist/index.html')))
    .listen(Number(port), '127.0.0.1');
  await once(server, 'listening');
  fleet = await TestFleet.up(3);
  const { code, err } = await up('--origin', `${origin}/notes/`, '--origin', devOrigin);
  expect(code, err).toBe(0);
  profile = JSON.parse(readFileSync(join(fleet.folder, 'app-profile.json'), 'utf8'));
  browser = await launchBrowsers();
}, INSTALL_MS);

afterAll(async () => {
  await browser?.close();
  server?.close().closeAllConnections();
  await fleet?.down();
  rmSync(project, { recursive: true, force: true });
});

const up = (...options: string[]) => holdfast('dev', 'up', '--pinned', '--dir', fleet.folder, ...options);
const newUser = () => ({ profile, userId: `user-${++users}` });
const pageWith = (script: string) => `<!doctype html><script type="module" src="/${script}"></script>`;

/** Runs the commands with the app's main script in `$APP`. They must fill `dist`. */
async function build(commands: string, app: string): Promise<void> {
  rmSync(join(project, 'dist'), { recursive: true, force: true });
  writeFileSync(join(project, 'index.html'), pageWith(app));
  const { PATH, ...others } = npmEnvironment();
  // Vitest's `NODE_ENV` would make a development build.
  const env = { ...others, PATH: `${PATH}:${TOOLS}/.bin`, APP: app, NODE_ENV: undefined };
  await promisify(execFile)('sh', ['-ec', commands], { cwd: project, env });
}

const COPY_PAGE = 'cp index.html dist';
const VITE = 'vite build';
const WEBPACK = `webpack ./$APP; cp dist/main.js dist/$APP; ${COPY_PAGE}`;
const ESBUILD = `esbuild $APP --bundle --outdir=dist; ${COPY_PAGE}`;
const ESBUILD_SPLIT = `esbuild $APP --bundle --format=esm --splitting --outdir=dist; ${COPY_PAGE}`;
const COPY_WORKER = 'cp node_modules/@holdfast/client/argon2id-worker.js dist';

async function newDevice(url = origin): Promise<Page> {
  const context = await browser.newContext();
  onTestFinished(() => context.close());
  const page = await context.newPage();
  await page.goto(url, { timeout: 0 });
  return page;
}

/** Notes the longest pause of the page's timers, and counts the hashes that workers have delivered. */
const WATCH = `globalThis.seen = { pauseMs: 0, hashesOfWorkers: 0 };
  let lastMs = performance.now();
  globalThis.tick = () => {
    seen.pauseMs = Math.max(seen.pauseMs, Math.round(performance.now() - lastMs));
    lastMs = performance.now();
  };
  setInterval(tick, 4);
  globalThis.Worker = class extends Worker {
    constructor(...given) {
      super(...given);
      this.addEventListener('message', ({ data }) => (seen.hashesOfWorkers += data?.length === 32));
    }
  };`;

/** Turns backups on, and watches a second device while it unlocks. */
async function unlockWatched(url = origin): Promise<{ pauseMs: number; hashesOfWorkers: number }> {
  const account = `openAccount(${JSON.stringify(newUser())})`;
  const method = JSON.stringify({ passcode: PASSCODE });
  const [first, second] = [await newDevice(url), await newDevice(url)];
  expect(await first.evaluate(`${account}.turnOn(${method})`)).toMatchObject({ kind: 'done' });
  expect(await second.evaluate(`${WATCH} ${account}.unlock(${method})`)).toMatchObject({ kind: 'done' });
  return second.evaluate('tick(), seen');
}

async function expectRestores(call: 'withDexie' | 'withSqlite', vfs?: string, url = origin): Promise<void> {
  const job = { ...newUser(), passcode: PASSCODE, vfs };
  for (const one of [{ ...job, note: 'Buy milk' }, job]) {
    const page = await newDevice(url);
    expect(await page.evaluate(`${call}(${JSON.stringify(one)})`)).toEqual(['done', 'done', 'Buy milk']);
  }
}

function stringsOfBackups(): string[] {
  const scripts = globSync(join(project, 'dist/**/*.js')).map((file) => readFileSync(file, 'utf8'));
  return OF_BACKUPS.filter((string) => scripts.some((script) => script.includes(string)));
}

describe('an app that uses only the account has no `Backups`, and hashes in a worker', {
  timeout: BUSY_MS,
}, () => {
  it.for([
    ['Vite and a strict policy', VITE, STRICT],
    ['webpack and a strict policy', WEBPACK, STRICT],
    ['esbuild', ESBUILD, undefined],
    ['esbuild and a policy that allows blob:', ESBUILD_SPLIT, STRICT.replace('worker-src', '$& blob:')],
    ['esbuild, a strict policy and the copied worker', `${ESBUILD_SPLIT}; ${COPY_WORKER}`, STRICT],
  ] as const)('with %s', async ([, commands, itsPolicy], { annotate }) => {
    await build(commands, 'only-account.js');
    expect(stringsOfBackups()).toEqual([]);
    policy = itsPolicy;
    const { pauseMs, hashesOfWorkers } = await unlockWatched();
    await annotate(`longest pause: ${pauseMs} ms`);
    expect(hashesOfWorkers).toBe(1);
  });
});

it('a page that may start no worker still unlocks', { timeout: BUSY_MS }, async ({ annotate }) => {
  await build(ESBUILD, 'only-account.js');
  policy = STRICT;
  const { pauseMs, hashesOfWorkers } = await unlockWatched();
  await annotate(`longest pause: ${pauseMs} ms`);
  expect(hashesOfWorkers).toBe(0);
});

describe('an app backs up and restores Dexie in its page, and SQLite in a worker', {
  timeout: BUSY_MS,
}, () => {
  const withSqlite = `esbuild $APP sqlite-worker.js --bundle --format=esm --outdir=dist; ${COPY_PAGE}
    cp node_modules/@sqlite.org/sqlite-wasm/dist/sqlite3.wasm dist
    cp node_modules/@sqlite.org/sqlite-wasm/dist/sqlite3-opfs-async-proxy.js dist`;

  it.for([
    ['Vite', VITE],
    ['webpack', WEBPACK],
    ['esbuild', withSqlite],
  ] as const)('with %s', async ([, commands]) => {
    await build(commands, 'with-backups.js');
    expect(stringsOfBackups()).toEqual(OF_BACKUPS);
    policy = STRICT;
    await expectRestores('withDexie');
    await expectRestores('withSqlite', 'opfs-sahpool');
    await expectRestores('withSqlite', 'opfs');
  });
});

it("both apps work in Vite's development server", { timeout: BUSY_MS }, async ({ annotate }) => {
  writeFileSync(join(project, 'index.html'), pageWith('only-account.js'));
  writeFileSync(join(project, 'backups.html'), pageWith('with-backups.js'));
  const args = ['--host', '127.0.0.1', '--port', new URL(devOrigin).port];
  const vite = spawn(join(BIN, 'vite'), args, {
    cwd: project,
    env: npmEnvironment(),
    stdio: ['ignore', 'inherit', 'inherit'],
  });
  onTestFinished(() => end(vite));
  await vi.waitFor(() => fetch(devOrigin), { timeout: BUSY_MS, interval: 250 });
  const { pauseMs, hashesOfWorkers } = await unlockWatched(devOrigin);
  await annotate(`longest pause: ${pauseMs} ms`);
  expect(hashesOfWorkers).toBe(1);
  await expectRestores('withDexie', undefined, `${devOrigin}/backups.html`);
  await expectRestores('withSqlite', 'opfs-sahpool', `${devOrigin}/backups.html`);
});

it('a trial fleet answers only the origins that `dev up` got, and keeps them', {
  timeout: BUSY_MS,
}, async () => {
  const config = () => readFileSync(join(fleet.folder, 'node-1/node.json'), 'utf8');
  const before = config();
  for (const wrong of ['localhost:5173', '*', 'http://*.example.org'])
    expect((await up('--origin', wrong)).err).toContain("Expected your app's address");
  expect(await up('--origin', origin)).toMatchObject({ code: 0 });
  expect(config()).toBe(before);

  await build(ESBUILD, 'only-account.js');
  policy = undefined;
  const { accounts, webClient } = profile as { accounts: string; webClient: string };
  const node = `${webClient}/relay/${new URL(String(fleet.entry.fleets[0]?.nodes[0]?.url)).host}/v1/status`;
  const reach = `Promise.allSettled([fetch('${accounts}/login?user=dana'), fetch('${node}', { method: 'POST' })])
    .then((all) => all.map(({ status }) => status))`;
  expect(await (await newDevice(origin)).evaluate(reach)).toEqual(['fulfilled', 'fulfilled']);
  expect(await (await newDevice(otherOrigin)).evaluate(reach)).toEqual(['rejected', 'rejected']);
});
