/** Runs the background tasks of a core or of a server, and logs their failures. */

import { HoldfastError, type Random } from '#protocol/base';
import { type LogEvent, messageOf } from '../log.ts';
import type { Timer } from '../timers.ts';
import { type Loop, startLoop } from './loop.ts';

/** One step of a task. @returns the milliseconds until the next one, or undefined to end the task */
export type Turn = (stop: AbortSignal) => Promise<number | undefined>;

export class Tasks {
  readonly #loops: Loop[] = [];
  readonly #log: LogEvent;
  readonly #timer: Timer | undefined;

  constructor(log: LogEvent, timer: Timer | undefined) {
    this.#log = log;
    this.#timer = timer;
  }

  /** Starts a task. Repeated failures with the same reason are logged only once. */
  start(task: string, turn: Turn, retryMs: number): Loop {
    let before = '';
    const failed = (error: unknown) => {
      const why = {
        why: messageOf(error),
        ...(error instanceof HoldfastError && { code: error.code, ...error.evidence }),
      };
      if (JSON.stringify(why) !== before) this.#log('task-failed', { task, ...why });
      before = JSON.stringify(why);
    };
    const next: Turn = async (stop) => {
      const pauseMs = await turn(stop);
      before = '';
      return pauseMs;
    };
    const loop = startLoop(next, failed, retryMs, this.#timer);
    this.#loops.push(loop);
    return loop;
  }

  async stop(): Promise<void> {
    await Promise.all(this.#loops.splice(0).map((loop) => loop.stop()));
  }
}

/** Returns a function that varies a time by up to a quarter, so that members do not all act at once. */
export function jitter(random: Random): (ms: number) => number {
  return (ms) => Math.round(ms * (0.75 + (random(1)[0] as number) / 512));
}
