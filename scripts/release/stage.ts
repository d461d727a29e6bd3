/**
 * Puts the files of a release into a folder, from one commit and its lock file: the program as the package
 * `holdfast` has it, the production packages, pkcs11js compiled with the headers of the runtime in the
 * release, and a bill of materials. Of this checkout's installed packages it uses only those that build. The
 * same inputs give the same bytes.
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  cpSync,
  globSync,
  mkdirSync,
  mkdtempDisposableSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { AGENT_FILE } from '../../src/appliance/image-builder/build.ts';
import { CORE_FILE, formatCoreFiles } from '../../src/node/release/core-files.ts';
import type { ReleaseFacts } from '../../src/node/release/manifest.ts';
import { digestOf } from '../../src/node/release/tree.ts';
import { buildPackage, packPackage } from '../packages/build.ts';
import { packages } from '../packages/packages.ts';
import { coreFiles } from './core.ts';

const PROJECT = join(import.meta.dirname, '../..');
const COMMANDS = join(PROJECT, 'node_modules/.bin');

/** Files and folders of the repository that a release contains, besides its packages. */
const SOURCES = ['LICENSE', 'package.json', 'bin', 'src', 'softhsm', 'deploy', 'docs'];
const ONLY_FOR_STAGING = ['package-lock.json', '.npmrc'];
/** Only the npm package has these. What nodes run must have no account service that lets anybody log in. */
const ONLY_FOR_DEVELOPMENT = ['src/operator/dev', 'src/operator/cli/accounts.js', 'src/operator/cli/dev.js'];
const ADDON = 'node_modules/pkcs11js/build/Release/pkcs11.node';
/** The package that has the program, and the program's file in it. */
const [PROGRAM, MAIN] = ['holdfast', 'src/cli/main.js'];

/**
 * @param work an empty folder
 * @returns the folder to pack, which is inside `work`, and the facts for the manifest
 */
