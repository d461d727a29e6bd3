/**
 * Joins the code of a person's commands and the packages that they use into a few files. As single modules
 * they are hundreds, and Node spends a quarter of a short command on finding and compiling them.
 *
 * The single modules stay in the package. Nodes and all other commands run them, because people review those.
 */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { type BuildOptions, buildSync } from 'esbuild';

/** What every command but a node's core loads first. */
const PROGRAM = 'src/cli/program.ts';
const BUNDLED = 'src/backup/bundled';
const LIST = 'src/backup/exports/commands.js';
/** Matches where the list loads a person's command. */
const LOADED = /(?<=import\('\.\.\/)cli\/([\w-]+)(?=\.js'\))/g;
/** Packages in CommonJS call `require` for Node's own modules. */
const REQUIRE = 'const require = process.getBuiltinModule;';

/**
 * @param project the folder with the linked `src` (link.ts) and its packages
 * @param folder the package, with the single modules
 * @throws if a module in the bundle needs its own path
 */
export function bundleCommands(project: string, folder: string): void {
  const list = join(folder, LIST);
  const commands = readFileSync(list, 'utf8');
  const { outputFiles } = build(project, {
    entryPoints: [...new Set(commands.match(LOADED))].map((name) => `src/backup/${name}.ts`),
    external: keptOut(project),
    splitting: true,
    banner: { js: REQUIRE },
  });
  mkdirSync(join(folder, BUNDLED));
  for (const { path, text } of outputFiles) {
    if (/import\.meta\./.test(text))
      throw new Error(`${path} uses import.meta: keep that module out of the bundle`);
    writeFileSync(
      join(folder, BUNDLED, basename(path)),
      text.replace(/^((?:import|\}).*"\.\.\/[^"]+)\.ts";$/gm, '$1.js";'),
    );
  }
  writeFileSync(list, commands.replace(LOADED, 'bundled/$1'));
}

/**
 * Lists what stays out of the bundle:
 * - what runs outside of it anyway, because an error of a copied class would not be recognised
 * - packages that are loaded on demand, because esbuild would hide the named exports of those in CommonJS
 * - the AWS SDK, which only an `s3://` target loads
 */
function keptOut(project: string): string[] {
  const { inputs } = build(project, { entryPoints: [PROGRAM], packages: 'external' }).metafile;
  const single = new Set([`./${PROGRAM}`]);
  for (const name of single)
    for (const { kind, path, external } of inputs[name.replace('./', '')]?.imports ?? [])
      if (kind === 'import-statement') single.add(external ? path : `./${path}`);
  const onDemand = Object.values(inputs).flatMap(({ imports }) =>
    imports.filter((one) => one.external && one.kind === 'dynamic-import'),
  );
  return [...single, ...onDemand.map(({ path }) => path), '@aws-sdk/*', '@smithy/*'];
}

function build(project: string, options: BuildOptions) {
  return buildSync({
    ...options,
    absWorkingDir: project,
    outdir: BUNDLED,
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
