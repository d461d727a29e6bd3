/** Builds self-contained, single-file pages from the sources in a folder. The build is reproducible. */

import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { type BuildOptions, buildSync } from 'esbuild';
import { withLinked } from '../packages/link.ts';

const require = createRequire(import.meta.url);

/** Builds the verification page. @param project the folder with `src` and its packages */
export function buildVerifyPage(project: string): string {
  // Load the skeleton from `project` too, not from this checkout.
  const { verifyPage } = require(
    join(project, 'src/transparency/web/skeleton.ts'),
  ) as typeof import('../../src/transparency/web/skeleton.ts');
  return onePage(project, 'src/transparency/web/main.ts', [STYLESHEET], verifyPage);
}

/** Builds the operator's status page. */
export function buildFleetPage(project: string): string {
  const { fleetPage } = require(
    join(project, 'src/operator/web/skeleton.ts'),
  ) as typeof import('../../src/operator/web/skeleton.ts');
  return onePage(
    project,
    'src/operator/web/main.ts',
    ['node_modules/uplot/dist/uPlot.min.css', STYLESHEET],
    fleetPage,
  );
}

const STYLESHEET = 'src/platform/web-ui/styles.css';

type Skeleton = (script: string, digest: string, style: string) => string;

function onePage(project: string, entry: string, styles: readonly string[], skeleton: Skeleton): string {
  const script = withLinked(project, (linked) =>
    bundled(linked, entry, { format: 'iife', platform: 'browser', target: 'es2022' }),
  );
  const digest = createHash('sha256').update(script).digest('base64');
  return skeleton(
    script,
    digest,
    [typeface(project), ...styles.map((style) => bundled(project, style, {}))].join('\n'),
  );
}

/** The typeface of the web client, inside the page, with the notice that its licence asks for. */
function typeface(project: string): string {
  const read = (file: string) => readFileSync(join(project, 'node_modules/@fontsource-variable/inter', file));
  const font = read('files/inter-latin-wght-normal.woff2').toBase64();
  return `/* Inter. ${read('LICENSE')} */\n@font-face{font-family:Inter;font-weight:100 900;src:url(data:font/woff2;base64,${font})}`;
}

function bundled(project: string, entry: string, options: BuildOptions): string {
  const { outputFiles } = buildSync({
    absWorkingDir: project,
    entryPoints: [join(project, entry)],
    bundle: true,
    minify: true,
    legalComments: 'none',
    charset: 'ascii',
    // Ignore tsconfig.json: a release has none, and the page must be the same there.
    tsconfigRaw: {},
    write: false,
    ...options,
  });
  return outputFiles?.[0]?.text.trimEnd() ?? '';
}