export async function stage(
  commit: string,
  work: string,
  say: (what: string) => void,
): Promise<{ root: string; facts: ReleaseFacts }> {
  const root = join(work, 'holdfast');
  const platform = `${process.platform}-${process.arch}`;
  const runtime = join('node_modules', `node-${platform}`);
  const full = git('rev-parse', '--verify', `${commit}^{commit}`).trim();

  say(`sources of ${full.slice(0, 12)}`);
  const archive = execFileSync(
    'git',
    ['archive', '--prefix=holdfast/', full, ...SOURCES, ...ONLY_FOR_STAGING],
    {
      cwd: PROJECT,
      maxBuffer: 1 << 28,
    },
  );
  execFileSync('tar', ['-x', '-C', work], { input: archive });

  say('production packages of package-lock.json');
  // Not `npm ci`: see scripts/setup.sh. requireLocked compares the result with the lock file.
  // valibot names TypeScript as an optional peer. Without --legacy-peer-deps, npm would install ours for it.
  const production = ['--omit=dev', '--legacy-peer-deps'];
  run(
    root,
    'npm',
    'install',
    '--no-save',
    '--ignore-scripts',
    ...production,
    '--prefer-offline',
    '--no-audit',
    '--no-fund',
    '--no-bin-links',
  );
  requireLocked(root);
  writeFileSync(join(root, 'sbom.json'), billOfMaterials(root));

  say('the program, and packages for other programs');
  const built = packInto(root, full, work);
  // Nodes run JavaScript, because with TypeScript each takes 70 MiB more.
  rmSync(join(root, 'src'), { recursive: true });
  cpSync(built.get(PROGRAM) as string, root, { recursive: true });
  for (const name of ONLY_FOR_DEVELOPMENT) rmSync(join(root, name), { recursive: true });
  writeAgentEntry(root);

  say('pkcs11js, and the OpenSSL provider');
  const headers = join(root, runtime, 'include');
  execFileSync(join(PROJECT, 'scripts/build-provider'), [root], { stdio: 'pipe' });
  const facts: ReleaseFacts = {
    version: String(JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')).version),
    commit: full,
    platform,
    runtime: { version: version(root, runtime), file: join(runtime, 'bin/node') },
    addon: {
      file: ADDON,
      headers: digestOfTree(headers),
      compiler: firstLine(execFileSync('g++', ['--version'], { encoding: 'utf8' })),
    },
    main: MAIN,
  };
  prune(root, runtime);
  const core = [...coreFiles(root, 'js'), facts.runtime.file];
  writeFileSync(
    join(root, CORE_FILE),
    formatCoreFiles(core.map((path) => ({ path, ...digestOf(join(root, path)) }))),
  );
  return { root, facts };
}

/** deploy/appliance/init.sh starts the agent through this file. */
function writeAgentEntry(root: string): void {
  const file = join(root, AGENT_FILE);
  mkdirSync(dirname(file));
  writeFileSync(file, "import '../../appliance/main.js';\n");
}

/**
 * Builds the npm packages of this commit, as `npm run packages` does. They are part of the release, so its
 * signature covers them, and anyone who rebuilds the release checks them too.
 * @param root the release, with its sources and production packages
 * @returns the folder of each package by its name
 */
function packInto(root: string, commit: string, work: string): ReadonlyMap<string, string> {
  const sources = mkdtempSync(join(work, 'sources-'));
  const archive = execFileSync(
    'git',
    ['archive', commit, ...SOURCES, 'tsconfig.json', 'scripts/build-provider', 'scripts/install-launcher'],
    {
      cwd: PROJECT,
      maxBuffer: 1 << 28,
    },
  );
  execFileSync('tar', ['-x', '-C', sources], { input: archive });
  symlinkSync(join(PROJECT, 'node_modules'), join(sources, 'node_modules'));
  const folders = new Map(
    packages.map((plan) => [
      plan.name,
      buildPackage(plan, mkdtempSync(join(work, 'package-')), sources, root),
    ]),
  );
  for (const folder of folders.values()) packPackage(folder, join(root, 'share/packages'));
  return folders;
}

const git = (...args: readonly string[]): string =>
  execFileSync('git', args, { cwd: PROJECT, encoding: 'utf8' });
const firstLine = (text: string): string => text.split('\n', 1)[0] ?? '';
const version = (root: string, folder: string): string =>
  String(JSON.parse(readFileSync(join(root, folder, 'package.json'), 'utf8')).version);

/**
 * Runs one of this project's own commands, without the flags for compilers and Node.js that the shell may
 * have set.
 */
function run(cwd: string, command: string, ...args: readonly string[]): string {
  const kept = Object.entries(process.env).filter(
    ([name]) => !/^(C|CXX|CPP|LD|MAKE)FLAGS$|^(CC|CXX|LD|AR|NODE_OPTIONS|npm_config_nodedir)$/.test(name),
  );
  const env = { ...Object.fromEntries(kept), PATH: `${COMMANDS}:${process.env['PATH']}` };
  return execFileSync(join(COMMANDS, command), args, {
    cwd,
    env,
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'pipe'],
    maxBuffer: 1 << 28,
  });
}

interface Locked {
  readonly integrity?: string;
  readonly dev?: boolean;
  /** A tool for development that is also an optional peer of a production package. */
  readonly devOptional?: boolean;
  readonly optional?: boolean;
}

const packagesIn = (root: string, lock: string) =>
  JSON.parse(readFileSync(join(root, lock), 'utf8')).packages as Readonly<Record<string, Locked>>;

/**
 * Checks that each installed package is the one in the lock file, by its integrity, that none is a tool for
 * development, and that none is missing unless it is optional.
 */
function requireLocked(root: string): void {
  const [locked, came] = [
    packagesIn(root, 'package-lock.json'),
    packagesIn(root, 'node_modules/.package-lock.json'),
  ];
  const strange = Object.entries(came).find(
    ([path, { integrity }]) => integrity === undefined || locked[path]?.integrity !== integrity,
  );
  if (strange !== undefined)
    throw new Error(`npm installed another ${strange[0]} than package-lock.json names`);
  for (const [path, { dev, devOptional, optional }] of Object.entries(locked)) {
    const isTool = dev || devOptional;
    if (isTool && path in came) throw new Error(`npm installed ${path}, which is only for development`);
    if (!isTool && !optional && path !== '' && !(path in came))
      throw new Error(`npm did not install ${path}`);
  }
}

