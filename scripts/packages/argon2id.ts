/** Makes one script of Argon2id's worker, for apps whose bundler emits neither workers nor WebAssembly files. */
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buildSync } from 'esbuild';
import { withLinked } from './link.ts';

const BROWSER = 'src/client/platforms/browser';

/** Takes the place of argon2id-module.ts. */
const EMBEDDED_MODULE = `import bytes from '@phi-ag/argon2/argon2.wasm';
export const loadModule = async () => bytes;`;

/**
 * Adds the script to a package that has the SDK: as a string, and as a file for pages that may start no worker from
 * a string.
 * @param sources a checkout with its packages
 * @param folder the compiled package
 */
export function addArgon2idWorker(sources: string, folder: string): void {
  const module = join(folder, BROWSER, 'argon2id-script.js');
  if (!existsSync(module)) return;
  const script = withLinked(sources, bundleWorker);
  writeFileSync(module, `export const WORKER_SCRIPT = ${JSON.stringify(script)};\n`);
  writeFileSync(join(folder, 'argon2id-worker.js'), script);
}

/** @param project a temporary copy, which this changes */
function bundleWorker(project: string): string {
  writeFileSync(join(project, BROWSER, 'argon2id-module.ts'), EMBEDDED_MODULE);
  // As in the package, so that unused modules stay out.
  writeFileSync(join(project, 'package.json'), JSON.stringify({ type: 'module', sideEffects: false }));
  const { outputFiles } = buildSync({
    entryPoints: [`${BROWSER}/argon2id-worker.ts`],
    absWorkingDir: project,
    bundle: true,
    loader: { '.wasm': 'binary' },
    format: 'iife',
    target: 'es2022',
    minify: true,
    // The one such import adds a `TextEncoder`, which every worker has.
    logOverride: { 'ignored-bare-import': 'silent' },
    legalComments: 'eof',
    // With these two settings it is the same wherever it is built.
    preserveSymlinks: true,
    tsconfigRaw: {},
    write: false,
  });
  return outputFiles[0]?.text ?? '';
}
