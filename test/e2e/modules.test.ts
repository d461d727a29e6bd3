/**
 * One fleet on three different PKCS#11 modules, through the commands that people type.
 * @needs modules
 */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it, vi } from 'vitest';
import { developmentModule } from '../../src/operator/local/modules.ts';
import { activeFleet, parseEntry } from '../../src/protocol/fleet/entry.ts';
import { holdfast, holdfastJson, MAIN, type Ran } from '../cli/holdfast.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-modules-'));
const fleet = join(folder, 'fleet');
const NODES = ['node-1', 'node-2', 'node-3'];
const PASSCODE = '493817';
const isInstalled = existsSync(developmentModule('opencryptoki').location('', '').module);
const mayIsolate = spawnSync('unshare', ['--map-root-user', '--mount', '--ipc', 'true']).status === 0;

afterAll(async () => {
  await dev('down');
  rmSync(folder, { recursive: true, force: true });
});

const dev = (...args: string[]) => holdfast('dev', ...args, '--dir', fleet);
const home = (name: string) => ['--home', join(folder, name)];
const succeeds = ({ code, err }: Ran) => expect(code, err).toBe(0);

function withPasscode(passcode: string, ...args: string[]): Ran {
  const { status, stdout, stderr } = spawnSync(process.execPath, [MAIN, ...args, '--passcode-fd', '0'], {
    input: `${passcode}\n`,
  });
  return { code: status ?? 1, out: `${stdout}`, err: `${stderr}` };
}
const restore = (passcode: string, to: string) =>
  withPasscode(passcode, 'restore', join(folder, 'store'), '--to', join(folder, to), ...home('phone'));

interface Status {
  readonly guessesLeft: number;
  readonly nodes: readonly { readonly tried: number }[];
}
const status = async () => (await holdfastJson('status', ...home('phone'))) as Status;

it.skipIf(!isInstalled || !mayIsolate)(
  'a fleet on SoftHSM, openCryptoki and NSS backs up, counts a wrong guess, restarts, restores and locks',
  async () => {
    succeeds(await dev('up', '--nodes', '3', '--pinned', '--module', 'softhsm,opencryptoki,nss'));
    const { nodes } = activeFleet(parseEntry(readFileSync(join(fleet, 'fleet-entry.json'), 'utf8')), {
      allowSimulated: true,
    });
    expect(nodes.map(({ token }) => token)).toEqual(
      ['SoftHSM v2', 'Soft', 'NSS 3'].map((model) => ({ model, class: 'host', simulated: true })),
    );

    mkdirSync(join(folder, 'files'));
    writeFileSync(join(folder, 'files/letter'), 'dear Bob');
    for (const device of ['laptop', 'phone'])
      succeeds(
        await holdfast('setup', '--profile', join(fleet, 'profile.json'), '--user', 'alice', ...home(device)),
      );
    succeeds(
      withPasscode(
        PASSCODE,
        'backup',
        join(folder, 'files'),
        '--to',
        join(folder, 'store'),
        '--grace',
        '0',
        ...home('laptop'),
      ),
    );

    expect(restore('111111', 'never').err).toContain('error: wrong-passcode');
    // A status does not wait for a slow third node.
    const counted = () =>
      vi.waitFor(
        async () => expect((await status()).nodes.map(({ tried }) => tried)).toEqual([1, 1, 1]),
        120_000,
      );
    await counted();

    for (const node of NODES) succeeds(await dev('stop', node, '--kill'));
    succeeds(await dev('up'));
    await counted();
    expect((await status()).guessesLeft).toBe(9);

    // Two nodes are the threshold, so both other modules must evaluate their shares.
    succeeds(await dev('stop', 'node-1'));
    succeeds(restore(PASSCODE, 'restored'));
    expect(readFileSync(join(folder, 'restored/letter'), 'utf8')).toBe('dear Bob');

    succeeds(await dev('start', 'node-1'));
    for (let guess = 1; guess <= 10; guess += 1)
      expect(restore(`${100_000 + guess}`, 'never').err).toContain('error: wrong-passcode');
    expect(restore(PASSCODE, 'never').err).toContain('error: locked');
    expect(existsSync(join(folder, 'never'))).toBe(false);
  },
  900_000,
);

it('an unknown module is refused before anything is made', async () => {
  const dir = join(folder, 'none');
  for (const [module, words] of [
    ['luna', 'Expected softhsm, opencryptoki, nss or a path'],
    ['/nowhere/module.so', 'there is no module /nowhere/module.so'],
  ] as const)
    expect((await holdfast('dev', 'up', '--module', module, '--dir', dir)).err).toContain(words);
  expect(existsSync(dir)).toBe(false);
});
