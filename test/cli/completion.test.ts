/**
 * Tests that completion offers what the commands define, and works with the Tab key in real shells.
 * @needs shells
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Command, Help } from 'commander';
import { expect, onTestFinished, test } from 'vitest';
import { commands } from '../../src/cli/commands.ts';
import { candidatesFor } from '../../src/cli/completion/candidates.ts';
import { readPage } from '../docs/pages.ts';
import { holdfast, MAIN } from './holdfast.ts';

function expectAllOffered(top: Command, command: Command, path: readonly string[]): void {
  const offered = (...words: string[]) => candidatesFor(top, [...path, ...words]).map(({ word }) => word);
  for (const { long = '', hidden, required, argChoices = [] } of command.options) {
    expect(offered('-').includes(long), long).toBe(!hidden);
    if (required) expect(offered(long, ''), long).toEqual(argChoices);
  }
  expect(offered('--', '-')).toEqual([]);
  const visible = new Help().visibleCommands(command);
  for (const one of command.commands) {
    expect(offered('').includes(one.name()), one.name()).toBe(visible.includes(one));
    expectAllOffered(top, one, [...path, one.name()]);
  }
}

test('shell completion offers every command, option and choice, and no hidden one', async () => {
  const listed = Object.values(commands).flatMap((group) => Object.entries(group));
  const { out } = await holdfast('completion', 'candidates', '--', '');
  expect(out.match(/^\S+/gm)).toEqual([...listed.map(([name]) => name), 'help']);
  for (const [, { load }] of listed) {
    const command = await load();
    expectAllOffered(command, command, []);
  }
});

test('shell completion offers --help-all, and the commands that only --help-all lists', async () => {
  const offered = async (...words: string[]) =>
    (await holdfast('completion', 'candidates', '--', ...words)).out.match(/^\S+/gm);
  expect(await offered('--help-')).toEqual(['--help-all']);
  expect(await offered('deploy', '--help-')).toEqual(['--help-all']);
  expect(await offered('deploy', 'hand')).toEqual(['handover']);
});

const SHELLS = [
  ['bash', 'bash --norc', ''],
  ['zsh', 'zsh -f', 'autoload compinit; compinit -u -D'],
  ['fish', 'fish --no-config', ''],
] as const;

/** The keys that are typed, and the arguments that the CLI then gets. */
const TYPED = [
  ['recovery-c\tgen\t--js\t', 'recovery-code generate --json'],
  ['doctor --part=ser\t', 'doctor --part=server'],
  ["restore '$(touch ran)' --to=my\t", 'restore $(touch ran) --to=my notes'],
  ['backup my\t', 'backup my notes'],
] as const;

/** A stand-in for the CLI that runs `completion`, and records any other command instead of running it. */
const RECORDER = `#!/bin/sh
[ "$1" != completion ] || exec '${process.execPath}' '${MAIN}' "$@"
echo "$*" >>arguments
`;

test.for(SHELLS)(
  'Tab completes in %s once it is set up as the manual says',

  async ([name, start, prepare]) => {
    const home = mkdtempSync(join(tmpdir(), 'holdfast-completion-'));
    onTestFinished(() => rmSync(home, { recursive: true }));
    writeFileSync(join(home, 'holdfast'), RECORDER, { mode: 0o755 });
    writeFileSync(join(home, 'my notes'), '');
    // Without this folder, fish leaves a process behind that reads all manual pages.
    mkdirSync(join(home, '.local/share/fish/generated_completions'), { recursive: true });
    const spans = readPage('docs/use/getting-started.md').split('`');
    const line = spans.find((span) => span.includes(`completion ${name}`))?.replace('\\|', '|');
    const shell = spawn('script', ['--quiet', '--command', start, '/dev/null'], {
      cwd: home,
      env: { HOME: home, PATH: `${home}:${process.env['PATH']}`, TERM: 'xterm' },
      stdio: ['pipe', 'ignore', 'inherit'],
      timeout: 100_000,
    });
    shell.stdin.write([prepare, line, ...TYPED.map(([keys]) => `holdfast ${keys}`), 'exit\n'].join('\n'));
    await once(shell, 'exit');
    expect(readFileSync(join(home, 'arguments'), 'utf8').trim().split('\n')).toEqual(
      TYPED.map(([, got]) => got),
    );
    expect(existsSync(join(home, 'ran'))).toBe(false);
  },
);
