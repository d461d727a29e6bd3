/** Prints results on stdout and everything else on stderr, with colours only on a terminal. */
import { fstatSync } from 'node:fs';
import { styleText } from 'node:util';
import { type Code, type Evidence, escapeInvisibleJson } from '#protocol/base';
import { coded, plain, plainLine } from './error-codes.ts';
import { adviceForProgram, describeError, describeEvidence } from './error-text.ts';

export const EXIT = {
  ok: 0,
  failure: 1,
  usage: 2,
  wrongPasscode: 3,
  locked: 4,
  noQuorum: 5,
  waiting: 6,
  pinRefused: 7,
  tooSoon: 8,
  incomplete: 9,
  keyAtRisk: 10,
} as const;

export const EXIT_CODES = `Exit codes:
  0  done
  1  failed: the message names what to do next
  2  wrong usage
  3  the passcode (or recovery code) is wrong
  4  locked: all guesses are used up
  5  too few nodes answered: try again later, nothing is lost
  6  announced: it takes effect after a waiting time or an approval, unless it is cancelled
  7  the token refused its PIN: a service manager must not try it again
  8  too soon after wrong guesses or many requests: the message says how long to wait
  9  incomplete: the command is done, except for what it lists
 10  the command is done, but the backup key is at risk: the warning says what to do`;

const exits: Partial<Readonly<Record<Code, number>>> = {
  'wrong-passcode': EXIT.wrongPasscode,
  locked: EXIT.locked,
  'no-quorum': EXIT.noQuorum,
  overloaded: EXIT.noQuorum,
  quarantined: EXIT.noQuorum,
  'cooling-off': EXIT.waiting,
  'pin-refused': EXIT.pinRefused,
  'rate-limited': EXIT.tooSoon,
};

export function exitCodeOf(error: unknown): number {
  return exits[coded(error).code] ?? EXIT.failure;
}

/** @param json print one object with code, message, evidence and next step */
export function printError(error: unknown, json: boolean): void {
  const holdfastError = coded(error);
  const { code, message, evidence } = holdfastError;
  const next = adviceForProgram(holdfastError);
  if (json) return say(escapeInvisibleJson(JSON.stringify({ error: { code, message, evidence, next } })));
  clearLine();
  const text = styleText('red', describeError(holdfastError), { stream: process.stderr });
  process.stderr.write(`${withPriority(text, 50)}\n`);
}

/** Marks each line as sd-daemon(3) says, if standard error is systemd's journal. @param level as in pino */
export function withPriority(text: string, level: number): string {
  const journal = process.env['JOURNAL_STREAM'];
  const stream = journal && fstatSync(2);
  if (!stream || journal !== `${stream.dev}:${stream.ino}`) return text;
  return text.replace(/(?<=^|\n)(?=.)/g, `<${level >= 50 ? 3 : level >= 40 ? 4 : level >= 30 ? 6 : 7}>`);
}

export function say(text: string): void {
  clearLine();
  process.stderr.write(`${plain(text)}\n`);
}

/** Returns a logger that prints status messages to stderr during a long wait. It prints each message once. */
export function stderrLogger(): Readonly<Record<'info' | 'warn', (fields: object, message: string) => void>> {
  const printed = new Set<string>();
  const once = ({ evidence, ...fields }: { readonly evidence?: object }, message: string): void => {
    const text = `${message} (${describeEvidence({ ...fields, ...evidence } as Evidence)})`;
    if (!printed.has(text)) say(text);
    printed.add(text);
  };
  return { info: once, warn: once };
}

/**
 * Prints a result. It escapes control and invisible characters, because results quote names that people and
 * servers chose.
 */
export function print(text: string): void {
  printStyled(text.split('\t').map(plain).join('\t'));
}

/** Prints text with colours. The caller has escaped the text. */
export function printStyled(text: string): void {
  clearLine();
  process.stdout.write(`${text}\n`, (error) => {
    wasDelivered ||= !error;
  });
}

let wasDelivered = false;

/**
 * Lets the work go on if stdout or stderr cannot be written, as with a log on a full disk. A command whose
 * result is lost does not exit with code 0. A reader such as `head` may stop early, once it has got
 * something.
 */
export function watchOutput(): void {
  wasDelivered = false;
  let failure: NodeJS.ErrnoException | undefined;
  process.stderr.on('error', () => undefined);
  process.stdout.on('error', (error) => {
    failure ??= error;
  });
  process.once('exit', (code) => {
    if (failure === undefined || code !== EXIT.ok || (failure.code === 'EPIPE' && wasDelivered)) return;
    process.exitCode = EXIT.failure;
    if (failure.code !== 'EPIPE')
      say(`error: the command did its work, but could not write its output: ${coded(failure).message}`);
  });
}

export function printJson(value: unknown): void {
  print(escapeInvisibleJson(jsonOf(value)));
}

export function jsonOf(value: unknown): string {
  return JSON.stringify(
    value,
    (_, member: unknown) => (typeof member === 'bigint' ? `${member}` : member),
    2,
  );
}

const COLUMNS = 80;
let isLineShown = false;

/**
 * Shows one line on a terminal and overwrites it at the next call. Any other output clears it. Prints nothing
 * if stderr is not a terminal.
 */
export function progressLine(text: string): void {
  if (!process.stderr.isTTY || (text === '' && !isLineShown)) return;
  process.stderr.cursorTo(0);
  process.stderr.clearLine(1);
  // Some terminals report zero columns.
  process.stderr.write(plainLine(text).slice(0, (process.stderr.columns || COLUMNS) - 1));
  isLineShown = text !== '';
}

function clearLine(): void {
  progressLine('');
}

/** Returns an error's stack trace without its message, because the message may contain sensitive data. */
export function stackOf(error: unknown): string {
  if (!(error instanceof Error)) return typeof error;
  const frames = (error.stack ?? '').split('\n').slice(String(error.message).split('\n').length);
  return [error.name, ...frames].join('\n');
}
