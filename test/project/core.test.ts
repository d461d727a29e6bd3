/**
 * All that a node's core can load runs beside the PIN. These lists make each addition a decision.
 * `npm run core` prints the counts.
 */

import { spawnSync } from 'node:child_process';
import { readFileSync, rmSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, expect, test } from 'vitest';
import { linkedCopy } from '../../scripts/packages/link.ts';
import { coreFiles, packageOf } from '../../scripts/release/core.ts';

const PACKAGES = [
  '@noble/curves',
  '@noble/hashes',
  '@scure/base',
  '@tufjs/canonical-json',
  'jose',
  'pkcs11js',
  'shamir-secret-sharing',
  'valibot',
];

/** A path that ends in a slash allows the files of that folder, but not its subfolders. */
const OURS = [
  'src/appliance/core.ts',
  'src/appliance/counters/',
  'src/node/cli/core.ts',
  'src/node/cli/run.ts',
  'src/platform/terminal/error-codes.ts',
  'src/platform/terminal/error-text.ts',
  'src/hsm/foreground.ts',
  'src/cli/main.ts',
  'src/platform/terminal/report.ts',
  'src/platform/',
  'src/platform/files/',
  'src/platform/http/message-signatures.ts',
  'src/platform/openssl/',
  'src/protocol/base/',
  'src/protocol/base/text/',
  'src/protocol/codec/',
  'src/protocol/fleet/',
  'src/protocol/oprf/',
  'src/protocol/quorum/',
  'src/protocol/quorum/coordinator/gather.ts',
  'src/protocol/quorum/coordinator/rejoin.ts',
  'src/protocol/quorum/member/',
  'src/protocol/quorum/resync/',
  'src/protocol/registration/',
  'src/protocol/statements/',
  'src/protocol/tlog/',
  'src/protocol/trust/',
];

/** What a release runs: the sources, with each import leading to the file that has the name. */
const root = linkedCopy(join(import.meta.dirname, '../..'));
afterAll(() => rmSync(root, { recursive: true }));
const files = coreFiles(root, 'ts');
const ours = files.filter((file) => packageOf(file) === undefined);

test('the core loads exactly the allowed packages, with those that they load', () => {
  const folders = new Set(files.flatMap((file) => packageOf(file) ?? []));
  expect([...folders].map((folder) => folder.replace('node_modules/', '')).sort()).toEqual(PACKAGES);
});

test('the core loads only its own folders and the allowed files of others', () => {
  const isAllowed = (file: string) =>
    /^src\/(node\/core|hsm\/(counters|pin|pkcs11))\//.test(file) ||
    [file, `${dirname(file)}/`].some((path) => OURS.includes(path));
  expect(ours.filter((file) => !isAllowed(file))).toEqual([]);
});

test('the core names no module and no thread by a computed path, which the lists would miss', () => {
  const computed =
    /\bimport\((?!'[^']+'\))|createRequire\((?!import\.meta\.url\)\(')|new Worker\((?!new URL\(')/;
  const sources = ours.filter((file) => file.endsWith('.ts'));
  expect(sources.filter((file) => computed.test(readFileSync(join(root, file), 'utf8')))).toEqual([]);
});

/** Starts a core as far as it gets without a configuration, by when it has loaded all its code. */
function loadedByCore(env: NodeJS.ProcessEnv): string[] {
  const program = `
    import { registerHooks } from 'node:module';
    registerHooks({ load: (url, context, next) => (console.log(url), next(url, context)) });
    await import('./src/cli/main.ts');
    // It refuses to run outside of a thread, but only after its imports.
    await import('./src/hsm/pkcs11/worker.ts').catch(() => undefined);`;
  const command = ['holdfast', 'node', 'core', '--config', 'missing.json'];
  const { stdout, stderr } = spawnSync(
    process.execPath,
    ['--preserve-symlinks', '--input-type=module', '--eval', program, ...command],
    { cwd: root, encoding: 'utf8', env: { ...process.env, ...env } },
  );
  expect(stderr).toContain('missing.json');
  const loaded = (stdout.match(/^file:.*/gm) ?? []).map((url) => relative(root, fileURLToPath(url)));
  expect(loaded).toEqual(
    expect.arrayContaining(['src/hsm/counters/open-counters.ts', 'node_modules/pkcs11js/index.js']),
  );
  return loaded;
}

test('Node loads no other file for an ordinary core and its threads, and none of the appliance', () => {
  const loaded = loadedByCore({});
  expect(loaded.filter((file) => !files.includes(file))).toEqual([]);
  expect(loaded.filter((file) => file.startsWith('src/appliance/'))).toEqual([]);
});

test('on an appliance, the core loads the TPM-anchored counters, and no file that is not listed', () => {
  const loaded = loadedByCore({ HOLDFAST_ANCHOR: join(root, 'anchor') });
  expect(loaded).toContain('src/appliance/counters/anchored-counters.ts');
  expect(loaded.filter((file) => !files.includes(file))).toEqual([]);
});
