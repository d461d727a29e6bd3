/**
 * The machines and people of the production guide. A machine has a shell at a terminal, which keeps its
 * folder and variables.
 */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { MAIN } from '../../src/operator/local/layout.ts';
import { visit } from '../e2e/web/provider.ts';
import { QUICK_START } from '../quick-start.ts';

/** Gets what was shown since the last answer. @returns the next one, if that ends with a question */
export type Person = (shown: string) => string | undefined;

/** @returns a PATH whose `holdfast` starts the bundled program (build-program.ts), from a file in `folder` */
export function pathWithCommand(folder: string, main = MAIN): string {
  mkdirSync(join(folder, 'bin'), { recursive: true });
  const command = `#!/bin/sh\nexec '${process.execPath}' ${QUICK_START.join(' ')} '${main}' "$@"\n`;
  writeFileSync(join(folder, 'bin/holdfast'), command, { mode: 0o755 });
  return `${join(folder, 'bin')}:${process.env['PATH']}`;
}

export class Machine {
  readonly home: string;
  /** How many questions people have answered here. */
  prompts = 0;
  /** How many lines they have typed. */
  commands = 0;
  /** What the command that printed last has shown so far. */
  screen = '';
  readonly #running = new Set<ChildProcess>();
  /** The command that enters the machine, if it is not this one. */
  prefix: readonly string[] = [];

  constructor(home: string, cwd = home, path = process.env['PATH']) {
    this.home = home;
    mkdirSync(home, { recursive: true });
    writeFileSync(join(home, '.state'), `cd '${cwd}'; export PATH='${path}'`);
  }

  /** Runs one line, and answers its questions. */
  try(line: string, person: Person = () => undefined): Promise<{ code: number | null; screen: string }> {
    // libfaketime names a semaphore there that ends with this line. A program that misses it makes one under its own
    // process id, and exits if a killed process of that id has left one.
    const save = `code=$?; unset FAKETIME_SHARED; { declare -px; printf 'cd %q\\n' "$PWD"; } >~/.state; exit $code`;
    // A shell that still runs reads on in the old file.
    rmSync(join(this.home, '.line'), { force: true });
    // `doctor` wraps its report to the terminal's width, and tests look for whole sentences in it.
    const widen = /\bdoctor\b/.test(line) ? 'stty cols 10000; ' : '';
    writeFileSync(join(this.home, '.line'), `${widen}. ~/.state\n${line}\n${save}\n`);
    const terminal = ['script', '--quiet', '--return', '--command', 'bash ~/.line', '/dev/null'];
    const [program = '', ...args] = [...this.prefix, ...terminal];
    // npm keeps its settings and its cache in the real home.
    const npm = (name: string) => join(process.env['HOME'] ?? '', name);
    const child = spawn(program, args, {
      env: {
        ...{ npm_config_userconfig: npm('.npmrc'), npm_config_cache: npm('.npm') },
        ...process.env,
        ...{ HOME: this.home, XDG_STATE_HOME: '', NO_COLOR: '1', SHELL: '/bin/bash' },
      },
    });
    this.commands += 1;
    this.screen = '';
    this.#running.add(child.on('exit', () => this.#running.delete(child)));
    let [screen, answered] = ['', 0];
    child.stdout.setEncoding('utf8').on('data', (text: string) => {
      screen += text.replaceAll('\r', '');
      this.screen = screen;
      const answer = person(screen.slice(answered));
      if (answer === undefined) return;
      answered = screen.length;
      this.prompts += 1;
      child.stdin.write(`${answer}\r`);
    });
    return new Promise((resolve, reject) => {
      child.on('error', reject).on('close', (code) => resolve({ code, screen }));
    });
  }

  /** Presses Ctrl-C in each command that still runs. */
  async interrupt(): Promise<void> {
    for (const child of this.#running) {
      child.stdin?.write('\x03');
      await once(child, 'exit');
    }
  }

  /** As `try`, for a line that must succeed. @returns the screen */
  async type(line: string, person?: Person): Promise<string> {
    const { code, screen } = await this.try(line, person);
    expect(code, `${line}\n${screen.slice(-3000)}`).toBe(0);
    return screen;
  }
}

