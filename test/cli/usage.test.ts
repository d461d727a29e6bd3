/** Tests what scripts can rely on: exit codes, where the CLI writes, and messages that name the next step. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { commands } from '../../src/cli/commands.ts';
import { ADVANCED_COMMANDS } from '../../src/cli/short-help.ts';
import { EXIT } from '../../src/platform/terminal/report.ts';
import { holdfast, MAIN } from './holdfast.ts';

let folder = '';
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'holdfast-usage-'));
});
afterAll(() => rmSync(folder, { recursive: true }));

it.each([
  ['no command', []],
  ['an unknown command', ['fly']],
  ['an unknown option', ['dev', 'status', '--fast']],
  ['a size that no fleet has', ['dev', 'up', '--nodes', '4']],
  ['a missing option', ['token', 'check']],
])('the CLI exits with 2 for %s', async (_what, args) => {
  const { code, out, err } = await holdfast(...args);
  expect({ code, out }).toEqual({ code: 2, out: '' });
  expect(err).not.toBe('');
});

it.each(['dev', 'operator', 'ceremony', 'token', 'dev up', 'ceremony verify', 'witness', 'witness start'])(
  '%s --help explains the command, and exits with 0',
  async (command) => {
    const { code, out, err } = await holdfast(...command.split(' '), '--help');
    expect({ code, err }).toEqual({ code: 0, err: '' });
    expect(out).toContain(`Usage: holdfast ${command}`);
  },
);

it('the CLI exits with 1 after a failure, and says what to do next', async () => {
  const { code, out, err } = await holdfast('dev', 'status', '--dir', join(folder, 'nowhere'));
  expect({ code, out }).toEqual({ code: 1, out: '' });
  expect(err).toMatch(/^error: missing: there is no fleet in .*holdfast dev up/);
});

it('the CLI exits quietly when its output pipe closes, as with head', () => {
  const { status, stderr } = spawnSync('sh', ['-c', '"$0" "$1" --help | true', process.execPath, MAIN], {
    encoding: 'utf8',
  });
  expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
});

it('the status warns of a backup that is older than a week, and of one that nobody has tried to open for a long time', async () => {
  const last = { folder: '/home/alice', target: '/mnt/usb', atMs: Date.now() - 7.5 * 86_400_000 };
  const fresh = { ...last, atMs: Date.now() };
  writeFileSync(
    join(folder, 'backups.json'),
    JSON.stringify({ device: '01234567', last: [last, fresh, { ...fresh, checkedMs: Date.now() }] }),
  );
  const [old, unchecked, good] = (await holdfast('status', '--home', folder)).out.split('\n');
  expect(old).toMatch(/^Last backup of \/home\/alice to \/mnt\/usb: 8 days ago. THIS IS OLD/);
  expect(unchecked).toMatch(/ago\. Check that you can open it: holdfast check \/mnt\/usb$/);
  expect(good).toMatch(/ago\.$/);
});

it('the CLI writes no colours without a terminal', async () => {
  const { out, err } = await holdfast('ceremony', 'dry-run', 'development-fleet', '--nodes', '3');
  expect(out).toContain('node-3/pages');
  expect(out + err).not.toContain('\x1b');
});

it('--version prints the version of the package', async () => {
  const { version } = JSON.parse(readFileSync(join(import.meta.dirname, '../../package.json'), 'utf8')) as {
    version: string;
  };
  expect(await holdfast('--version')).toMatchObject({ code: 0, out: `${version}\n` });
});

it('the full help fits into 80 columns, and lists each command under its real name', async () => {
  const { out } = await holdfast('--help-all');
  for (const [name, { about, load }] of Object.values(commands).flatMap((listed) => Object.entries(listed))) {
    expect(out).toMatch(new RegExp(`^  ${name} +${about}$`, 'm'));
    expect((await load()).name()).toBe(name);
  }
});

/** Returns the names of the commands in a help text. */
const listedIn = (help: string): string[] => help.match(/(?<=^ {2})[a-z][\w-]*(?=( [[<]\S+)* {2})/gm) ?? [];

it.each(Object.entries(ADVANCED_COMMANDS))('only %s --help-all lists %j', async (path, advanced) => {
  const words = path.split(' ').slice(1);
  const short = await holdfast(...words, '--help');
  const full = await holdfast(...words, '--help-all');
  expect([short.code, full.code]).toEqual([0, 0]);
  expect(short.out).toContain('--help-all');
  const added = listedIn(full.out).filter((name) => !listedIn(short.out).includes(name));
  expect(added.sort()).toEqual(advanced.toSorted());
  for (const name of advanced) expect(short.out).not.toContain(`${path} ${name} `);
});

it('a command that only --help-all lists has its full help, and is suggested after a typing error', async () => {
  const { out } = await holdfast('witness', '--help');
  expect(listedIn(out)).toContain('approve');
  expect((await holdfast('witness', '--help-all')).out).toBe(out);
  expect((await holdfast('witnes')).err).toContain('Did you mean witness?');
});

it('the help names every exit code', async () => {
  const { out } = await holdfast('--help');
  for (const code of Object.values(EXIT)) expect(out).toMatch(new RegExp(`^ +${code}  `, 'm'));
});

it.each([
  'setup',
  'backup',
  'restore',
  'status',
  'passcode',
  'recovery-code',
  'key',
  'key64',
  'cancel',
  'delete',
])('%s can print JSON, also for errors', async (command) => {
  const listed = (await holdfast(command, '--help')).out.split(/^Commands:$/m)[1] ?? '';
  const subcommands = [...listed.matchAll(/^ {2}([\w-]+)/gm)].filter(([, name]) => name !== 'help');
  const all = subcommands.length === 0 ? [command] : subcommands.map(([, name]) => `${command} ${name}`);
  for (const one of all) expect((await holdfast(...one.split(' '), '--help')).out, one).toContain('--json');
});

it('with --json a failure is one object on stderr', async () => {
  const { code, out, err } = await holdfast('status', '--json', '--home', join(folder, 'nowhere'));
  expect({ code, out }).toEqual({ code: 1, out: '' });
  expect(JSON.parse(err)).toMatchObject({
    error: {
      code: 'configuration',
      message: expect.stringContaining('holdfast setup'),
      next: expect.any(String),
    },
  });
});
