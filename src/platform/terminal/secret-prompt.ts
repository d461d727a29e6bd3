/**
 * Asks a person for a secret: typed on the terminal without echo, or read from a file descriptor. Never takes
 * it from an argument or the environment, which other processes of the machine can read.
 */
import { closeSync, openSync } from 'node:fs';
import { isatty, ReadStream } from 'node:tty';
import { fail, HoldfastError, passcodeLines, secretLines } from '#protocol/base';
import { readBytes, SECRET_BYTES_MAX } from '../files/input.ts';
import { whileAsking } from './progress.ts';
import { askAtTerminal } from './question.ts';
import { say } from './report.ts';

/** Asks the person for a secret, when it is needed. */
export interface Prompt {
  (): Promise<string>;
  /**
   * Asks for the secret as raw bytes, before invisible marks are removed. A passcode of an earlier release may need
   * them.
   */
  readonly raw?: () => Promise<Uint8Array>;
}

/**
 * Asks the person for a new secret.
 * @param check throws the reason if the secret is not acceptable, so that the person can be asked again at
 *   once
 */
export type NewSecretPrompt = (check: (typed: string) => Promise<unknown>) => Promise<string>;

const TRIES_MAX = 3;
const NOTHING_TYPED = new HoldfastError('malformed', 'nothing was typed: nothing was done');

const RULES = `Choose a passcode: at least 6 digits or 8 characters, and no date, sequence or common word.
Ten wrong guesses lock it for good, and nobody can reset it. If you forget it, you lose your backups,
unless you also have a recovery code (holdfast recovery-code generate) or a passkey.`;

/**
 * The number of letters and digits in each fixed-length secret, by option. It is needed to rejoin lines that
 * mail or an editor has wrapped.
 */
const LENGTHS: Readonly<Record<string, number>> = {
  '--recovery-code-fd': 30,
  '--earlier-code-fd': 30,
  '--key64-fd': 64,
  '--key-fd': 64,
};
const AGE_IDENTITY_LENGTH = 73;

const symbolsIn = (text: string): number => text.replace(/[^\p{L}\p{N}]/gu, '').length;
const isAgeIdentity = (text: string): boolean => /^\s*age-/i.test(text);

/** Whether the text is only the beginning of the secret of this option. */
function isPartial(text: string, option: string): boolean {
  const length = LENGTHS[option];
  return length !== undefined && symbolsIn(text) < (isAgeIdentity(text) ? AGE_IDENTITY_LENGTH : length);
}

async function linesOf(bytes: Uint8Array, name: string, option: string): Promise<readonly string[]> {
  if (option.endsWith('passcode-fd')) return passcodeLines(bytes, name);
  // Load the decoder only now, because every command loads this file.
  const { decodeText } = await import('#protocol/text');
  return secretLines(decodeText(bytes, name), name);
}

/** Returns the first line that is not blank, and the following ones if it was wrapped. */
async function secretIn(bytes: Uint8Array, what: string, option: string): Promise<string> {
  const isCode = option in LENGTHS;
  const name = `the ${what.replace(/^New /, '').replace(/^[A-Z](?=[a-z])/, (letter) => letter.toLowerCase())}`;
  const lines = await linesOf(bytes, name, option);
  // Skip comment lines, which a file of age identities has.
  const [first = '', ...rest] = isCode ? lines.filter((line) => !line.startsWith('#')) : lines;
  const joined = rest.reduce(
    (text, line) => (isPartial(text, option) ? text.trim() + line.trim() : text),
    first,
  );
  // If the text is longer than a code, pass all of it on. The parsers of codes can find one inside a message.
  const isMessage = isCode && !isAgeIdentity(joined) && symbolsIn(joined) > (LENGTHS[option] ?? 0);
  return isMessage ? [first, ...rest].join('\n') : joined;
}

function readDescriptor(fd: number, option: string): Buffer {
  const bytes = readBytes(fd, { key: option, bytesMax: SECRET_BYTES_MAX });
  return bytes.length > 0 ? bytes : fail('malformed', `${option}: file descriptor ${fd} is empty`);
}

