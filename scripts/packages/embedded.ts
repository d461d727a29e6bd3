/** Joins the SDK and its packages into the one script that native apps load (docs/spec/embedded.md). */
import { buildSync } from 'esbuild';

export const EMBEDDED = 'embedded.js';

/** @param project the folder with `src` and its packages */
export function bundleEmbedded(project: string): string {
  const { outputFiles } = buildSync({
    entryPoints: ['src/client/platforms/embedded/main.ts'],
    absWorkingDir: project,
    bundle: true,
    format: 'iife',
    target: 'es2020',
    minify: true,
    legalComments: 'eof',
    // With these two settings it is the same wherever it is built.
    preserveSymlinks: true,
    tsconfigRaw: {},
    write: false,
  });
  return outputFiles[0]?.text ?? '';
}
