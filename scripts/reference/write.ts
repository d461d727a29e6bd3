/**
 * Writes the API reference of a built package with TypeDoc, from the package's type declarations. TypeDoc needs its
 * own version of TypeScript, so it is installed apart.
 * @needs reference
 */
import { execFileSync, spawnSync } from 'node:child_process';
import {
  cpSync,
  mkdtempDisposableSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { PackagePlan } from '../packages/packages.ts';
import { mendAnchors } from './anchors.ts';

const PROJECT = join(import.meta.dirname, '../..');
const TOOLS = join(PROJECT, 'node_modules/.reference/node_modules');

/** The page of the types that signatures show, and that no program must import. */
const OTHER_TYPES = 'other-types';

const COMPILER_OPTIONS = {
  module: 'nodenext',
  target: 'es2024',
  lib: ['es2024', 'dom', 'dom.iterable'],
  strict: true,
  types: [],
  skipLibCheck: true,
};

const OPTIONS = {
  name: 'API reference',
  plugin: [
    join(TOOLS, 'typedoc-plugin-markdown/dist/index.js'),
    join(TOOLS, 'typedoc-plugin-missing-exports/index.js'),
    join(import.meta.dirname, 'list-literals.mjs'),
  ],
  flattenOutputFiles: true,
  internalModule: OTHER_TYPES,
  excludeExternals: true,
  alwaysCreateEntryPointModule: true,
  mergeReadme: true,
  groupOrder: ['Start here', '*'],
  logLevel: 'Warn',
  disableSources: true,
  excludePrivate: true,
  requiredToBeDocumented: ['Class', 'Function', 'Interface', 'Method', 'Accessor', 'TypeAlias', 'Variable'],
  validation: { notDocumented: true, notExported: false, invalidLink: true },
  outputFileStrategy: 'modules',
  hidePageHeader: true,
  hideBreadcrumbs: true,
  expandObjects: true,
  parametersFormat: 'list',
  interfacePropertiesFormat: 'list',
  typeDeclarationFormat: 'list',
};

function isAboutAnExport(warning: string): boolean {
  const isSummary = /Found \d+ errors/.test(warning);
  return warning !== '' && !isSummary && !warning.includes(`${OTHER_TYPES}.`);
}

/**
 * @param built the package's folder
 * @param out the folder to write
 * @returns TypeDoc's warnings, as of an export without documentation
 */
export function writeReference(plan: PackagePlan, built: string, out: string): string[] {
  execFileSync(join(PROJECT, 'scripts/setup.sh'), ['--reference'], {
    stdio: ['ignore', 'inherit', 'inherit'],
  });
  // In a copy, because the declarations need a node_modules above them.
  using work = mkdtempDisposableSync(join(tmpdir(), 'holdfast-reference-'));
  for (const name of ['src', 'package.json'])
    cpSync(join(built, name), join(work.path, name), { recursive: true });
  symlinkSync(join(PROJECT, 'node_modules'), join(work.path, 'node_modules'));

  const entryPoints = Object.values(plan.entries).map((file) => file.replace(/\.ts$/, '.d.ts'));
  const readme = plan.reference === undefined ? 'none' : join(import.meta.dirname, plan.reference);
  const writeJson = (name: string, value: object): void =>
    writeFileSync(join(work.path, name), JSON.stringify(value));
  writeJson('tsconfig.json', { compilerOptions: COMPILER_OPTIONS, files: entryPoints });
  writeJson('typedoc.json', { ...OPTIONS, entryPoints, readme, out });
  const { status, stdout, stderr } = spawnSync(process.execPath, [join(TOOLS, 'typedoc/bin/typedoc')], {
    cwd: work.path,
    encoding: 'utf8',
    env: { ...process.env, NO_COLOR: '1' },
  });
  if (status !== 0) throw new Error(`TypeDoc failed: ${stdout}${stderr}`);

  const pages = new Map(readdirSync(out).map((name) => [name, readFileSync(join(out, name), 'utf8')]));
  for (const [name, markdown] of pages) writeFileSync(join(out, name), mendAnchors(markdown, pages));
  return `${stdout}${stderr}`.split('\n').filter(isAboutAnExport);
}
