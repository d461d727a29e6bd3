/**
 * Builds one package: the JavaScript of its entries and everything that they import, with type declarations
 * of what it exports, and a package.json with only the dependencies that these files need. Comments stay,
 * because people review what nodes run. The same sources give the same bytes.
 */

import { execFileSync } from 'node:child_process';
import {
  appendFileSync,
  chmodSync,
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { isBuiltin } from 'node:module';
import { basename, dirname, join } from 'node:path';
import { buildFleetPage, buildVerifyPage } from '../pages/build.ts';
import { buildVaultPage } from '../pages/vault.ts';
import { writeReference } from '../reference/write.ts';
import { addArgon2idWorker } from './argon2id.ts';
import { bundleProgram, ON_ITS_OWN } from './bundle.ts';
import { bundleEmbedded, EMBEDDED } from './embedded.ts';
import { withLinked } from './link.ts';
import { CONDITIONAL, type PackagePlan } from './packages.ts';

const PROJECT = join(import.meta.dirname, '../..');
const BIN = join(PROJECT, 'node_modules/.bin');

interface Manifest {
  readonly version: string;
  readonly license: string;
  readonly dependencies: Readonly<Record<string, string>>;
  readonly optionalDependencies: Readonly<Record<string, string>>;
}

/**
 * @param plan the package to build
 * @param folder an empty folder
 * @param sources this checkout, or another one with its packages installed
 * @param pageSources the same sources, with the packages that go into the pages and the bundles
 * @returns `folder`, ready for `npm pack`
 */
export function buildPackage(
  plan: PackagePlan,
  folder: string,
  sources = PROJECT,
  pageSources = sources,
): string {
  const manifest = JSON.parse(readFileSync(join(sources, 'package.json'), 'utf8')) as Manifest;
  withLinked(sources, (linked) => compile(plan, folder, linked, join(sources, 'tsconfig.json')));
  const files = emitted(folder).map(finish);
  for (const { path, text } of files) writeFileSync(join(folder, 'src', path), text);
  for (const file of Object.values(plan.entries)) widenTypes(join(folder, file.replace(/\.ts$/, '')));
  if (plan.program !== undefined) makeCommand(join(folder, plan.program.main.replace(/\.ts$/, '.js')));
  writeFileSync(
    join(folder, 'package.json'),
    `${JSON.stringify(describe(plan, manifest, files), undefined, 2)}\n`,
  );
  writeFileSync(join(folder, 'README.md'), `# ${plan.name}\n\n${plan.readme}\n`);
  const copied = ['LICENSE', ...plan.files, ...Object.values(plan.program?.bin ?? {})];
  // Whether a checkout has built the reference must not change the package.
  const filter = (path: string): boolean => path !== join(sources, 'docs/api');
  for (const name of copied) cpSync(join(sources, name), join(folder, name), { recursive: true, filter });
  if (plan.program !== undefined) withLinked(pageSources, (linked) => bundleProgram(linked, folder));
  // `holdfast deploy` copies it to the hosts.
  if (plan.program !== undefined)
    execFileSync(join(sources, 'scripts/install-launcher'), [join(folder, 'share/launcher')]);
  addArgon2idWorker(pageSources, folder);
  if (plan.hasEmbedded) writeFileSync(join(folder, EMBEDDED), withLinked(pageSources, bundleEmbedded));
  if (plan.program === undefined) writeReference(plan, folder, join(folder, 'api'));
  if (plan.hasPages) buildPages(pageSources, join(folder, 'share'));
  setModes(folder);
  return folder;
}

/** @returns the package file that npm made in `out`: the same bytes for the same folder */
export function packPackage(folder: string, out: string): string {
  mkdirSync(out, { recursive: true });
  const told = execFileSync(
    join(BIN, 'npm'),
    ['pack', '--json', '--ignore-scripts', '--pack-destination', out],
    {
      cwd: folder,
      encoding: 'utf8',
      env: { ...process.env, PATH: `${BIN}:${process.env['PATH']}` },
    },
  );
  const [packed] = Object.values(JSON.parse(told) as Record<string, { readonly filename: string }>);
  return join(out, packed?.filename ?? '');
}

function buildPages(sources: string, share: string): void {
  buildVaultPage(sources, join(share, 'vault'));
  writeFileSync(join(share, 'verify.html'), buildVerifyPage(sources));
  writeFileSync(join(share, 'fleet.html'), buildFleetPage(sources));
}

/** Sets the modes of all files. npm packs them as they are, so they would depend on the user's umask. */
function setModes(folder: string): void {
  for (const entry of readdirSync(folder, { recursive: true, withFileTypes: true })) {
    const path = join(entry.parentPath, entry.name);
    if (entry.isFile()) chmodSync(path, (statSync(path).mode & 0o100) === 0 ? 0o644 : 0o755);
  }
}

/** Empty interfaces merge with those of the DOM library, and stand in for them in a project without it. */
const DOM_TYPES = [
  'Credential',
  'CryptoKeyPair',
  'PublicKeyCredential',
  'PublicKeyCredentialCreationOptions',
  'PublicKeyCredentialDescriptor',
  'PublicKeyCredentialRequestOptions',
]
  .map((name) => `  interface ${name} {}\n`)
  .join('');

/**
 * Lets projects without the DOM library, and those in CommonJS, compile with an entry.
 * @param entry its path without an ending
 */
function widenTypes(entry: string): void {
  appendFileSync(`${entry}.d.ts`, `declare global {\n${DOM_TYPES}}\n`);
  const why = 'Node loads an ES module with `require`, which `module: node16` does not know';
  writeFileSync(`${entry}.d.cts`, `// @ts-ignore ${why}\nexport * from './${basename(entry)}.js';\n`);
}

function makeCommand(file: string): void {
  writeFileSync(file, `#!/usr/bin/env node\n${readFileSync(file, 'utf8')}`);
  chmodSync(file, 0o755);
}

/**
 * Compiles the entries with their declarations, the program, and then the files that run in their own thread
 * or process, which it finds in the output.
 */
function compile(
  { entries, program, others = [], target }: PackagePlan,
  folder: string,
  sources: string,
  base: string,
): void {
  const named = Object.values(entries).flatMap((file) => [file, ...Object.values(CONDITIONAL[file] ?? {})]);
  const exported = [...new Set(named)].map((name) => join(sources, name));
  emit(exported, folder, sources, base, { target, declaration: true });
  const files = new Set(
    program === undefined ? [] : [program.main, ...others].map((name) => join(sources, name)),
  );
  for (let done = -1; done < files.size;) {
    const added = [...files].slice(Math.max(done, 0));
    done = files.size;
    if (added.length > 0) emit(added, folder, sources, base, { target, declaration: false });
    for (const { path, text } of emitted(folder))
      for (const [, name] of text.matchAll(ON_ITS_OWN))
        files.add(join(sources, 'src', dirname(path), `${name}.ts`));
  }
}

/** @param base the tsconfig.json to extend */
function emit(
  files: readonly string[],
  folder: string,
  sources: string,
  base: string,
  output: { readonly target: string; readonly declaration: boolean },
): void {
  const config = join(folder, 'tsconfig.json');
  const compilerOptions = {
    noEmit: false,
    incremental: false,
    tsBuildInfoFile: null,
    ...output,
    stripInternal: true,
    // `npm run check` checks the types. Doing it again in each pass would take most of the build.
    noCheck: true,
    rewriteRelativeImportExtensions: true,
    newLine: 'lf',
    rootDir: join(sources, 'src'),
    outDir: join(folder, 'src'),
    typeRoots: [join(PROJECT, 'node_modules/@types')],
  };
  writeFileSync(config, JSON.stringify({ extends: base, compilerOptions, include: [], files }));
  using cleanup = new DisposableStack();
  cleanup.defer(() => rmSync(config));
  // Threads meet types in varying order, and that becomes the order of a union in a declaration.
  execFileSync(join(BIN, 'tsc'), ['--singleThreaded', '-p', config], {
    stdio: ['ignore', 'inherit', 'inherit'],
  });
}

/** Matches imports as the compiler writes them (on one line, or their last line), and those of load-x509.ts. */
const IMPORTED =
  /^(?:import|export|\}).* from ['"]([^'"]+)['"];?$|^import ['"]([^'"]+)['"]|\b(?:import|loadPackage)\(['"]([^'"]+)['"]\)/gm;

