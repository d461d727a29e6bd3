/**
 * Follows the manual of a release with today's command and SDK package. Its pages, its examples and the programs that
 * call its samples come unchanged from its commit. Frozen names would not show that something is refused now.
 *
 * @needs packages
 */
import { execFile } from 'node:child_process';
import { cpSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { ran } from '../cli/holdfast.ts';
import { GuideReader, TYPING_MS } from '../docs/guide-reader.ts';
import { checkOut } from '../e2e/earlier-releases.ts';
import { BIN, INSTALL_MS, install, PROJECT, tarball } from '../packages/installed.ts';
import { isSince, newestUnlessLong, releasesSince } from './releases.ts';

const releases = newestUnlessLong(releasesSince('0.3'));

describe.each(releases)('the manual of $version', ({ version, commit }) => {
  let reader: GuideReader;
  let app: string;

  beforeAll(() => {
    const release = checkOut(commit);
    reader = new GuideReader(release);
    app = join(reader.folder, 'app');
    install([tarball('@holdfast/client')], app);
    cpSync(join(release, 'examples'), app, { recursive: true });
    const samples: Record<string, () => string> = createRequire(import.meta.url)(
      join(release, 'test/packages/readme.ts'),
    );
    for (const [name, program] of Object.entries(samples)) writeFileSync(join(app, `${name}.ts`), program());
    symlinkSync('../.holdfast', join(app, '.holdfast'));
  }, INSTALL_MS);
  afterAll(() => reader?.remove(), TYPING_MS);

  /** Runs a compiled program on a device, with the fleet that the README started. @returns what it printed */
  async function run(device: string, args: readonly string[], input = ''): Promise<string> {
    const { accounts, tenant, caFile } = JSON.parse(
      readFileSync(join(app, '.holdfast/profile.json'), 'utf8'),
    );
    const fleet = {
      ENTRY: '.holdfast/fleet-entry.json',
      ACCOUNTS: accounts,
      TENANT: tenant,
      NODE_EXTRA_CA_CERTS: caFile,
    };
    const env = { ...fleet, NAME: device, XDG_STATE_HOME: join(app, 'state', device) };
    const running = promisify(execFile)(process.execPath, args, { cwd: app, env });
    running.child.stdin?.end(input);
    return (await running).stdout;
  }

  // The last command stops the fleet, which the samples still need. `remove` runs it.
  test('the commands of the README and of the guides work', { timeout: TYPING_MS }, () =>
    reader.type(reader.steps.slice(0, -1)),
  );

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
        45_000,
        'a cat',
        'a dog',
      ]);
    });
  }
});
