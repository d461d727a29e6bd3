/**
 * The package `holdfast` as people install it: from its tarball or a git URL, globally or into a project,
 * with npm's defaults, on a machine without a compiler. npm asks its registry for what its cache lacks.
 *
 * @needs packages
 */
import { execFileSync, spawnSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { isLong, sample } from '../sweep.ts';
import {
  BIN,
  INSTALL_MS,
  NODE_22,
  NPM_11,
  NPM_12,
  npmEnvironment,
  PROJECT,
  SOURCES,
  tarball,
} from './installed.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-install-'));
const programs = join(folder, 'programs');
const env = npmEnvironment(programs);

beforeAll(() => {
  mkdirSync(programs);
  symlinkSync(process.execPath, join(programs, 'node'));
  symlinkSync(NPM_11, join(programs, 'npm'));
  const compiles = /^(node|npm|npx|c89|c99|make|gmake)$|cc\b|\+\+|clang|python/;
  for (const name of readdirSync('/usr/bin'))
    if (!compiles.test(name)) symlinkSync(join('/usr/bin', name), join(programs, name));
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const run = (cwd: string, program: string, ...args: readonly string[]): string =>
  execFileSync(program, args, { cwd, env, encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] });

function expectBackupAndRestore(holdfast: string): void {
  const at = mkdtempSync(join(folder, 'device-'));
  mkdirSync(join(at, 'source'));
  writeFileSync(join(at, 'source/file'), 'hello');
  writeFileSync(join(at, 'key'), run(at, holdfast, 'key64', 'generate', '--home', 'one'));
  run(at, holdfast, 'backup', 'source', '--to', 'usb', '--key64', '--home', 'one');
  run(at, 'sh', '-c', '"$0" restore usb --to back --key64 --key64-fd 3 --home two 3<key', holdfast);
  expect(readFileSync(join(at, 'back/file'), 'utf8')).toBe('hello');
}

describe('installed globally from its tarball, the CLI', () => {
  const holdfast = join(folder, 'global/bin/holdfast');
  beforeAll(
    () => void run(folder, 'npm', 'install', '--global', '--prefix', 'global', tarball('holdfast')),
    INSTALL_MS,
  );

  it('backs up and restores', () => expectBackupAndRestore(holdfast));

  it('lists everything that `dev up` lacks, and creates nothing', () => {
    expect(() => run(folder, holdfast, 'dev', 'up')).toThrow(
      /nothing was started.*compiler for C and C\+\+.*pkcs11js.*install Holdfast again/,
    );
    expect(existsSync(join(folder, '.holdfast'))).toBe(false);
  });

  it('says what `node start` lacks', () => {
    expect(() => run(folder, holdfast, 'node', 'start', '--config', 'node.json')).toThrow(
      'error: configuration: this command needs pkcs11js',
    );
  });

  it('says in one sentence that Node is too old', () => {
    const { status, stdout, stderr } = spawnSync(NODE_22, [holdfast, 'backup', '.', '--to', 'usb'], {
      cwd: folder,
      encoding: 'utf8',
    });
    expect({ status, stdout }).toEqual({ status: 1, stdout: '' });
    expect(stderr).toMatch(
      /^error: configuration: Holdfast needs Node.js 26 or newer, but \S+ is Node.js 22[.\d]+\n$/,
    );
  });
});

it(
  'npm 12 installs the tarballs, globally and into a project',
  () => {
    const project = mkdtempSync(join(folder, 'project-'));
    writeFileSync(join(project, 'package.json'), '{"type":"module"}');
    run(project, 'node', NPM_12, 'install', tarball('@holdfast/client'));
    expect(run(project, 'node', '-p', 'require("@holdfast/client").openBackupAccount.name')).toBe(
      'openBackupAccount\n',
    );
    run(folder, 'node', NPM_12, 'install', '--global', '--prefix', 'global-12', tarball('holdfast'));
    expectBackupAndRestore(join(folder, 'global-12/bin/holdfast'));
  },
  INSTALL_MS,
);

describe('installed from a git URL', () => {
  const manual = readFileSync(join(PROJECT, 'docs/use/getting-started.md'), 'utf8');
  const flags = /^npm install --global (.*) git\+file/m.exec(manual)?.[1]?.split(' ') ?? [];
  const npms = [
    ['11', NPM_11],
    ['12', NPM_12],
  ] as const;
  const repository = join(folder, 'repository');
  const url = `git+file://${repository}`;
  beforeAll(() => {
    for (const name of [...SOURCES, '.npmrc', '.gitignore'])
      cpSync(join(PROJECT, name), join(repository, name), { recursive: true });
    run(
      repository,
      'sh',
      '-c',
      'git init -q && git add . && git -c user.name=Test -c user.email=test@example.org commit -qm Sources',
    );
  });

  it.each(sample<(typeof npms)[number]>([npms[1]], [npms[0]]))(
    'with npm %s, a project gets the CLI, and the client with its types',
    (_, npm) => {
      const project = mkdtempSync(join(folder, 'project-'));
      writeFileSync(join(project, 'package.json'), '{"type":"module"}');
      run(project, 'node', npm, 'install', ...flags, url);
      expectBackupAndRestore(join(project, 'node_modules/.bin/holdfast'));
      writeFileSync(
        join(project, 'app.ts'),
        `import { openBackupAccount } from 'holdfast/client';
       import { fileStorage } from 'holdfast/client/node';
       // @ts-expect-error A client needs options.
       export const wrong = () => new openBackupAccount();
       console.log(openBackupAccount.name, fileStorage.name);`,
      );
      run(project, join(BIN, 'tsc'), '--strict', '--module', 'nodenext', '--target', 'es2022', 'app.ts');
      expect(run(project, 'node', 'app.js')).toBe('openBackupAccount fileStorage\n');
      const unpacked = mkdtempSync(join(folder, 'unpacked-'));
      run(unpacked, 'tar', '-xzf', tarball('holdfast'));
      expect(
        run(unpacked, 'diff', '-r', '-x', 'node_modules', 'package', join(project, 'node_modules/holdfast')),
      ).toBe('');
    },
    INSTALL_MS,
  );

  // A global install builds the package again, so only the long run does it.
  if (isLong)
    it.each(npms)(
      'with npm %s, the CLI installs globally',
      (version, npm) => {
        const prefix = `from-git-${version}`;
        run(folder, 'node', npm, 'install', '--global', '--prefix', prefix, ...flags, url);
        expectBackupAndRestore(join(folder, prefix, 'bin/holdfast'));
      },
      INSTALL_MS,
    );

  it('the script that builds the package leaves any other checkout alone', () => {
    run(repository, 'node', 'scripts/packages/prepare.mjs');
    expect(run(repository, 'git', 'status', '--porcelain')).toBe('');
  });
});
