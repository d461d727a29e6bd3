/**
 * Bundles the programs of a checkout, once for each state of its sources. From the sources, each start spends half of
 * its time on finding and linking a thousand modules.
 *
 * Only the places that name a program by `new URL(RELATIVE_PATH, import.meta.url)` change: they lead to the
 * bundle. Every other path still leads to the checkout.
 */

import { createHash } from 'node:crypto';
import {
  copyFileSync,
  existsSync,
  globSync,
  mkdirSync,
  mkdtempDisposableSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { pathToFileURL } from 'node:url';
import { Script } from 'node:vm';
import { type BuildOptions, build } from 'esbuild';
import { asAscii } from '../packages/bundle.ts';
import { linker } from '../packages/link.ts';

const ROOT = join(import.meta.dirname, '../..');
const COMMAND = join(ROOT, 'src/cli/main.ts');
const BUNDLES = join(ROOT, '.cache/program');
const ENTRY_URL = /new URL\('(\.{1,2}\/[^']+)\.ts', import\.meta\.url\)/g;
/** Another run may be about to use a bundle of earlier sources. */
const KEEP_MS = 3 * 3_600_000;

export type Sources = ReadonlyMap<string, string>;

/** @param folders of the checkout, such as `src` @returns the texts by their paths */
export function readSources(folders: readonly string[]): Sources {
  const paths = folders.flatMap((folder) => globSync(join(ROOT, folder, '**/*.{ts,mjs}'))).sort();
  return new Map(paths.map((path) => [path, readFileSync(path, 'utf8')]));
}

/** Builds the bundle unless it exists. @returns its folder, whose layout is that of the checkout */
export async function bundleOf(sources: Sources): Promise<string> {
  const packages = ['package.json', 'package-lock.json'].map((name) =>
    readFileSync(join(ROOT, name), 'utf8'),
  );
  const folder = join(
    BUNDLES,
    digestOf([...sources, ...readSources(['scripts/bundle', 'scripts/packages']), packages]),
  );
  if (!existsSync(folder)) {
    removeUnusedBundles();
    await bundle(new Map([...sources].map(([path, text]) => [path, linked(text, path)])), folder);
  }
  return folder;
}

function commandLineOf(pid: string): string {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8');
  } catch {
    return '';
  }
}

/** A development fleet may run for weeks, and starts further programs from its bundle. */
function removeUnusedBundles(): void {
  mkdirSync(BUNDLES, { recursive: true });
  const running = readdirSync('/proc').filter(Number).map(commandLineOf).join();
  for (const old of readdirSync(BUNDLES).map((name) => join(BUNDLES, name))) {
    const ageMs = Date.now() - (statSync(old, { throwIfNoEntry: false })?.mtimeMs ?? Infinity);
    if (ageMs > KEEP_MS && !running.includes(old)) rmSync(old, { recursive: true, force: true });
  }
}

const link = linker(ROOT);
/** As in a release. */
export const linked = (text: string, path: string): string =>
  path.startsWith(join(ROOT, 'src')) ? link(text, path) : text;
export const digestOf = (value: unknown): string =>
  createHash('sha256').update(JSON.stringify(value)).digest('hex').slice(0, 16);
export const urlOf = (folder: string): string => `${pathToFileURL(folder)}/`;

/** @param base an expression for the URL of the bundle's folder */
export function redirect(text: string, path: string, base: string): string {
  return text.replace(
    ENTRY_URL,
    (_, name) => `new URL(${JSON.stringify(relative(ROOT, join(dirname(path), `${name}.js`)))}, ${base})`,
  );
}

/** Builds the command as a script for code-cache.mjs, with a code cache of its outermost function. */
async function buildCommand(options: BuildOptions): Promise<void> {
  const { outputFiles } = await build({
    ...options,
    entryPoints: [COMMAND],
    write: false,
    define: { 'import.meta': 'importMeta' },
    supported: { 'dynamic-import': false },
    minifyWhitespace: true,
    lineLimit: 200,
    // V8 compiles a function in parentheses at once, but not an arrow function.
    banner: { js: `(async function (importMeta) { 'use strict'; ${requireAt('importMeta.url')}` },
    footer: { js: '})' },
  });
  for (const { path, text } of outputFiles) {
    const program = join(path, '../program.js');
    const code = asAscii(text);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(program, code);
    writeFileSync(`${program}.outermost`, new Script(code).createCachedData());
    copyFileSync(join(import.meta.dirname, 'code-cache.mjs'), path);
  }
}

async function buildModules(options: BuildOptions, entryPoints: string[]): Promise<void> {
  const banner = { js: requireAt('import.meta.url') };
  const { outputFiles } = await build({ ...options, entryPoints, write: false, banner });
  for (const { path, text } of outputFiles) {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, asAscii(text));
  }
}

const requireAt = (url: string): string =>
  `const require = process.getBuiltinModule('module').createRequire(${url});`;

async function bundle(sources: Sources, folder: string): Promise<void> {
  const entries = [...sources].flatMap(([path, text]) =>
    [...text.matchAll(ENTRY_URL)].map(([, name]) => join(dirname(path), `${name}.ts`)),
  );
  const contentsOf = (path: string) =>
    redirect(sources.get(path) ?? readFileSync(path, 'utf8'), path, JSON.stringify(urlOf(folder)))
      .replaceAll('import.meta.url', JSON.stringify(pathToFileURL(path)))
      .replaceAll('import.meta.dirname', JSON.stringify(dirname(path)))
      .replaceAll('import.meta.filename', JSON.stringify(path));
  using temporary = mkdtempDisposableSync(`${folder}-`);
  const unfinished = temporary.path;
  const options: BuildOptions = {
    outbase: ROOT,
    outdir: join(unfinished, 'bundle'),
    bundle: true,
    format: 'esm',
    platform: 'node',
    external: ['pg-native', 'vitest'],
    plugins: [
      {
        name: 'paths-of-the-checkout',
        setup(on) {
          on.onLoad({ filter: /\.ts$/ }, ({ path }) => ({ loader: 'ts', contents: contentsOf(path) }));
          // An import of the real module reads all of its exports, and so loads its lazy ones.
          on.onResolve({ filter: /^node:/ }, ({ path }) => ({ path, namespace: 'builtin' }));
          on.onLoad({ filter: /./, namespace: 'builtin' }, ({ path }) => ({
            contents: `module.exports = process.getBuiltinModule('${path}');`,
          }));
          // An import would move to the top of the file, and every command would load the addon.
          on.onResolve({ filter: /^(pkcs11js|graphene-pk11)$/ }, ({ path, namespace }) =>
            namespace === 'addon' ? { external: true } : { path, namespace: 'addon' },
          );
          on.onLoad({ filter: /./, namespace: 'addon' }, ({ path }) => ({
            contents: `module.exports = require('${path}');`,
          }));
          // esbuild would hide the named exports of a CommonJS package that is loaded on demand.
          on.onResolve({ filter: /^[^./]/ }, ({ kind, importer }) =>
            kind === 'dynamic-import' && sources.has(importer) ? { external: true } : undefined,
          );
        },
      },
    ],
  };
  // Each program is one file, because Node takes a millisecond to find and link a file.
  const modules = [...new Set(entries)].filter((entry) => entry !== COMMAND);
  await Promise.all([buildCommand(options), buildModules(options, modules)]);
  try {
    renameSync(join(unfinished, 'bundle'), folder);
  } catch (error) {
    // Another run made the same bundle meanwhile.
    if (!existsSync(folder)) throw error;
  }
}