interface Emitted {
  /** Path below `src`. */
  readonly path: string;
  readonly text: string;
}

function emitted(folder: string): readonly Emitted[] {
  const names = readdirSync(join(folder, 'src'), { recursive: true, encoding: 'utf8' }).filter((name) =>
    /\.(js|d\.ts)$/.test(name),
  );
  return names.sort().map((path) => ({ path, text: readFileSync(join(folder, 'src', path), 'utf8') }));
}

/**
 * Completes what the compiler leaves: declarations still import our .ts files, and so do URLs of files that
 * run on their own.
 */
function finish({ path, text }: Emitted): Emitted {
  const imports = path.endsWith('.d.ts')
    ? text.replace(/((?:from |import\()['"]\.{1,2}\/[^'"]+)\.ts(['"])/g, '$1.js$2')
    : text;
  return { path, text: imports.replace(ON_ITS_OWN, "new URL('$1.js', import.meta.url)") };
}

function describe(plan: PackagePlan, manifest: Manifest, files: readonly Emitted[]): object {
  const path = (name: string, ending: string) => `./${name.replace(/\.ts$/, ending)}`;
  const conditionsOf = (file: string) =>
    Object.entries({ ...CONDITIONAL[file], default: file }).map(([when, one]) => [when, path(one, '.js')]);
  const exported = Object.entries(plan.entries).map(([name, file]) => [
    name,
    {
      types: { require: path(file, '.d.cts'), default: path(file, '.d.ts') },
      ...Object.fromEntries(conditionsOf(file)),
    },
  ]);
  // The program's package had no `exports` at first, so that any of its files could be imported.
  if (plan.program !== undefined) exported.push(['./*', './*']);
  if (plan.hasEmbedded) exported.push([`./${EMBEDDED}`, `./${EMBEDDED}`]);
  // With `module: commonjs`, TypeScript does not read `exports`.
  const { '.': main, ...others } = plan.entries;
  const typesOf = Object.entries(others).map(([name, file]) => [name.slice(2), [path(file, '.d.ts')]]);
  const needed = Object.entries(needs(plan, manifest, files));
  // npm goes on without an optional package that it cannot compile.
  const optional = needed.filter(([name]) => name in manifest.optionalDependencies);
  return {
    name: plan.name,
    version: manifest.version,
    description: plan.description,
    license: manifest.license,
    type: 'module',
    sideEffects: plan.sideEffects,
    engines: { node: plan.engines },
    exports: Object.fromEntries(exported),
    ...(main && { types: path(main, '.d.ts') }),
    typesVersions: { '*': Object.fromEntries(typesOf) },
    ...(plan.program !== undefined && { bin: plan.program.bin }),
    dependencies: Object.fromEntries(needed.filter((one) => !optional.includes(one))),
    ...(optional.length > 0 && { optionalDependencies: Object.fromEntries(optional) }),
  };
}

/** @throws if a file imports a package that is no dependency of the project */
function needs(
  { versions }: PackagePlan,
  manifest: Manifest,
  files: readonly Emitted[],
): Readonly<Record<string, string>> {
  const imported = files
    .flatMap(({ text }) => [...text.matchAll(IMPORTED)])
    .map(([, from, alone, later]) => from ?? alone ?? later ?? '');
  const names = imported.filter((name) => !name.startsWith('.') && !isBuiltin(name));
  const packageOf = (name: string) => name.split('/', name.startsWith('@') ? 2 : 1).join('/');
  return Object.fromEntries(
    [...new Set(names.map(packageOf))].sort().map((name) => {
      const version = manifest.dependencies[name] ?? manifest.optionalDependencies[name];
      if (version === undefined)
        throw new Error(`a package imports ${name}, which is no dependency of the project`);
      return [name, versions === 'exact' ? version : `^${version}`];
    }),
  );
}
