/**
 * The SDK in other people's programs: packed, installed, compiled with its declarations, run on Node 22 and
 * 24 and on Deno with a real fleet, and bundled for a page. (test/e2e/browser.test.ts runs it in Chromium.)
 *
 * @needs packages
 */
import { execFile, execFileSync, spawn, spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { promisify } from 'node:util';
import { gzipSync } from 'node:zlib';
import { build } from 'esbuild';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { buildPackage, packPackage } from '../../scripts/packages/build.ts';
import { planOf } from '../../scripts/packages/packages.ts';
import { launchBrowsers } from '../../scripts/pages/browser.ts';
import { freePorts } from '../../src/operator/local/ports.ts';
import { holdfastJson } from '../cli/holdfast.ts';
import { backupsDocument } from '../client/backups/sample.ts';
import { codeBlocks } from '../docs/pages.ts';
import { TestFleet } from '../e2e/fleet.ts';
import { BIN, DENO, INSTALL_MS, install, NODE_22, PROJECT, tarball } from './installed.ts';
import {
  accountDocument,
  extrasDocument,
  firstSample,
  firstVaultSample,
  historyDocument,
  lostDeviceDocument,
  QUICKSTART,
  README_APP,
  vaultDocument,
} from './readme.ts';

const run = promisify(execFile);
const folder = mkdtempSync(join(tmpdir(), 'holdfast-packages-'));
const project = join(folder, 'project');
/** Today's TypeScript no longer resolves modules as `module: commonjs` did. */
const EARLIER_TSC = join(PROJECT, 'node_modules/.package-tools/node_modules/typescript/bin/tsc');
let fleet: TestFleet;

beforeAll(async () => {
  install([tarball('@holdfast/client'), tarball('@holdfast/verify')], project);
  // The programs need the types of Node. The packages' declarations do not.
  const types = join(import.meta.dirname, '../../node_modules');
  for (const name of ['@types/node', 'undici-types'])
    cpSync(join(types, name), join(project, 'node_modules', name), { recursive: true });
  writeFileSync(join(project, 'sample.ts'), firstSample());
  writeFileSync(join(project, 'quickstart.mts'), QUICKSTART);
  writeFileSync(join(project, 'account.ts'), accountDocument());
  writeFileSync(join(project, 'vault-sample.ts'), firstVaultSample());
  writeFileSync(join(project, 'vault.ts'), vaultDocument());
  cpSync(join(PROJECT, 'examples/message-history.ts'), join(project, 'example.ts'));
  for (const name of ['wallet.ts', 'messenger.ts'])
    cpSync(join(PROJECT, 'examples', name), join(project, name));
  writeFileSync(join(project, 'extras.ts'), extrasDocument());
  writeFileSync(join(project, 'lost-device.ts'), lostDeviceDocument());
  writeFileSync(join(project, 'history.ts'), historyDocument());
  writeFileSync(join(project, 'backups.ts'), backupsDocument());
  writeFileSync(join(project, 'phone.ts'), codeBlocks('docs/integrate/react-native.md', 'ts').join('\n'));
  writeFileSync(join(project, 'verify.ts'), VERIFYING);
  fleet = await TestFleet.up(3);
  symlinkSync(fleet.folder, join(project, '.holdfast'));
}, INSTALL_MS);

afterAll(async () => {
  await fleet?.down();
  rmSync(folder, { recursive: true, force: true });
});

/** Describes a device of this person that has nothing but the profile in its folder. */
const deviceOf = (person: string, cwd = project) => ({
  cwd,
  env: { NAME: person, XDG_STATE_HOME: join(folder, person) },
});

const VERIFYING = `
import { auditBundle, HoldfastError, meaningOf, reportOf, verifyP256 } from '@holdfast/verify';
const policy = { minCosigners: 0, allowSimulated: false };
try {
  const { findings } = auditBundle('{}', { roots: '{}', policy, nowMs: Date.now(), seen: undefined, verify: verifyP256 });
  console.log(reportOf(findings, []).outcome, meaningOf('entry')?.means.length);
} catch (error) {
  console.log(error instanceof HoldfastError ? error.code : error);
}
`;

/** Compiles the files with every option that makes the compiler stricter about imports. */
function compile(
  resolution: 'nodenext' | 'bundler',
  types: readonly string[],
  files: readonly string[],
): void {
  const options = {
    strict: true,
    exactOptionalPropertyTypes: true,
    noUncheckedIndexedAccess: true,
    skipLibCheck: false,
    module: resolution === 'nodenext' ? 'nodenext' : 'esnext',
    moduleResolution: resolution,
    target: 'es2022',
    lib: ['es2022', 'dom', 'dom.iterable'],
    types,
    rootDir: project,
    outDir: resolution,
  };
  writeFileSync(join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions: options, files }));
  const { status, stdout } = spawnSync(join(BIN, 'tsc'), ['-p', project], { encoding: 'utf8' });
  expect(stdout).toBe('');
  expect(status).toBe(0);
}