/**
 * Whether to read the secret from the descriptor. Not if it is the terminal, which would echo the secret, and
 * wait for the end of input without a prompt.
 */
const isPiped = (fd: number | undefined): fd is number => fd !== undefined && !isatty(fd);

async function readSecret(what: string, fd: number | undefined, option: string): Promise<Uint8Array> {
  if (isPiped(fd)) return readDescriptor(fd, option);
  return withTerminal(fd, option, (input) => askHidden(input, `${what}: `, option));
}

/**
 * Returns a function that asks for an existing secret.
 * @param what name of the secret in the prompt, such as "Passcode"
 * @param fd file descriptor from an option
 * @param option name of that option
 */
export function askFor(what: string, fd: number | undefined, option: string): Prompt {
  const raw = (): Promise<Uint8Array> => readSecret(what, fd, option);
  return Object.assign(async () => secretIn(await raw(), what, option), { raw });
}

/** Like `askFor`, but gives all lines that are no comments, as for a file of several keys. */
export function askForLines(what: string, fd: number | undefined, option: string): Prompt {
  return async () => {
    const lines = await linesOf(await readSecret(what, fd, option), `the ${what}`, option);
    return lines.filter((line) => !line.startsWith('#')).join('\n');
  };
}

/**
 * Returns a function that asks for a new passcode: on a terminal twice. It checks the passcode at once and
 * asks again if it is refused, so that a typing error does not lose the work done so far.
 */
export function askForNew(what: string, fd: number | undefined, option: string): NewSecretPrompt {
  return async (check) => {
    if (isPiped(fd)) return secretIn(readDescriptor(fd, option), what, option);
    return withTerminal(fd, option, async (input) => {
      const ask = async (prompt: string) => secretIn(await askHidden(input, prompt, option), what, option);
      say(RULES);
      for (let tries = 1; ; tries += 1) {
        try {
          const first = await ask(`${what}: `);
          await check(first);
          return (await ask('Again: ')).normalize() === first.normalize()
            ? first
            : fail('malformed', 'the two passcodes differ');
        } catch (error) {
          if (tries === TRIES_MAX || !(error instanceof HoldfastError) || error === NOTHING_TYPED)
            throw error;
          say(error.message);
        }
      }
    });
  };
}

/**
 * Opens the terminal itself, so that the standard input can be something else (`holdfast key | age -d -i -`).
 */
function withTerminal<T>(
  given: number | undefined,
  option: string,
  work: (input: ReadStream) => Promise<T>,
): Promise<T> {
  return whileAsking(async () => {
    if (!given && process.stdin.isTTY) return work(process.stdin);
    const input = openTerminal(given ? `/dev/fd/${given}` : '/dev/tty', option);
    using cleanup = new DisposableStack();
    cleanup.defer(() => input.destroy());
    return await work(input);
  });
}

function openTerminal(path: string, option: string): ReadStream {
  let fd: number;
  try {
    fd = openSync(path, 'r');
  } catch {
    return fail('configuration', `there is no terminal to ask at: pass ${option}`);
  }
  try {
    return new ReadStream(fd);
  } catch {
    closeSync(fd);
    return fail('configuration', `the terminal cannot be used: pass ${option}`);
  }
}

/** Asks until the answer is not blank. @throws `Stopped` after Ctrl-C */
async function askHidden(input: ReadStream, prompt: string, option: string): Promise<Uint8Array> {
  const isBlank = (typed: string): boolean => typed.trim() === '';
  for (;;) {
    const typed = await askAtTerminal(prompt, {
      input,
      hidden: true,
      // A code may be wrapped, and a key may have earlier keys below it.
      isPartial: (pasted) => isBlank(pasted) || option in LENGTHS,
    });
    if (typed === undefined) throw NOTHING_TYPED;
    if (!isBlank(typed)) return Buffer.from(`${typed.replace(/^\s*\n/, '')}\n`);
  }
}
