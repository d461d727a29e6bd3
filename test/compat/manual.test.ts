/**
 * Runs the samples of a release's manual with today's SDK package. Its pages, its examples and the programs that
 * call its samples come unchanged from its commit. Frozen names would not show that something is refused now.
 *
 * @needs packages
 */
import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { ran } from '../cli/holdfast.ts';
import { checkOut } from '../e2e/earlier-releases.ts';
import { TestFleet } from '../e2e/fleet.ts';
import { BIN, INSTALL_MS, install, PROJECT, tarball } from '../packages/installed.ts';
import { QUICK_START } from '../quick-start.ts';
import { isSince, newestUnlessLong, releasesSince } from './releases.ts';

const releases = newestUnlessLong(releasesSince('0.3'));

describe.each(releases)('the manual of $version', ({ version, commit }) => {
  let fleet: TestFleet;
  let app: string;

  beforeAll(async () => {
    const release = checkOut(commit);
    app = mkdtempSync(join(tmpdir(), 'holdfast-manual-'));
    install([tarball('@holdfast/client')], app);
    cpSync(join(release, 'examples'), app, { recursive: true });
    const samples: Record<string, () => string> = createRequire(import.meta.url)(
      join(release, 'test/packages/readme.ts'),
    );
    for (const [name, program] of Object.entries(samples)) writeFileSync(join(app, `${name}.ts`), program());
    // The example of a server needs these types.
    mkdirSync(join(app, 'node_modules/@types'), { recursive: true });
    symlinkSync(join(PROJECT, 'node_modules/@types/express'), join(app, 'node_modules/@types/express'));
    fleet = await TestFleet.up(3, undefined, 'over-the-air');
    symlinkSync(fleet.folder, join(app, '.holdfast'));
  }, INSTALL_MS);
  afterAll(async () => {
    await fleet?.down();
    rmSync(app, { recursive: true });
  });

  /** Runs a compiled program on a device. @returns what it printed */
  async function run(device: string, args: readonly string[], input = ''): Promise<string> {
    const { accounts, tenant, caFile } = fleet.profile;
    const settings = {
      NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'],
      ENTRY: '.holdfast/fleet-entry.json',
      ACCOUNTS: accounts,
      TENANT: tenant,
      NODE_EXTRA_CA_CERTS: caFile,
    };
    const env = { ...settings, NAME: device, XDG_STATE_HOME: join(app, 'state', device) };
    const running = promisify(execFile)(process.execPath, [...QUICK_START, ...args], { cwd: app, env });
    running.child.stdin?.end(input);
    return (await running).stdout;
  }

  test('the samples and examples compile', async () => {
    const compilerOptions = {
      strict: true,
      exactOptionalPropertyTypes: true,
      module: 'nodenext',
      target: 'es2022',
      types: ['node'],
      typeRoots: [join(PROJECT, 'node_modules/@types')],
    };
    const files = readdirSync(app).filter((name) => name.endsWith('.ts'));
    writeFileSync(join(app, 'tsconfig.json'), JSON.stringify({ compilerOptions, files }));
    expect(await ran(join(BIN, 'tsc'), ['-p', app])).toMatchObject({ code: 0, out: '' });
  });

  test('the samples of the vault do their tasks', async () => {
    expect(await run('first', ['firstSample.js'])).toBe('opened\n');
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

  test('the samples of the low-level client do their tasks', async () => {
    expect(JSON.parse(await run('client', ['clientDocument.js']))).toEqual([
      'The key is in the fleet: make the first backup.',
      'Wrong. 9 guesses are left; the next counts in 0 s.',
      'deposited',
      expect.stringMatching(/^Somebody has a key here already/),
      'announced',
      'refused',
      'deleted',
      'Nothing is deposited here.',
    ]);
  });

  test('the example restores a message history on another device', async () => {
    const on = (device: string, passcode: string, ...command: string[]) =>
      run(
        device,
        ['message-history.js', '.holdfast/profile.json', 'dave', device, 'cloud', ...command],
        passcode,
      );
    await on('phone', '', 'say', 'See you at noon');
    await on('phone', '83120465\n', 'backup');
    await on('tablet', '83120465\n', 'restore');
    expect(await on('tablet', '', 'show')).toBe('See you at noon\n');
  });

  if (isSince(version, '0.4'))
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

  if (isSince(version, '0.5')) {
    test('the samples for a lost device rotate the key', async () => {
      expect(JSON.parse(await run('lost', ['lostDeviceDocument.js']))).toEqual([true, true, false, true]);
    });

    test('the samples of histories back up and restore', async () => {
      const backedUp = { keyChecked: true, missing: [] };
      expect(JSON.parse(await run('history', ['historyDocument.js']))).toEqual([
        backedUp,
        [],
        // Since 0.7, the sample's database is a real one, with a table of marks.
        isSince(version, '0.7') ? 8192 : 45_000,
        'a cat',
        'a dog',
      ]);
    });
  }
});
