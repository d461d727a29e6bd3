/**
 * Joins the code of a person's commands, of an operator's, and of a node, with their packages into a few files. As
 * single modules they are hundreds. Node spends a third of a start on finding and compiling them, in every thread.
 *
 * The single modules stay in the package, with their comments, for people to read and for all other commands.
 */
import { appendFileSync, globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import { type BuildOptions, buildSync } from 'esbuild';

/** What every command but a running node loads first. */
const PROGRAM = 'src/cli/program.ts';
const COMMANDS = 'src/backup/bundled';
const OPERATOR = 'src/operator/bundled';
const APPLIANCE = 'src/appliance/bundled';
const NODE = 'src/node/bundled';
/** Matches where the list of commands loads a person's command. */
const LOADED = /(?<=import\('\.\.\/)cli\/([\w-]+)(?=\.js'\))/g;
/** The same for an operator's command. Those for development stay out, because a release must not have them. */
const LOADED_FOR_OPERATOR = /(?<=import\('\.\.\/)cli\/(?!dev|accounts|old-names)([\w-]+)(?=\.js'\))/g;
/** Matches files that run in their own thread or process, which no import names. */
export const ON_ITS_OWN = /new URL\('(\.{1,2}\/[^']+)\.ts', import\.meta\.url\)/g;
const THREADS = [
  'src/hsm/pkcs11/process.ts',
  'src/hsm/pkcs11/worker.ts',
  'src/platform/tls/worker.ts',
  'src/node/server/store/writer.ts',
];
/** They find their addon or their own files by their path. */
const NATIVE = ['pkcs11js', 'graphene-pk11', 'pg-native'];
/** They would be a quarter of the server, which reads only UTF-8 (`isJson`). */
const CHARSETS = './node_modules/iconv-lite/encodings/tables/*';
/** `debug` uses it if it is installed. A checkout has it and a release does not, and both must give the same bundles. */
const OPTIONAL = 'supports-color';
/** Packages in CommonJS call `require` for Node's own modules. */
const REQUIRE = 'const require = process.getBuiltinModule;';
const BUILTIN_IMPORT = /^import (?:\{([^}]*)\}|(\w+)) from ("node:[\w/]+");$/gm;

/**
 * @param project a temporary folder with the linked `src` (link.ts), which this changes, and its packages
 * @param folder the package, with the single modules
 */
export function bundleProgram(project: string, folder: string): void {
  const { single, onDemand } = keptOut(project);
  bundleCommands(project, folder, [...single, ...onDemand]);
  for (const file of globSync('src/{appliance,hsm,node,operator,platform}/**/*.ts', { cwd: project }))
    writeFileSync(join(project, file), withPathsFromBundle(readFileSync(join(project, file), 'utf8'), file));
  bundleNode(project, folder, [...NATIVE, CHARSETS, ...onDemand]);
  bundleApplianceCore(project, folder, [...NATIVE, CHARSETS, ...onDemand]);
  bundleOperator(project, folder, [...NATIVE, CHARSETS, ...single, ...onDemand]);
}

/** @throws if a module in the bundle needs its own path */
function bundleCommands(project: string, folder: string, external: string[]): void {
  const list = join(folder, 'src/backup/exports/commands.js');
  const names = new Set(readFileSync(list, 'utf8').match(LOADED));
  const entryPoints = [...names].map((name) => `src/backup/${name}.ts`);
  for (const { path, text } of bundle(project, folder, { outdir: COMMANDS, entryPoints, external }))
    if (/import\.meta\./.test(text))
      throw new Error(`${path} uses import.meta: keep that module out of the bundle`);
  replaceIn(list, LOADED, 'bundled/$1');
}

function bundleOperator(project: string, folder: string, external: string[]): void {
  const list = join(folder, 'src/operator/exports/commands.js');
  const names = new Set(readFileSync(list, 'utf8').match(LOADED_FOR_OPERATOR));
  const entryPoints = [...names].map((name) => `src/operator/${name}.ts`);
  // The program switches only the single modules to OpenSSL, and the bundle has copies of them.
  for (const file of entryPoints) appendFileSync(join(project, file), "import '../../cli/use-openssl.ts';\n");
  bundle(project, folder, { outdir: OPERATOR, entryPoints, external });
  replaceIn(list, LOADED_FOR_OPERATOR, 'bundled/$1');
}

/** The core and each thread are built apart, so that a change to the server leaves the core's measurement. */
function bundleNode(project: string, folder: string, external: string[]): void {
  const part = (name: string, file: string) =>
    bundle(project, folder, { outdir: NODE, entryPoints: { [name]: file }, external });
  for (const file of THREADS) part(nameOf(file), file);
  for (const name of ['core', 'server']) {
    part(name, `src/node/cli/${name}.ts`);
    replaceIn(join(folder, 'src/node/cli/run.js'), new RegExp(`\\./${name}\\.js`), `../bundled/${name}.js`);
  }
}

