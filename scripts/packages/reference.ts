/**
 *   npm run reference
 *
 * Writes docs/api with TypeDoc, from the type declarations of `@holdfast/client` and
 * `@holdfast/verify`. Fails if a public export has no documentation. TypeDoc needs its own version of
 * TypeScript (scripts/packages/tools), which `scripts/setup.sh --packages` installs.
 */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { mendAnchors } from './anchors.ts';
import { buildPackage } from './build.ts';
import { packages } from './packages.ts';
import { wrapMarkdown } from './wrap.ts';

const PROJECT = join(import.meta.dirname, '../..');
const TOOLS = join(PROJECT, 'node_modules/.package-tools/node_modules');

const OPTIONS = {
  plugin: [join(TOOLS, 'typedoc-plugin-markdown/dist/index.js')],
  readme: 'none',
  disableSources: true,
  excludePrivate: true,
  excludeInternal: true,
  requiredToBeDocumented: ['Class', 'Function', 'Interface', 'Method', 'Accessor', 'TypeAlias', 'Variable'],
  validation: { notDocumented: true, notExported: false, invalidLink: true },
  treatValidationWarningsAsErrors: true,
  outputFileStrategy: 'modules',
  hidePageHeader: true,
  hideBreadcrumbs: true,
  parametersFormat: 'list',
  interfacePropertiesFormat: 'list',
  typeDeclarationFormat: 'list',
};

/**
 * @param out the folder to write
 * @returns TypeDoc's warnings; empty if everything is documented
 */
export function writeReference(out: string): string {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-reference-'));
  try {
    const libraries = packages.filter(({ program }) => program === undefined);
    const entryPoints = libraries.flatMap((plan) => {
      const built = buildPackage(plan, mkdtempSync(join(folder, 'package-')));
      return Object.values(plan.entries).map((file) => join(built, file.replace(/\.ts$/, '.d.ts')));
    });
    symlinkSync(join(PROJECT, 'node_modules'), join(folder, 'node_modules'));
    const compilerOptions = {
      module: 'nodenext',
      target: 'es2024',
      lib: ['es2024', 'dom', 'dom.iterable'],
      strict: true,
      types: [],
    };
    writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify({ compilerOptions, files: entryPoints }));
    writeFileSync(
      join(folder, 'typedoc.json'),
      JSON.stringify({
        ...OPTIONS,
        packagesRequiringDocumentation: libraries.map(({ name }) => name),
        entryPoints,
        out,
        name: 'Reference',
      }),
    );
    const { stdout, stderr } = spawnSync(
      process.execPath,
      [join(TOOLS, 'typedoc/bin/typedoc'), '--logLevel', 'Warn'],
      {
        cwd: folder,
        encoding: 'utf8',
        env: { ...process.env, NO_COLOR: '1' },
      },
    );
    const pages = new Map(readdirSync(out).map((name) => [name, readFileSync(join(out, name), 'utf8')]));
    for (const [name, markdown] of pages)
      writeFileSync(join(out, name), wrapMarkdown(mendAnchors(markdown, pages)));
    return `${stdout}${stderr}`;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

if (import.meta.main) {
  const wrong = writeReference(join(PROJECT, 'docs/api'));
  process.stderr.write(wrong);
  process.exitCode = wrong === '' ? 0 : 1;
}