describe('a program that uses the client package', () => {
  beforeAll(() =>
    compile(
      'nodenext',
      ['node'],
      [
        'sample.ts',
        'account.ts',
        'vault-sample.ts',
        'verify.ts',
        'vault.ts',
        'example.ts',
        'extras.ts',
        'lost-device.ts',
        'history.ts',
        'backups.ts',
      ],
    ),
  );

  it('compiles with its declarations and module resolution bundler too', () => {
    compile('bundler', ['node'], ['sample.ts', 'verify.ts', 'phone.ts']);
  });

  it('compiles without the types of Node', () => {
    mkdirSync(join(project, 'pure'), { recursive: true });
    writeFileSync(
      join(project, 'pure/all.ts'),
      `export * from '@holdfast/client';\nexport * as node from '@holdfast/client/node';\nexport * as history from '@holdfast/client/history';\nexport * as files from '@holdfast/client/history/node';\nexport * as verify from '@holdfast/verify';\n`,
    );
    compile('nodenext', [], ['pure/all.ts']);
  });

  it.each(['commonjs', 'node16'])(
    'compiles as module %s without the DOM library, and runs',
    async (module) => {
      const from = join(project, module);
      mkdirSync(from);
      writeFileSync(join(from, 'package.json'), '{}');
      writeFileSync(
        join(from, 'app.ts'),
        `import { generateKey, type Vault } from '@holdfast/client';
      import { MemoryFleet } from '@holdfast/client/testing';
      // @ts-expect-error The types are not lost on the way.
      const length: number = generateKey();
      void new MemoryFleet().connect('alice').then(async (vault: Vault) => console.log((await vault.status()).kind));`,
      );
      const compilerOptions = { module, strict: true, target: 'es2022', lib: ['es2022'], types: ['node'] };
      writeFileSync(join(from, 'tsconfig.json'), JSON.stringify({ compilerOptions }));
      expect(spawnSync(process.execPath, [EARLIER_TSC, '-p', from], { encoding: 'utf8' }).stdout).toBe('');
      expect((await run(NODE_22, [join(from, 'app.js')])).stdout).toBe('nothing\n');
    },
  );

  it('runs the samples about rotations', async () => {
    const { stdout } = await run(NODE_22, ['nodenext/lost-device.js'], { cwd: project });
    expect(JSON.parse(stdout)).toEqual([true, true, false, true]);
  });

  it.each([
    ['Node 22', NODE_22, []],
    ['Deno', DENO, ['run', '--allow-all', '--no-prompt']],
  ])('backs up and restores a history on %s', async (_, engine, args) => {
    const cwd = mkdtempSync(join(project, 'history-'));
    const { stdout } = await run(engine, [...args, '../nodenext/history.js'], { cwd });
    expect(JSON.parse(stdout)).toEqual([{ keyChecked: true, missing: [] }, [], 'a cat', 8192, 'a cat']);
  });

  it('runs the wallet, the messenger and the samples of docs/integrate/account-details.md, with no fleet', async () => {
    const { stdout } = await run(NODE_22, ['nodenext/extras.js'], { cwd: project });
    const [wallet, messenger] = [
      [64, true, null],
      ['not due', 'waiting', 'cancelled', 'waiting', 'right', 'back'],
    ];
    expect(JSON.parse(stdout)).toEqual([...wallet, ...messenger, 'done', 'done', 'wait', 'done', 7]);
  });

  it.each([
    ['24', process.execPath],
    ['22', NODE_22],
  ])("runs the manual's first sample on Node %s", async (version, node) => {
    const { stdout } = await run(node, ['nodenext/sample.js'], deviceOf(`on-${version}`));
    expect(stdout).toBe('Backups are on.\n');
    expect((await run(node, ['nodenext/sample.js'], deviceOf(`on-${version}`))).stdout).toBe('Unlocked.\n');
    expect((await run(node, ['nodenext/vault-sample.js'], deviceOf(`vault-on-${version}`))).stdout).toBe(
      'opened\n',
    );
    expect(execFileSync(node, [join(project, 'nodenext/verify.js')], { encoding: 'utf8' })).toMatch(
      /^unknown [1-9]/,
    );
  });

  it("the README's sample backs up a folder, and restores it on another device", async () => {
    const on = async (device: string, code: string) => {
      const cwd = join(project, device);
      mkdirSync(join(cwd, 'data'), { recursive: true });
      symlinkSync(fleet.folder, join(cwd, '.holdfast'));
      writeFileSync(join(cwd, 'app.js'), README_APP);
      writeFileSync(join(cwd, 'readme.mts'), `${codeBlocks('README.md', 'ts').join('')}\n${code}`);
      return (await run(process.execPath, ['readme.mts'], deviceOf(device, cwd))).stdout;
    };
    mkdirSync(join(project, 'phone/data'), { recursive: true });
    writeFileSync(join(project, 'phone/data/17.jpg'), 'a cat');
    expect(await on('phone', "await turnOn('830947');\nawait dailyBackup();")).toBe('');
    const restoring =
      "for (const typed of ['111222', '830947']) console.log((await restoreOnNewDevice(typed)).kind);";
    expect(await on('new-phone', restoring)).toBe('wrong\ndone\n');
    expect(readFileSync(join(project, 'new-phone/data/17.jpg'), 'utf8')).toBe('a cat');
  });

  it('runs the quickstart on Node 22, with no server', async () => {
    expect((await run(NODE_22, ['quickstart.mts'], { cwd: project })).stdout).toBe('Hello\n');
  });

  it("the package's README has the same sample", () => {
    const readme = join(project, 'node_modules/@holdfast/client/README.md');
    expect(codeBlocks(readme, 'ts')).toEqual(codeBlocks('README.md', 'ts'));
  });

  it('exports only the documented functions and classes at its root, and no way to the low-level client', async () => {
    const program = `import * as sdk from '@holdfast/client';
      import { MemoryFleet } from '@holdfast/client/testing';
      console.log(Object.keys(sdk).join(' '), 'client' in (await new MemoryFleet().connect('alice')));`;
    const { stdout } = await run(NODE_22, ['--input-type=module', '-e', program], { cwd: project });
    expect(stdout).toBe(
      'AccountManager BackupAccount HoldfastError LearnedFleet Secret Vault connect generateKey groupChanges isRetryable ' +
        'jsonAuthenticators loadFleetKeys memoryTexts memoryTrustStore nextReminder openBackupAccount parseResetOrder printedKeyOf false\n',
    );
  });

  it("runs the manual's first sample on Deno", async () => {
    const args = ['run', '--allow-all', '--no-prompt', 'nodenext/sample.js'];
    expect((await run(DENO, args, deviceOf('on-deno'))).stdout).toBe('Backups are on.\n');
  });

  it("runs the manual's first sample in a Vite page, with the manual's settings", async () => {
    const [port] = await freePorts(1);
    const url = `http://127.0.0.1:${port}`;
    await holdfastJson('dev', 'up', '--pinned', '--dir', fleet.folder, '--origin', url);
    const profile = readFileSync(join(fleet.folder, 'app-profile.json'), 'utf8');
    const [relayed] = codeBlocks('docs/integrate/browsers.md', 'js', 'Add the passcode');
    const sample = firstSample()
      .replace(/^import .*node:fs.*$/m, '')
      .replace(/(?<=const profile = ).*/, () => `${profile};\n${relayed}`)
      .replace("process.env['NAME']", "'in-vite'")
      .replace('login, userId }', 'login, userId, fetch: relayed }')
      .replace('console.log', 'document.title = ');
    writeFileSync(join(project, 'page.ts'), sample);
    writeFileSync(join(project, 'index.html'), '<script type="module" src="/page.ts"></script>');
    const args = [join(BIN, 'vite'), '--host', '127.0.0.1', '--port', `${port}`];
    const vite = spawn(process.execPath, args, { cwd: project, stdio: ['ignore', 'ignore', 'inherit'] });
    const browser = await launchBrowsers();
    try {
      await expect.poll(async () => (await fetch(url)).status).toBe(200);
      const page = await browser.newPage();
      const errors: string[] = [];
      page.on('pageerror', ({ message }) => errors.push(message));
      await page.goto(url, { timeout: 240_000 });
      await expect.poll(async () => errors[0] ?? page.title(), { timeout: 240_000 }).toBe('Backups are on.');
    } finally {
      await browser.close();
      vite.kill();
    }
  });

  it('runs the other samples of docs/integrate/sdk.md', async () => {
    const { stdout } = await run(NODE_22, ['nodenext/account.js'], { cwd: project });
    expect(JSON.parse(stdout)).toEqual(['pending-change', 64, 'confirm', 'done']);
  });

  it('does the tasks of docs/integrate/vault.md as the document says', async () => {
    const { stdout } = await run(process.execPath, ['nodenext/vault.js'], deviceOf('carol'));
    const left = '9 guesses are left.';
    expect(JSON.parse(stdout)).toEqual([
      'Choose a passcode.',
      null,
      { say: `Wrong. ${left}` },
      left,
      'opened',
      true,
    ]);
  });

  it('backs up a message history, and restores it on another device: the example', async () => {
    const on = async (device: string, passcode: string, ...command: string[]) => {
      const args = ['example.ts', '.holdfast/profile.json', 'dave', device, 'cloud', ...command];
      const running = run(process.execPath, args, deviceOf(device));
      running.child.stdin?.end(passcode);
      return (await running).stdout;
    };
    await on('laptop', '', 'say', 'See you at noon');
    await on('laptop', '83120465\ndave\n', 'backup');
    await expect(on('tablet', '11111111\n', 'restore')).rejects.toThrow('9 guesses are left');
    await on('tablet', '83120465\n', 'restore');
    expect(await on('tablet', '', 'show')).toBe('See you at noon\n');
  });

  it('continues with a fleet entry of a later release if the entry says what may be ignored', async () => {
    const later = join(folder, 'later.json');
    const { fleets, ...entry } = JSON.parse(fleet.entry.line);
    const said = { ...entry, fleets: fleets.map((one: object) => ({ ...one, colour: 'blue' })) };
    mkdirSync(join(folder, '.holdfast'));
    writeFileSync(
      join(folder, '.holdfast/profile.json'),
      JSON.stringify({ ...fleet.profile, entryFile: later }),
    );
    const sample = (name = 'vault-sample') =>
      run(process.execPath, [join(project, `nodenext/${name}.js`)], deviceOf('later', folder));
    writeFileSync(later, JSON.stringify({ ...said, ignorable: ['fleets.colour'] }));
    expect((await sample()).stdout).toMatch(/^opened/);
    writeFileSync(later, JSON.stringify(said));
    await expect(sample()).rejects.toThrow('update this program (fleets.colour)');
    expect((await sample('sample')).stdout).toBe('Update this app to continue.\n');
  });
});