/** It has its own copy of the core, which would not recognise the errors of counters from another bundle. */
function bundleApplianceCore(project: string, folder: string, external: string[]): void {
  bundle(project, folder, { outdir: APPLIANCE, entryPoints: ['src/appliance/core.ts'], external });
  replaceIn(join(folder, 'src/cli/main.js'), /appliance\/core\.js/, 'appliance/bundled/core.js');
}

const nameOf = (thread: string): string => `${basename(dirname(thread))}-${basename(thread, '.ts')}`;

/** All bundles are two folders below `src`. */
const fromAnyBundle = (path: string): string => join('../..', relative('src', path));

/** Makes the paths of threads, addons and folders in a module lead from any bundle to the same files. */
function withPathsFromBundle(text: string, file: string): string {
  const fromBundle = (name: string) => fromAnyBundle(join(dirname(file), name));
  return text
    .replace(ON_ITS_OWN, (_, name: string) => {
      const thread = join(dirname(file), `${name}.ts`);
      const path = THREADS.includes(thread) ? fromAnyBundle(join(NODE, nameOf(thread))) : fromBundle(name);
      return `new URL('${path}.js', import.meta.url)`;
    })
    .replace(/(?<=')\.\/[\w-]+\.node(?=')/g, fromBundle)
    .replaceAll('import.meta.dirname', `(import.meta.dirname + '/${fromBundle('.')}')`);
}

function replaceIn(file: string, pattern: RegExp, replacement: string): void {
  const before = readFileSync(file, 'utf8');
  const after = before.replace(pattern, replacement);
  if (after === before) throw new Error(`${file} does not load ${pattern.source}`);
  writeFileSync(file, after);
}

/**
 * Lists what stays out of the bundle of a command:
 * - what runs outside of it anyway, because an error of a copied class would not be recognised
 * - packages that are loaded on demand, because esbuild would hide the named exports of those in CommonJS
 * - the AWS SDK, which only an `s3://` target loads
 */
function keptOut(project: string): { single: Set<string>; onDemand: string[] } {
  const { inputs } = build(project, {
    entryPoints: [PROGRAM],
    packages: 'external',
    outdir: COMMANDS,
  }).metafile;
  const single = new Set([`./${PROGRAM}`]);
  for (const name of single)
    for (const { kind, path, external } of inputs[name.replace('./', '')]?.imports ?? [])
      if (kind === 'import-statement') single.add(external ? path : `./${path}`);
  const onDemand = Object.values(inputs).flatMap(({ imports }) =>
    imports.filter((one) => one.external && one.kind === 'dynamic-import'),
  );
  return { single, onDemand: [...onDemand.map(({ path }) => path), '@aws-sdk/*', '@smithy/*'] };
}

function bundle(project: string, folder: string, options: BuildOptions & { outdir: string }) {
  const external = [...(options.external ?? []), OPTIONAL];
  const { outputFiles } = build(project, { ...options, external, splitting: true, banner: { js: REQUIRE } });
  mkdirSync(join(folder, options.outdir), { recursive: true });
  for (const { path, text } of outputFiles)
    writeFileSync(join(folder, options.outdir, basename(path)), finished(text));
  return outputFiles;
}

function finished(text: string): string {
  const linked = text
    .replace(/^((?:import|\}).*"\.\.\/[^"]+)\.ts";$/gm, '$1.js";')
    // An import reads all exports of Node's module, and so loads its lazy ones: `node:http` brings all of `fetch`.
    .replace(BUILTIN_IMPORT, (_, names: string | undefined, whole: string, from: string) => {
      const binding = names === undefined ? whole : `{${names.replaceAll(' as ', ': ')}}`;
      return `const ${binding} = process.getBuiltinModule(${from});`;
    });
  // Do not minify: scripts/release/core.ts finds threads and addons by their text.
  return asAscii(linked);
}

/** Each thread keeps the source, with two bytes for each letter if a comment has one that is not ASCII. */
export function asAscii(text: string): string {
  return text.replace(/[\u0080-\uffff]/g, (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

function build(project: string, options: BuildOptions) {
  return buildSync({
    ...options,
    absWorkingDir: project,
    bundle: true,
    format: 'esm',
    platform: 'node',
    // The output names its sources. With these two settings it is the same wherever it is built.
    preserveSymlinks: true,
    tsconfigRaw: {},
    metafile: true,
    write: false,
  });
}
