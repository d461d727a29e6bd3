/**
 * A program that follows the last release's manual keeps working: this compiles and runs that manual's samples with
 * today's SDK package. Only the exceptions in manual-programs.ts are changed, as the changelog says.
 *
 * @needs packages
 */
import { execFile } from 'node:child_process';
import {
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { ran } from '../cli/holdfast.ts';
import { codeBlocks, readPage } from '../docs/pages.ts';
import { checkOut } from '../e2e/earlier-releases.ts';
import { TestFleet } from '../e2e/fleet.ts';
import { BIN, INSTALL_MS, install, PROJECT, tarball } from '../packages/installed.ts';
import { QUICK_START } from '../quick-start.ts';
import { afterUpgradeSteps, EXCEPTIONS, programsOf } from './manual-programs.ts';
import { LAST_RELEASE } from './releases.ts';

describe(`the manual of ${LAST_RELEASE.version}`, () => {
  let release: string;
  let programs: Map<string, string>;
  let fleet: TestFleet;
  let app: string;

  beforeAll(async () => {
    release = checkOut(LAST_RELEASE.commit);
    programs = programsOf(release);
    app = mkdtempSync(join(tmpdir(), 'holdfast-manual-'));
    install([tarball('@holdfast/client')], app);
    for (const [name, text] of afterUpgradeSteps(programs)) writeFileSync(join(app, name), text);
    // The samples of a backend need these packages.
    mkdirSync(join(app, 'node_modules/@types'), { recursive: true });
    symlinkSync(join(PROJECT, 'node_modules/@types/express'), join(app, 'node_modules/@types/express'));
    if (!existsSync(join(app, 'node_modules/jose')))
      symlinkSync(join(PROJECT, 'node_modules/jose'), join(app, 'node_modules/jose'));
    fleet = await TestFleet.up(3, undefined, 'over-the-air');
    symlinkSync(fleet.folder, join(app, '.holdfast'));
  }, INSTALL_MS);
  afterAll(async () => {
    await fleet?.down();
    rmSync(app, { recursive: true });
  });

  /** Runs a compiled program on a device. @returns what it printed */
  async function run(device: string, args: readonly string[], input = '', cwd = app): Promise<string> {
    const { caFile } = fleet.profile;
    const settings = {
      NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'],
      NODE_EXTRA_CA_CERTS: caFile,
    };
    const env = { ...settings, NAME: device, XDG_STATE_HOME: join(app, 'state', device) };
    const running = promisify(execFile)(process.execPath, [...QUICK_START, ...args], { cwd, env });
    running.child.stdin?.end(input);
    return (await running).stdout;
  }

  test('every line of its SDK samples is part of a test program', () => {
    const all = [...programs.values()].join('\n');
    // The pages for Matrix and Electron need their SDKs, and the release's helpers change a first sample's user.
    const pages = globSync('docs/{integrate,reference}/*.md', { cwd: release }).filter(
      (page) => !/\/(matrix|desktop)\.md$/.test(page),
    );
    const lines = pages.flatMap((page) => codeBlocks(join(release, page), 'ts').join('').split('\n'));
    expect(lines.filter((line) => !all.includes(line) && !line.includes("'alice'"))).toEqual([]);
  });

  test('each exempted incompatibility occurs in a sample, and has an upgrade step in the changelog', () => {
    const [, newestEntry] = readPage('CHANGELOG.md').split(/^## /m);
    for (const exception of EXCEPTIONS) {
      if ('program' in exception) expect(programs.has(exception.program)).toBe(true);
      else expect([...programs.values()].join('\n')).toContain(exception.from);
      expect(newestEntry).toContain(`\`${exception.step}\``);
    }
  });

  test('the samples and examples compile', async () => {
    const compilerOptions = {
      strict: true,
      exactOptionalPropertyTypes: true,
      module: 'nodenext',
      target: 'es2022',
      types: ['node'],
      typeRoots: [join(PROJECT, 'node_modules/@types')],
    };
    const files = [...afterUpgradeSteps(programs).keys()].filter((name) => name.endsWith('.ts'));
    writeFileSync(join(app, 'tsconfig.json'), JSON.stringify({ compilerOptions, files }));
    expect(await ran(join(BIN, 'tsc'), ['-p', app])).toMatchObject({ code: 0, out: '' });
  });

  test('the samples of `BackupAccount` do their tasks', async () => {
    expect(await run('first', ['firstSample.js'])).toBe('Backups are on.\n');
    expect(await run('first', ['firstSample.js'])).toBe('Unlocked.\n');
    expect(JSON.parse(await run('account', ['accountDocument.js']))).toEqual([
      'pending-change',
      64,
      'confirm',
      'done',
    ]);
  });

  test('the samples of `Backups` back up, restore and erase', async () => {
    expect(JSON.parse(await run('backups', ['backups-app.js']))).toEqual([
      'done',
      'See you at noon',
      'cat.jpg',
      'done',
    ]);
  });

  test("the README's sample backs up a folder, and restores it on another device", async () => {
    const dataOf = (device: string): string => join(app, device, 'data');
    function on(device: string, calls: string): Promise<string> {
      symlinkSync(fleet.folder, join(app, device, '.holdfast'));
      writeFileSync(join(app, `${device}.mts`), readFileSync(join(app, 'readme.mts'), 'utf8') + calls);
      return run(device, [`../${device}.mts`], '', join(app, device));
    }
    for (const device of ['old-phone', 'new-phone']) mkdirSync(dataOf(device), { recursive: true });
    writeFileSync(join(dataOf('old-phone'), '17.jpg'), 'a cat');
    await on('old-phone', "await turnOn('830947'); await dailyBackup();");
    expect(await on('new-phone', "console.log((await restoreOnNewDevice('830947')).kind);")).toBe('done\n');
    expect(readFileSync(join(dataOf('new-phone'), '17.jpg'), 'utf8')).toBe('a cat');
  });

  test('the samples of the vault do their tasks', async () => {
    expect(await run('first-vault', ['firstVaultSample.js'])).toBe('opened\n');
    const left = '9 guesses are left.';
    expect(JSON.parse(await run('vault', ['vaultDocument.js']))).toEqual([
      'Choose a passcode.',
      null,
      { say: `Wrong. ${left}` },
      left,
      'opened',
      true,
    ]);
  });

  test('the example restores a message history on another device', async () => {
    const on = (device: string, passcode: string, ...command: string[]) =>
      run(
        device,
        ['message-history.js', '.holdfast/profile.json', 'dave', device, 'history-cloud', ...command],
        passcode,
      );
    await on('phone', '', 'say', 'See you at noon');
    // The example's `verifyPerson` asks for the user name.
    await on('phone', '83120465\ndave\n', 'backup');
    await on('tablet', '83120465\n', 'restore');
    expect(await on('tablet', '', 'show')).toBe('See you at noon\n');
  });

  test('the wallet, the messenger and the samples of secrets and contacts work', async () => {
    const wallet = [64, true, null];
    const messenger = ['not due', 'waiting', 'cancelled', 'waiting', 'right', 'back'];
    const samples = [7, 7, ['Carol', 'Dave'], 'waiting'];
    expect(JSON.parse(await run('extras', ['extrasDocument.js']))).toEqual([
      ...wallet,
      ...messenger,
      ...samples,
    ]);
  });

  test('the samples for a lost device rotate the key', async () => {
    expect(JSON.parse(await run('lost', ['lostDeviceDocument.js']))).toEqual([true, true, false, true]);
  });

  test('the samples of histories back up and restore', async () => {
    const backedUp = { keyChecked: true, missing: [] };
    expect(JSON.parse(await run('history', ['historyDocument.js']))).toEqual([
      backedUp,
      [],
      'a cat',
      8192,
      'a cat',
    ]);
  });
});
