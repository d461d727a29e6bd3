/**
 * Runs the `console` blocks of the README and of the guides at a terminal, in their order, against one
 * development fleet. Each command must end as shown, and print the lines that are shown.
 */
import { execFileSync, spawn } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect } from 'vitest';
import { MAIN } from '../cli/holdfast.ts';
import { codeBlocks } from './pages.ts';

const GUIDES = [
  'use/getting-started',
  'use/backup',
  'use/restore',
  'use/account',
  'use/other-tools',
  'understand/verify',
].map((name) => `docs/${name}.md`);
const [RIGHT, WRONG] = ['830947', '111222'];
const NEXT = '-- next command --';
export const TYPING_MS = 600_000;

interface Step {
  readonly command: string;
  readonly shown: readonly string[];
  readonly fails: boolean;
}

function stepsOf(page: string, folder: string): Step[] {
  const [, ...steps] = codeBlocks(page, 'console').join('').split(/^\$ /m);
  expect(steps, page).not.toEqual([]);
  return steps.map((step) => {
    const [command = '', ...shown] = step.replaceAll('/mnt/', `${folder}/mnt/`).split('\n');
    return { command, shown, fails: shown.some((line) => line.startsWith('error: ')) };
  });
}

/** Runs all steps in one shell, and answers the prompts. @returns what each step printed */
function typeAtTerminal(steps: readonly Step[], folder: string): Promise<string[]> {
  writeFileSync(
    join(folder, 'steps'),
    steps.map(({ command }) => `${command}\necho "exit $?${NEXT}"\n`).join(''),
  );
  const child = spawn('script', ['--quiet', '--command', 'bash steps', '/dev/null'], {
    cwd: folder,
    env: { ...process.env, HOME: join(folder, 'home'), XDG_STATE_HOME: '', NO_COLOR: '1' },
    timeout: TYPING_MS,
  });
  let screen = '';
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    screen += text;
    const passcode = steps[screen.split(NEXT).length - 1]?.fails ? WRONG : RIGHT;
    if (/(?:[Pp]asscode|Again): $/.test(screen)) child.stdin.write(`${passcode}\r`);
    else if (screen.endsWith('Go on? [y/N] ')) child.stdin.write('y\r');
    else if (screen.endsWith('Recovery code: '))
      child.stdin.write(`${screen.match(/(?:[0-9A-Z]{5}-){5}[0-9A-Z]{5}/g)?.at(-1)}\r`);
  });
  return new Promise((resolve, reject) => {
    child.on('error', reject).on('close', () => resolve(screen.split(NEXT)));
  });
}

/** The words at the start of a line, up to the first path, number or id, which differ between runs. */
const fixedPart = (line: string): string => /^(?:[A-Za-z][a-z:,.-]*(?: +|$))*/.exec(line)?.[0].trim() ?? '';

export class GuideReader {
  /** Stands in for the clone, the user's home and /mnt. */
  readonly folder = mkdtempSync(join(tmpdir(), 'holdfast-guides-'));
  /** The guides use the README's fleet before its last command stops it. */
  readonly steps: readonly Step[];

  /** @param checkout the clone whose pages' commands are run. The CLI is always today's. */
  constructor(checkout: string) {
    const { folder } = this;
    const stepsIn = (page: string): Step[] => stepsOf(join(checkout, page), folder);
    this.steps = stepsIn('README.md').toSpliced(-1, 0, ...GUIDES.flatMap(stepsIn));
    this.#write('bin/holdfast', `#!/bin/sh\nexec '${process.execPath}' '${MAIN}' "$@"\n`);
    // The real script also runs the set-up, and keeps its fleet in the clone.
    this.#write(
      'scripts/fleet',
      `#!/bin/sh\nexec '${folder}/bin/holdfast' dev "$@" --dir '${folder}/.holdfast'\n`,
    );
    for (const name of ['letters/to-bob.txt', 'notes.txt', 'photo.jpg'])
      this.#write(`home/Documents/${name}`, name);
    cpSync(join(checkout, 'docs/use'), join(folder, 'docs'), { recursive: true });
  }

  async type(steps: readonly Step[]): Promise<void> {
    const printed = await typeAtTerminal(steps, this.folder);
    for (const [i, { command, shown, fails }] of steps.entries()) {
      const output = printed[i]?.replace(/\s+/g, ' ');
      expect(output, command).toMatch(fails ? /exit 3$/ : /exit 0$/);
      for (const line of shown) expect(output, command).toContain(fixedPart(line).replace(/ +/g, ' '));
    }
  }

  remove(): void {
    try {
      execFileSync(join(this.folder, 'scripts/fleet'), ['down'], { stdio: 'ignore' });
    } finally {
      rmSync(this.folder, { recursive: true, force: true });
    }
  }

  #write(path: string, text: string): void {
    mkdirSync(dirname(join(this.folder, path)), { recursive: true });
    writeFileSync(join(this.folder, path), text, { mode: 0o755 });
  }
}
