/**
 * Lets a caller wait until this member has read a peer's change feed to its end (the head). A quiet feed is
 * otherwise polled only every few seconds, so this member can lack records that another node already reports.
 */

import type { Loop } from '../../core/tasks/loop.ts';
import type { Turn } from '../../core/tasks/tasks.ts';

/** The longest pause between turns while a caller waits. */
const HURRIED_PAUSE_MS = 100;

export class PeerCatchUp {
  readonly #loop: Loop;
  readonly #waiting = new Set<() => void>();
  /** Whether the running turn has reached the end of the feed. */
  #isAtHead = false;

  /**
   * @param turn reads one page of the feed, and calls `noteBehind` if it has learned the page
   * @param start starts the loop of turns
   */
  constructor(turn: Turn, start: (turn: Turn) => Loop, isUnreachable: () => boolean) {
    this.#loop = start(async (stop) => {
      // A caller who arrives during this turn needs the next one, because this one may read an older head.
      const callers = [...this.#waiting];
      this.#isAtHead = false;
      const pauseMs = await turn(stop);
      if (this.#isAtHead || isUnreachable()) for (const release of callers) release();
      return this.#waiting.size > 0 && pauseMs !== undefined ? Math.min(pauseMs, HURRIED_PAUSE_MS) : pauseMs;
    });
  }

  noteBehind(changes: number): void {
    this.#isAtHead = changes === 0;
  }

  /** Resolves when the feed was read to its end, when the peer does not answer, or when `limit` aborts. */
  now(limit: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const release = (): void => {
        this.#waiting.delete(release);
        limit.removeEventListener('abort', release);
        resolve();
      };
      if (limit.aborted) return release();
      limit.addEventListener('abort', release);
      this.#waiting.add(release);
      this.#loop.wake();
    });
  }
}