interface Bill {
  readonly components: readonly { readonly 'bom-ref': string }[];
  readonly dependencies: readonly { readonly ref: string; readonly dependsOn: readonly string[] }[];
  readonly serialNumber: string;
  readonly metadata: { readonly timestamp: string; readonly component: { readonly 'bom-ref': string } };
}

/**
 * Makes a CycloneDX bill of materials with npm. Removes what differs between runs (serial number, time,
 * folder name) and packages that are not installed.
 * @throws if an installed package is not on the bill
 */
export function billOfMaterials(root: string): string {
  const { serialNumber: _, metadata, components, dependencies, ...bill } = productionBill(root);
  const { timestamp: __, component, ...rest } = metadata;
  const refs = installedIn(root);
  const unlisted = refs.filter((ref) => !components.some((one) => one['bom-ref'] === ref));
  if (unlisted.length > 0) throw new Error(`the bill of materials lacks ${unlisted.join(', ')}`);
  const here = new Set([component['bom-ref'], ...refs]);
  return `${JSON.stringify(
    {
      ...bill,
      metadata: { ...rest, component: { ...component, name: 'holdfast' } },
      components: components.filter((one) => here.has(one['bom-ref'])),
      dependencies: dependencies
        .filter(({ ref }) => here.has(ref))
        .map(({ ref, dependsOn }) => ({ ref, dependsOn: dependsOn.filter((on) => here.has(on)) })),
    },
    undefined,
    1,
  )}\n`;
}

/**
 * Shows npm only production packages. With --omit=dev it would omit those that a development tool uses too.
 */
function productionBill(root: string): Bill {
  const { devDependencies: _, ...own } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  const locked = Object.fromEntries(
    Object.entries(packagesIn(root, 'package-lock.json')).filter(([, { dev }]) => !dev),
  );
  using temporary = mkdtempDisposableSync(join(root, 'bill-'));
  const folder = temporary.path;
  writeFileSync(join(folder, 'package.json'), JSON.stringify(own));
  writeFileSync(
    join(folder, 'package-lock.json'),
    JSON.stringify({ lockfileVersion: 3, packages: { ...locked, '': own } }),
  );
  return JSON.parse(run(folder, 'npm', 'sbom', '--sbom-format=cyclonedx', '--package-lock-only')) as Bill;
}

/** Returns NAME@VERSION of each package under a folder, as the package itself says. */
function installedIn(folder: string): readonly string[] {
  return globSync('node_modules/{*,@*/*}/package.json', { cwd: folder }).flatMap((file) => {
    const said = JSON.parse(readFileSync(join(folder, file), 'utf8'));
    return [`${said.name}@${said.version}`, ...installedIn(join(folder, dirname(file)))];
  });
}

/**
 * Removes everything that does not run, except licences. The manifest keeps a digest of the headers. Of the
 * compiler's output only the addon stays.
 */
function prune(root: string, runtime: string): void {
  for (const name of [
    ...ONLY_FOR_STAGING,
    'scripts',
    'node_modules/.package-lock.json',
    `${runtime}/include`,
    `${runtime}/share`,
  ]) {
    rmSync(join(root, name), { recursive: true, force: true });
  }
}

/**
 * Returns the digest that `find . -type f | LC_ALL=C sort | xargs sha256sum | sha256sum` prints in that
 * folder.
 */
function digestOfTree(folder: string): string {
  const files = readdirSync(folder, { recursive: true, withFileTypes: true }).filter((entry) =>
    entry.isFile(),
  );
  const paths = files.map(({ parentPath, name }) => `.${join(parentPath, name).slice(folder.length)}`).sort();
  const lines = paths.map((path) => `${digestOf(join(folder, path)).sha256}  ${path}\n`);
  return createHash('sha256').update(lines.join('')).digest('hex');
}
