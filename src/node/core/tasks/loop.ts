/**
 * Repeats a task, one iteration (a turn) at a time. The pause between turns can be interrupted, and `stop`
 * waits for the running turn.
 */

import { systemTimer } from '../timers.ts';

export interface Loop {
  /** Starts the next turn at once, or right after the running one. */
  wake(): void;
  stop(): Promise<void>;
}

/**
 * @param turn returns the milliseconds until the next turn, or undefined to end the loop; `stop` aborts its
 * signal
 * @param failed called with the error of a turn; the next turn follows after `retryMs`
 */
export function startLoop(
  turn: (signal: AbortSignal) => Promise<number | undefined>,
  failed: (error: unknown) => void,
  retryMs: number,
  timer = systemTimer,
): Loop {
  const stopped = new AbortController();
  let woken = false;
  let wake = (): void => {
    woken = true;
  };
  const pause = (ms: number) =>
    new Promise<void>((resolve) => {
      const done = () => {
        cancelTimer();
        wake = () => {
          woken = true;
        };
        resolve();
      };
      const cancelTimer = timer(ms, done);
      wake = done;
    });
  const run = async (): Promise<void> => {
    while (!stopped.signal.aborted) {
      woken = false;
      let pauseMs: number | undefined = retryMs;
      try {
        pauseMs = await turn(stopped.signal);
      } catch (error) {
        if (!stopped.signal.aborted) failed(error);
      }
      if (pauseMs === undefined) return;
      if (!woken && !stopped.signal.aborted) await pause(pauseMs);
    }
  };
  const ended = run();
  return {
    wake: () => wake(),
    stop: async () => {
      stopped.abort();
      wake();
      await ended;
    },
  };
}
