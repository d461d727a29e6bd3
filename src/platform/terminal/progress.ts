/**
 * Shows the progress of work that takes longer than a second: how far it is and how long it has run, on one
 * line that is overwritten. Every command for people starts it (backup/cli/options.ts). It is silent while a
 * question waits for an answer (secret-prompt.ts).
 */
import { progressLine } from './report.ts';

const TICK_MS = 1_000;
const SHOW_MS = 100;

let beganMs: number | undefined;
let shownMs = 0;
let doing = 'working';

export function beginWaiting(): void {
  beganMs = performance.now();
  if (!process.stderr.isTTY) return;
  setInterval(show, TICK_MS).unref();
  process.once('exit', () => progressLine(''));
}

/** Ends the progress line before the final output. */
export function endWaiting(): void {
  beganMs = undefined;
  progressLine('');
}

/** Runs a prompt, and hides the progress line while the user types. */
export async function whileAsking<T>(ask: () => Promise<T>): Promise<T> {
  const began = beganMs;
  beganMs = undefined;
  progressLine('');
  try {
    return await ask();
  } finally {
    beganMs = began === undefined ? undefined : performance.now();
  }
}

/** @param what the progress in a few words with numbers, such as "12.3 MiB" */
export function tellWaiting(what: string): void {
  doing = what;
  if (performance.now() - shownMs >= SHOW_MS) show();
}

function show(): void {
  if (beganMs === undefined) return;
  shownMs = performance.now();
  const seconds = Math.round((shownMs - beganMs) / 1000);
  progressLine(`  ${doing}${seconds === 0 ? '' : `, ${seconds} s`}`);
}

/** Thrown when a signal ended the command. */
export class Stopped extends Error {
  readonly signal: NodeJS.Signals;

  constructor(signal: NodeJS.Signals) {
    super(signal);
    this.signal = signal;
  }
}
