/** Lets `deploy up`, `upgrade` and `restore` wait for other parties. */
import { setTimeout as pause } from 'node:timers/promises';
import { EXIT, print, say } from '#platform/output';
import { HoldfastError } from '#protocol/base';

/** Returns a sentence that says what the command is waiting for, or undefined if it can continue. */
type Obstacle = () => Promise<string | undefined>;
export type Wait = (obstacle: Obstacle) => Promise<void>;

const FIRST_PAUSE_MS = 1_000;
const PAUSE_MAX_MS = 5 * 60_000;

class Postponed extends Error {}

/**
 * Treats an unreachable party as a reason to keep waiting. In a week-long wait, short outages are to be expected.
 */
function unreachable(error: unknown): string {
  if (error instanceof HoldfastError && error.code === 'unreachable') return `${error.message}.`;
  throw error;
}

const keepWaiting: Wait = async (obstacle) => {
  let shown: string | undefined;
  for (let pauseMs = FIRST_PAUSE_MS; ; pauseMs = Math.min(1.1 * pauseMs, PAUSE_MAX_MS)) {
    const missing = await obstacle().catch(unreachable);
    if (missing === undefined) return;
    if (missing !== shown) say(`Waiting: ${missing} You can stop this command, and run it again later.`);
    shown = missing;
    await pause(pauseMs);
  }
};

const postpone: Wait = async (obstacle) => {
  const missing = await obstacle().catch(unreachable);
  if (missing !== undefined) throw new Postponed(missing);
};

/**
 * Runs work that may have to wait for other parties.
 * @param waits if false, the command exits instead of waiting, with the exit code `EXIT.waiting`
 */
export async function withWaiting(waits: boolean, work: (wait: Wait) => Promise<void>): Promise<void> {
  try {
    await work(waits ? keepWaiting : postpone);
  } catch (error) {
    if (!(error instanceof Postponed)) throw error;
    exitWaiting(error.message);
  }
}

/**
 * Prints what people must do first, and sets the exit code for waiting.
 * @param step a sentence
 */
export function exitWaiting(step: string): void {
  print(`${step} Then run this command again.`);
  process.exitCode = EXIT.waiting;
}
