/** Lets `deploy up`, `upgrade` and `restore` wait for other parties. */
import { setTimeout as pause } from 'node:timers/promises';
import { EXIT, print, say } from '#platform/output';
import { HoldfastError } from '#protocol/base';

/** Returns what is still missing, as a sentence, or undefined if nothing is. */
type Obstacle = () => Promise<string | undefined>;
export type Wait = (obstacle: Obstacle) => Promise<void>;

const FIRST_PAUSE_MS = 1_000;
const PAUSE_MAX_MS = 5 * 60_000;

class Postponed extends Error {}

/** Turns an unreachable party into a reason to keep waiting. Over a week, somebody will be unreachable for a moment. */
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
 * Runs work that may have to wait for others.
 * @param waits if false, the command ends at the first obstacle, with the exit code for waiting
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
