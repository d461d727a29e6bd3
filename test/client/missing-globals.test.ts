/**
 * Tests that the SDK loads whichever global a platform lacks. Each use then works, or fails with a final
 * error that names the global.
 */
import './fast-signatures.ts';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { createContext, runInContext, Script } from 'node:vm';
import { buildSync } from 'esbuild';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { planOf } from '../../scripts/packages/packages.ts';
import { MemoryFleet } from '../../src/client/platforms/testing/index.ts';
import { verifyP256 } from '../../src/protocol/exports/statements.ts';

const PROJECT = join(import.meta.dirname, '../..');
const contents = `
  export * as browser from './src/client/platforms/browser/main.ts';
  export * as portable from './src/client/index.ts';
  export * as histories from './src/client/history.ts';
  export * as notices from './src/client/platforms/backend/notices/index.ts';
  export * as testing from './src/client/platforms/testing/index.ts';
  export { clientKeyOf, generateClientKey } from './src/client/vault/login/client-key.ts';
  export { utf8 } from './src/protocol/base/bytes.ts';`;
const { outputFiles } = buildSync({
  stdin: { contents, resolveDir: PROJECT },
  bundle: true,
  write: false,
  globalName: 'sdk',
  // Keep unused code, as Jest and Metro do.
  treeShaking: false,
  ignoreAnnotations: true,
  logLevel: 'error',
});
const script = new Script(outputFiles[0]!.text);

/** The globals that Node adds to the language. */
const WEB = Object.getOwnPropertyNames(globalThis).filter(
  (name) =>
    /^([A-Z]\w+[a-z]|URL|atob|btoa|performance|navigator|(set|clear)Timeout|queueMicrotask|structuredClone)$/.test(
      name,
    ) && runInContext(`typeof ${name} === 'undefined'`, createContext()),
);

function platformWithout(missing: readonly string[], fetch: unknown = globalThis.fetch) {
  const present = <T extends object>(all: T, prefix = '') =>
    Object.fromEntries(Object.entries(all).filter(([name]) => !missing.includes(prefix + name)));
  const web = Object.fromEntries(WEB.map((name) => [name, Reflect.get(globalThis, name)]));
  const members = { subtle: crypto.subtle, getRandomValues: crypto.getRandomValues.bind(crypto) };
  const context = createContext(present({ ...web, Uint8Array, fetch, crypto: present(members, 'crypto.') }));
  script.runInContext(context);
  return context;
}

const STORE = `const key = portable.generateKey();
  await vault.store('größer 830947', key);
  if ((await vault.recover('größer 830947')).key !== key) throw new Error('another key');`;
const REQUESTS = ['URL', 'AbortController', 'setTimeout', 'clearTimeout', 'fetch'];
const RANDOM = ['crypto', 'crypto.getRandomValues'];
const LEARN = `{ ...options, profile: { tenant: 'test', root: '{}', urls: ['https://node.invalid'] } }`;

/** Each test program, and the globals that it needs. */
const USES: Record<string, readonly [string, readonly string[]]> = {
  connect: [`const vault = await portable.connect(options); ${STORE}`, [...REQUESTS, ...RANDOM]],
  'connect in a browser': [
    `const vault = await browser.connect(options); ${STORE}`,
    [...REQUESTS, ...RANDOM],
  ],
  'a backup account': [
    `const account = browser.openBackupAccount({ ...options, userId: 'dana', keyStore: portable.memoryTexts() });
     const { kind, message } = await account.turnOn({ passcode: 'größer 830947' });
     if (kind !== 'done') throw new Error(message);`,
    [...REQUESTS, ...RANDOM],
  ],
  generateKey: ['portable.generateKey()', RANDOM],
  generateClientKey: ['await sdk.generateClientKey()', ['crypto']],
  'a history': [
    `const history = histories.openHistory({ key: '${'ab'.repeat(32)}', storage: histories.memoryStorage() });
     await history.backup([{ name: 'größer', data: new Uint8Array(5000) }], { marks: ['the first of its marks'] });
     await (await history.open()).read('größer');`,
    [...RANDOM, 'crypto.subtle', 'CompressionStream', 'DecompressionStream'],
  ],
};

async function outcomeOf(program: string, missing: readonly string[]) {
  const { fetch, ...options } = { ...new MemoryFleet().optionsFor('dana'), verify: verifyP256 };
  const context = Object.assign(platformWithout(missing, fetch), { options });
  const run = `(async ({ browser, portable, histories, testing }) => { ${program} })(sdk)`;
  return runInContext(run, context).then(
    () => 'works',
    (error: { code?: string; message: string }) =>
      `${context['sdk'].portable.isRetryable(error) ? 'retryable ' : ''}${error.code}: ${error.message}`,
  );
}

const naming = (name: string) => expect.stringMatching(new RegExp(`^configuration: .*\\b${name}\\b`));

describe.each(Object.entries(USES))('%s', (_, [program, needs]) => {
  it.each(needs)('fails with an error that names %s if that global is missing', async (name) => {
    expect(await outcomeOf(program, [name])).toEqual(naming(name));
  });

  it('works if all globals that it does not need are missing', async () => {
    const others = [...WEB, 'fetch', ...(needs.includes('crypto.subtle') ? [] : ['crypto.subtle'])];
    const missing = others.filter((name) => !needs.includes(name));
    expect(await outcomeOf(program, missing)).toBe('works');
  });
});

it.each([
  ['indexedDB', 'await browser.connect({ ...options, storage: undefined })'],
  ['fetch', `await portable.connect(${LEARN})`],
  [
    'indexedDB',
    `await browser.openBackupAccount({ ...options, userId: 'dana' }).turnOn({ passcode: '830947' })`,
  ],
  ['crypto.subtle', 'await sdk.clientKeyOf({})'],
  ['Response', `await new testing.MemoryFleet().connect('dana')`],
  ['Headers', `await new testing.MemoryFleet().connect('dana')`],
  ['URL', `await portable.connect(${LEARN})`],
  ['fetch', `await histories.serverStorage({ url: 'https://app.invalid' }).list('', {})`],
  [
    'fetch',
    `const claims = { iss: 'test', sub: 'dana', exp: 2e9 };
     const login = ({ nonce }) => 'e30.' + btoa(JSON.stringify({ ...claims, nonce })).replace(/=/g, '') + '.';
     await portable.connect({ ...options, login, profile: { ...options.profile, exchange: 'https://exchange.invalid' } })`,
  ],
])('the error names the missing global %s in: %s', async (name, program) => {
  expect(await outcomeOf(program, [name])).toEqual(naming(name));
});

it('utf8 encodes strings the same with and without TextEncoder', async () => {
  const { utf8 } = platformWithout(['TextEncoder'])['sdk'];
  const encodes = (text: string) => void expect(utf8(text)).toEqual(new TextEncoder().encode(text));
  await fc.assert(fc.property(fc.string({ unit: 'binary' }), encodes), { examples: [['%41 100%']] });
});

it.each(Object.values(planOf('@holdfast/client').entries))(
  '%s loads without TextEncoder and TextDecoder',
  (file) => {
    const program = `delete globalThis.TextEncoder; delete globalThis.TextDecoder; await import('./${file}');`;
    const args = ['--no-warnings', '--input-type=module', '--eval', program];
    expect(spawnSync(process.execPath, args, { cwd: PROJECT, encoding: 'utf8' })).toMatchObject({
      stderr: '',
      status: 0,
    });
  },
);