describe('the client package, bundled for a page,', () => {
  /**
   * Bundles a program. Returns all its code, and the text and gzipped size of what a page loads at once
   * (without Argon2id).
   */
  async function bundled(program: string, conditions: string[] = []) {
    const { outputFiles, metafile } = await build({
      stdin: { contents: program, resolveDir: project },
      bundle: true,
      minify: true,
      splitting: true,
      outdir: join(project, 'page'),
      format: 'esm',
      platform: 'browser',
      conditions,
      target: 'es2022',
      external: ['@noble/hashes/argon2.js'],
      write: false,
      metafile: true,
    });
    const atOnce = new Set(Object.keys(metafile.outputs).filter((name) => name.endsWith('stdin.js')));
    for (const name of atOnce)
      for (const { path, kind } of metafile.outputs[name]?.imports ?? [])
        if (kind === 'import-statement') atOnce.add(path);
    const loaded = outputFiles.filter(({ path }) => atOnce.has(relative(process.cwd(), path)));
    const sizes = loaded.map(({ contents }) => gzipSync(contents, { level: 9 }).length);
    return {
      bytes: sizes.reduce((sum, size) => sum + size, 0),
      text: loaded.map(({ text }) => text).join('\n'),
      all: outputFiles.map(({ text }) => text).join('\n'),
    };
  }

  const used = (names: readonly string[]) =>
    `import { ${names.join()} } from '@holdfast/client'; globalThis.sdk = [${names.join()}];`;

  it.each([
    [97, 'with `connect`', ['connect', 'generateKey']],
    [147, 'with `openBackupAccount`', ['openBackupAccount']],
  ])('is at most %i KB %s, and has no WebAssembly', async (limit, _, names) => {
    const { bytes, text } = await bundled(used(names));
    expect(bytes / 1024).toBeLessThan(limit);
    expect(text).not.toMatch(/WebAssembly/);
  });

  it('has no browser-only code when built for React Native, whose bundler includes all code', async () => {
    const { all } = await bundled(used(['connect']), ['react-native']);
    expect(all).not.toMatch(/WebAssembly|import[.]meta|indexedDB/);
  });
});

it('the same sources give the same packages, whoever builds them', () => {
  const umask = process.umask(0o077);
  try {
    const again = packPackage(
      buildPackage(planOf('@holdfast/verify'), mkdtempSync(join(folder, 'again-'))),
      folder,
    );
    const [one, other] = [tarball('@holdfast/verify'), again].map((file) => readFileSync(file));
    expect(one?.equals(other ?? Buffer.alloc(0))).toBe(true);
  } finally {
    process.umask(umask);
  }
});
