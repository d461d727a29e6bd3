/**
 * Asks a person for a secret: typed on the terminal without echo, or read from a file descriptor. Never takes it from
 * an argument or the environment, which other processes of the machine can read.
 */
import { closeSync, openSync, readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { Writable } from 'node:stream';
import { ReadStream } from 'node:tty';
import type { Ask, AskNew } from '../backup/person/recovery.ts';
import { fail, HoldfastError } from '../protocol/base/errors.ts';
import { say } from './report.ts';
import { plain } from './told.ts';
import { whileAsking } from './waiting.ts';

export type { Ask, AskNew };

const TRIES_MAX = 3;
const NOTHING_TYPED = new HoldfastError('malformed', 'nothing was typed: nothing was done');

/**
 * Returns a function that asks for an existing secret.
 * @param what name of the secret in the prompt, such as "Passcode"
 * @param fd file descriptor from an option; its first line is the secret
 * @param option name of that option, for the error message if there is no terminal
 */
export function askFor(what: string, fd: number | undefined, option: string): Ask {
  return async () => (fd === undefined ? withTerminal(option, (input) => askHidden(input, `${what}: `)) : firstLine(fd));
}

/**
 * Returns a function that asks for a new secret: on a terminal twice. It checks the secret at once and asks again if
 * it is refused, so that a typing error does not lose the work done so far.
 */
export function askForNew(what: string, fd: number | undefined, option: string): AskNew {
  return async (check) => {
    if (fd !== undefined) return firstLine(fd);
    return withTerminal(option, async (input) => {
      for (let tries = 1; ; tries += 1) {
        try {
          return await choose(input, what, check);
        } catch (error) {
          if (tries === TRIES_MAX || !(error instanceof HoldfastError) || error === NOTHING_TYPED) throw error;
          say(error.message);
        }
      }
    });
  };
}

async function choose(input: ReadStream, what: string, check: (typed: string) => Promise<unknown>): Promise<string> {
  const first = await askHidden(input, `${what}: `);
  await check(first);
  return (await askHidden(input, 'Again: ')) === first ? first : fail('malformed', 'the two differ');
}

function firstLine(fd: number): string {
  let text: string;
  try {
    text = readFileSync(fd, 'utf8');
  } catch (error) {
    return fail('configuration', `file descriptor ${fd} cannot be read`, {}, error);
  }
  const [line = ''] = text.split(/\r?\n/);
  return line === '' ? fail('malformed', `file descriptor ${fd} is empty`) : line;
}

/** Opens the terminal itself, so that the standard input can be something else (`holdfast key | age -d -i -`). */
function withTerminal<T>(option: string, work: (input: ReadStream) => Promise<T>): Promise<T> {
  return whileAsking(() => onTerminal(option, work));
}

async function onTerminal<T>(option: string, work: (input: ReadStream) => Promise<T>): Promise<T> {
  if (process.stdin.isTTY) return work(process.stdin);
  let fd: number;
  try {
    fd = openSync('/dev/tty', 'r');
  } catch {
    return fail('configuration', `there is no terminal to ask at: give ${option}`);
  }
  const input = openTerminal(fd, option);
  try {
    return await work(input);
  } finally {
    input.destroy();
  }
}

function openTerminal(fd: number, option: string): ReadStream {
  try {
    return new ReadStream(fd);
  } catch {
    closeSync(fd);
    return fail('configuration', `the terminal cannot be used: give ${option}`);
  }
}

function askHidden(input: ReadStream, prompt: string): Promise<string> {
  const nowhere = new Writable({ write: (_chunk, _encoding, done) => done() });
  const lines = createInterface({ input, output: nowhere, terminal: true });
  // The terminal stops echoing only now: print the prompt after that.
  process.stderr.write(prompt);
  let typed: string | undefined;
  return new Promise((resolve, reject) => {
    lines.once('line', (line) => {
      typed = line;
      lines.close();
    });
    lines.once('SIGINT', () => lines.close());
    // The end of the input and Ctrl-C close the interface without a line.
    lines.once('close', () => {
      say('');
      if (typed === undefined) reject(NOTHING_TYPED);
      else resolve(typed);
    });
  });
}

/** Asks a yes-or-no question. @returns undefined if there is no terminal to ask at */
export async function confirmed(question: string): Promise<boolean | undefined> {
  if (!process.stdin.isTTY || !process.stderr.isTTY) return undefined;
  return whileAsking(async () => {
    const lines = createInterface({ input: process.stdin, output: process.stderr });
    try {
      return await new Promise<boolean>((resolve) => {
        lines.once('close', () => resolve(false));
        lines.question(`${plain(question)} [y/N] `, (answer) => resolve(/^y(es)?$/i.test(answer.trim())));
      });
    } finally {
      lines.close();
    }
  });
}