/** The people of a ceremony. They say yes to everything, and keep their cards. */
export class Room {
  /** The newest cards, by "custodian: role". */
  readonly cards = new Map<string, string>();
  /** Those that they replaced. Custodians bring them while a ceremony tries the old PINs. */
  readonly oldCards = new Map<string, string>();
  #isOld = false;
  #bringsOld = false;
  questions = 0;
  /** The conditions to which Bea records an exception. */
  excuses: RegExp | undefined;
  #role = '';
  #holders: string[] = [];
  #typing: Person | undefined;

  readonly person: Person = (shown) => {
    if (!shown.endsWith('> ')) return undefined;
    this.questions += 1;
    // Ends a ceremony that repeats a question for ever.
    expect(this.questions, shown).toBeLessThan(1000);
    const [, role, holders] = /Bring the cards for the role "(.*)", of (.*)\./.exec(shown) ?? [];
    if (role !== undefined) {
      [this.#role, this.#holders] = [role, holders?.split(', ') ?? []];
      this.#isOld = this.#bringsOld && Boolean(this.oldCards.get(`${this.#holders[0]}: ${role}`));
    }
    this.#bringsOld = shown.includes('is stopped');
    if (this.excuses?.test(shown) && shown.endsWith('stop or exception> ')) return 'exception';
    if (shown.endsWith('Who answers for it (name)> ')) return 'Bea';
    const signer = /(\w+) \(\w+\): path of your signing key> $/.exec(shown)?.[1];
    if (signer !== undefined) return `${signer.toLowerCase()}.key`;
    const [, name, files] = /(\w+) \(custodian\): my cards are in (.+?): I have/s.exec(shown) ?? [];
    for (const file of files?.split('\n  and ') ?? []) {
      const card = readFileSync(file, 'utf8');
      const key = `${name}: ${/^Role: +(.*)$/m.exec(card)?.[1]}`;
      this.oldCards.set(key, this.cards.get(key) ?? '');
      this.cards.set(key, card);
    }
    if (shown.includes('A custodian types their card,'))
      this.#typing = this.custodian(
        this.#holders.shift() ?? '',
        this.#role,
        this.#isOld ? this.oldCards : this.cards,
      );
    return this.#typing?.(shown) ?? (shown.endsWith('Enter> ') ? '' : 'yes');
  };

  /** They type their cards for a role, one after the other. */
  inTurn(names: readonly string[], role: string): Person {
    const waiting = [...names];
    let typing: Person | undefined;
    return (shown) => {
      if (shown.endsWith('Row 1> ')) typing = this.custodian(waiting.shift() ?? '', role);
      return typing?.(shown);
    };
  }

  /** The operator agrees to the plan of `deploy apply`, and these two type their cards whenever they are asked. */
  applying(names: readonly string[] = ['Carl', 'Eve']): Person {
    let typing: Person | undefined;
    let [role, turn] = ['nodes', 0];
    return (shown) => {
      if (shown.endsWith('[y/N] ')) return 'y';
      if (shown.includes('waits for its custodians')) role = 'nodes';
      if (shown.includes('entries-1')) role = 'publishing';
      if (shown.endsWith('Row 1> ')) typing = this.custodian(names[turn++ % names.length] ?? '', role);
      return typing?.(shown);
    };
  }

  /** Types the rows of a card. */
  custodian(name: string, role: string, cards = this.cards): Person {
    const rows = [...(cards.get(`${name}: ${role}`) ?? '').matchAll(/ \d\. (.*)$/gm)];
    return (shown) => rows[Number(/Row (\d)> $/.exec(shown)?.[1]) - 1]?.[1];
  }
}

/** Signs in where the command sends them, and types the passcode. */
export function user(passcode = '830947', name = 'alice'): Person {
  let isSignedIn = false;
  return (shown) => {
    const url = /open this page in any browser:\s+(\S+)\s+It asks/.exec(shown)?.[1];
    if (url !== undefined && !isSignedIn) void visit(url, name);
    isSignedIn ||= url !== undefined;
    return /(?:[Pp]asscode|Again): $/.test(shown) ? passcode : undefined;
  };
}
