/**
 * Tests that the CLI prompts for secrets at the terminal and does not echo them. Uses a real pseudo-terminal,
 * through script(1).
 */
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { type Answers, type Shown, showAtTerminal } from './at-terminal.ts';
import { MAIN } from './holdfast.ts';
import { Device } from './person.ts';

const SOURCES = join(import.meta.dirname, '../../src');
const CODE = '01234-56789-ABCDE-FGHJK-MNPQR-STZFB';
let root = '';
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'holdfast-terminal-'));
});
afterEach(() => rmSync(root, { recursive: true }));

/**
 * Types each answer when its prompt appears. @returns the exit code, and everything that the terminal showed
 */
function atTerminal(command: string, answers: Answers): Promise<Shown> {
  return showAtTerminal(`${process.execPath} ${MAIN} ${command} --home ${root}`, answers);
}

/** Runs a few lines of program that use the command line's prompts and messages. */
function programAtTerminal(program: string, answers: Answers): Promise<Shown> {
  const file = join(root, 'program.ts');
  const imports = Object.entries({ prompt: 'secret-prompt', report: 'report', progress: 'progress' }).map(
    ([name, file]) => `import * as ${name} from '${join(SOURCES, 'platform/terminal', file)}.ts';`,
  );
  writeFileSync(file, `${imports.join('\n')}\n${program}`);
  return showAtTerminal(`${process.execPath} ${file}`, answers);
}

it('the terminal does not show a secret while it is typed', async () => {
  const { code, shown } = await atTerminal('recovery-code check', [['Recovery code: ', `${CODE}\r`]]);
  expect({ code, shown }).toEqual({ code: 0, shown: expect.stringContaining('No typing errors') });
  expect(shown).not.toContain('01234');
});

it('the CLI prompts on the terminal even if standard input is redirected', async () => {
  const { code, shown } = await atTerminal('recovery-code check < /dev/null', [
    ['Recovery code: ', `${CODE}\r`],
  ]);
  expect({ code, shown }).toEqual({ code: 0, shown: expect.stringContaining('No typing errors') });
});

it('Ctrl-C at a prompt prints no error, and ends the CLI as the signal does', async () => {
  const { code, shown } = await atTerminal('key64 enter', [['64-digit key: ', '\x03']]);
  expect({ code, shown }).toEqual({ code: 130, shown: expect.not.stringContaining('error') });
});

it('the terminal echoes again after Ctrl-C at a prompt', async () => {
  const line = `trap : INT; ${process.execPath} ${MAIN} key64 enter --home ${root}; stty -a`;
  expect((await showAtTerminal(line, [['64-digit key: ', '0123\x03']])).shown).toMatch(/ icanon .* echo /s);
});

it('the end of the input at a prompt ends the CLI, and nothing is done', async () => {
  const { code, shown } = await atTerminal('key64 enter', [['64-digit key: ', '\x04']]);
  expect({ code, shown }).toEqual({
    code: 1,
    shown: expect.stringContaining('nothing was typed: nothing was done'),
  });
});

it('a recovery code pasted at a terminal through --recovery-code-fd 0 may have a leading blank line, line breaks and invisible characters', async () => {
  const pasted = `\r\u200e${CODE.slice(0, 18)}\r${CODE.slice(18)}\u200b\r`;
  const { code, shown } = await atTerminal('recovery-code check --recovery-code-fd 0', [
    ['Recovery code: ', pasted],
  ]);
  expect({ code, shown }).toEqual({ code: 0, shown: expect.stringContaining('No typing errors') });
  expect(shown).not.toMatch(/01234|STZFB/);
});

const CHOOSE = `
  import { choosePasscode } from '${join(SOURCES, 'client/vault/passcode/passcode.ts')}';
  const ask = prompt.askForNew('New passcode', undefined, '--passcode-fd');
  const chosen = await ask((typed) => choosePasscode(typed, ['alice'])).catch((error) => 'gave up: ' + error.message);
  report.print('chosen: ' + chosen);`;

it('the terminal asks again for a passcode that is too weak, or typed differently the second time', async () => {
  const { shown } = await programAtTerminal(CHOOSE, [
    ['New passcode: ', '123456\r'],
    ['New passcode: ', '271828\r'],
    ['Again: ', '271829\r'],
    ['New passcode: ', '271828\r'],
    ['Again: ', '271828\r'],
  ]);
  expect(shown).toMatch(
    /too easy to guess: it is among the most common.*the two passcodes differ.*chosen: 271828/s,
  );
  expect(shown).toMatch(
    /^Choose a passcode: at least 6 digits.*If you forget it, you lose your backups.*New passcode: /s,
  );
  expect(shown.match(/Again: /g)).toHaveLength(2);
});

it('the terminal asks at most three times', async () => {
  const weak = ['New passcode: ', '123456\r'] as const;
  expect((await programAtTerminal(CHOOSE, [weak, weak, weak, weak])).shown).toContain(
    'chosen: gave up: this passcode is too easy',
  );
});

it('work that takes over a second shows that it is running, and removes its line before the next message', async () => {
  const { shown } = await programAtTerminal(
    `const rest = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
    progress.beginWaiting();
    await rest(2200);
    progress.tellWaiting('12.3 MiB');
    await progress.whileAsking(() => rest(1500).then(() => report.say('nobody is disturbed')));
    await rest(2200);
    report.print('done');`,
    [],
  );
  const lines = shown.replaceAll('\x1b[1G\x1b[0K', '|');
  expect(lines).toMatch(
    /^\| {2}working, 1 s\|.*\| {2}12\.3 MiB, \d s\|nobody is disturbed\r\n\|.*\| {2}12\.3 MiB, \d s\|done\r\n$/s,
  );
});

it('the terminal asks before a backup that looks like an accident, and continues only after a yes', async () => {
  const device = new Device(root);
  await device.json(['key64', 'generate']);
  for (const name of ['letters', 'photos']) mkdirSync(join(root, name));
  const backUp = (name: string) => `backup ${join(root, name)} --to ${join(root, 'usb')} --key64`;
  await device.json(backUp('letters').split(' '));
  const refused = await atTerminal(backUp('photos'), [['[y/N]', '\r']]);
  expect(refused).toEqual({ code: 1, shown: expect.stringMatching(/never .*photos.*--other-folder/s) });
  expect(readdirSync(join(root, 'usb'))).toHaveLength(1);
  expect(await atTerminal(backUp('photos'), [['[y/N]', 'y\r']])).toMatchObject({ code: 0 });
  expect(readdirSync(join(root, 'usb'))).toHaveLength(2);
});

it('without a terminal, the error names the option to use instead of a prompt', async () => {
  const { code, err } = await new Device(root).run(['recovery-code', 'check']);
  expect({ code, err }).toEqual({ code: 1, err: expect.stringContaining('pass --recovery-code-fd') });
});
