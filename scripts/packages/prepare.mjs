/**
 * The `prepare` script. For `npm install git+URL`, npm clones the repository into its cache, runs this, and
 * packs what is left. So this replaces that clone by the package `holdfast`, as `npm run packages` builds it.
 * It changes no other checkout. It is JavaScript because it runs on the user's Node, which may be too old for
 * TypeScript.
 */
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdtempSync, readdirSync, readlinkSync, renameSync, rmSync } from 'node:fs';
import { delimiter, dirname, join, resolve } from 'node:path';

const clone = process.cwd();
const modules = join(clone, 'node_modules');

/**
 * To prepare a clone, npm runs `npm install` in it, and passes `--global` on. That moves the package which
 * the first npm is installing aside, and links the clone in its place. The clone is deleted later, which
 * would leave a broken link.
 * @returns the folder of the global package, if it had to be moved back
 */
function undoGlobalLink() {
  if (process.env.npm_config_global !== 'true' && process.env.npm_config_location !== 'global')
    return undefined;
  const root = join(process.env.npm_config_global_prefix, 'lib/node_modules');
  const entries = readdirSync(root, { withFileTypes: true });
  const installed = join(root, 'holdfast');
  const isLink = entries.some((entry) => entry.name === 'holdfast' && entry.isSymbolicLink());
  const aside = entries.find(({ name }) => /^\.holdfast-\w{8}$/.test(name));
  if (
    !isLink ||
    aside === undefined ||
    !resolve(root, readlinkSync(installed)).endsWith(clone.slice(dirname(clone).length))
  )
    return undefined;
  rmSync(installed);
  renameSync(join(root, aside.name), installed);
  return installed;
}

function npm(...args) {
  // --force: on an old Node, npm would skip the optional packages that need a newer one.
  const here = [
    '--global=false',
    '--location=project',
    `--prefix=${clone}`,
    '--force',
    '--no-save',
    '--ignore-scripts',
    '--no-audit',
  ];
  execFileSync('npm', [...args, ...here], { stdio: 'inherit' });
}

/** @returns a folder with the built package */
function build() {
  const folder = mkdtempSync(join(clone, 'built-'));
  const pinned = join(modules, `node-${process.platform}-${process.arch}/bin/node`);
  const node = existsSync(pinned) ? pinned : process.execPath;
  const env = { ...process.env, PATH: `${dirname(node)}${delimiter}${process.env.PATH}` };
  execFileSync(node, ['scripts/packages/main.ts', '--unpacked', folder], { env, stdio: 'inherit' });
  return folder;
}

function prepare() {
  const globalPackage = undoGlobalLink();
  if (globalPackage !== undefined || !existsSync(join(modules, 'typescript')))
    npm('install', '--include=dev', '--include=optional');
  const built = build();
  if (globalPackage !== undefined) {
    // The first npm was unpacking the dependencies while their folder was moved, so files of them may be
    // lost.
    npm('prune', '--omit=dev', '--legacy-peer-deps');
    rmSync(join(globalPackage, 'node_modules'), { recursive: true, force: true });
    cpSync(modules, join(globalPackage, 'node_modules'), { recursive: true, verbatimSymlinks: true });
  }
  for (const name of readdirSync(clone))
    if (![built, modules].includes(join(clone, name))) rmSync(name, { recursive: true });
  for (const name of readdirSync(built)) renameSync(join(built, name), name);
}

if (/\/_cacache\/tmp\/git-clone\w+$/.test(clone)) prepare();
