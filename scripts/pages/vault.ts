/**
 * npm run vault-page -- [--out FOLDER]: builds the web client, as files that any web server serves.
 * `vault.json` beside them says which fleet and which account service it is for (src/backup/web/settings.ts).
 * The build is reproducible.
 */

import { mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { basename, join, resolve as resolvePath } from 'node:path';
import { parseArgs } from 'node:util';
import { buildSync } from 'esbuild';
import { withLinked } from '../packages/link.ts';

const PROJECT = join(import.meta.dirname, '../..');
const AS_THEY_ARE = ['index.html', 'icon.svg', 'manifest.webmanifest'];
const FROM_PACKAGES = {
  'argon2.wasm': '@phi-ag/argon2/argon2.wasm',
  'inter.woff2': '@fontsource-variable/inter/files/inter-latin-wght-normal.woff2',
  'inter-license.txt': '@fontsource-variable/inter/LICENSE',
};
/** Code that the page loads when it is needed. A changed source gives it another name. */
const CHUNK = /^chunk-.*\.js$/;

/**
 * age-encryption, with X25519 from @noble/curves, which the page has anyway. WebKitGTK's WebCrypto refuses a
 * secret key whose first byte is zero (WebKit bug 307095), and the package falls back only if X25519 is missing.
 * It does not export its switch, so this names its files.
 */
const AGE_WITHOUT_WEBCRYPTO = `
  import { forceWebCryptoOff } from './node_modules/age-encryption/dist/x25519.js';
  export * from './node_modules/age-encryption/dist/index.js';
  forceWebCryptoOff(true);
`;

/**
 * @param project the folder with `src` and its packages
 * @param out may be served meanwhile: each file is replaced whole, and old ones go last
 */
export function buildVaultPage(project: string, out: string): void {
  withLinked(project, (linked) => build(linked, resolvePath(out)));
}

/** @param project a temporary copy */
function build(project: string, out: string): void {
  const room = join(project, 'src/backup/web');
  mkdirSync(out, { recursive: true });
  writeFileSync(join(project, 'age.js'), AGE_WITHOUT_WEBCRYPTO);
  const { outputFiles } = buildSync({
    write: false,
    absWorkingDir: project,
    entryPoints: {
      vault: join(room, 'app.tsx'),
      'argon2id-worker': join(project, 'src/client/platforms/browser/argon2id-worker.ts'),
      'sha256-worker': join(room, 'files/sha256-worker.ts'),
      style: join(room, 'vault.css'),
    },
    outdir: out,
    bundle: true,
    alias: { 'age-encryption': './age.js' },
    // The word lists for checking passcodes are large, so they load on demand.
    splitting: true,
    chunkNames: 'chunk-[hash]',
    // The hash covers the paths of sources, which must not depend on where the packages really are.
    preserveSymlinks: true,
    external: ['*.woff2'],
    minify: true,
    legalComments: 'none',
    format: 'esm',
    platform: 'browser',
    target: 'es2022',
    charset: 'utf8',
    tsconfigRaw: { compilerOptions: { jsx: 'react-jsx', jsxImportSource: 'preact' } },
    logLevel: 'warning',
  });
  const made = new Map<string, string | Uint8Array>(
    outputFiles.map(({ path, text }) => [basename(path), withUrls(text)]),
  );
  const { resolve } = createRequire(join(project, 'package.json'));
  for (const [name, source] of Object.entries(FROM_PACKAGES)) made.set(name, readFileSync(resolve(source)));
  for (const name of AS_THEY_ARE) made.set(name, readFileSync(join(room, name)));
  for (const [name, contents] of made) {
    const aside = join(out, `${name}.${process.pid}`);
    writeFileSync(aside, contents);
    renameSync(aside, join(out, name));
  }
  // The folder has files of the operator too, such as `vault.json`.
  for (const name of readdirSync(out))
    if (CHUNK.test(name) && !made.has(name)) rmSync(join(out, name), { force: true });
}

/** esbuild does not follow `new URL(FILE, import.meta.url)`. */
export const withUrls = (code: string): string =>
  code
    .replaceAll('./argon2id-worker.ts', './argon2id-worker.js')
    .replaceAll(FROM_PACKAGES['argon2.wasm'], './argon2.wasm');

if (import.meta.main) {
  const { values } = parseArgs({
    options: { out: { type: 'string', default: join(PROJECT, 'share/vault') } },
  });
  buildVaultPage(PROJECT, values.out);
}
