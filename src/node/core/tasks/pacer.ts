/**
 * Paces work on many slots, such as healing, so that it uses the capacity that user requests leave free.
 *
 * It works on several slots at once: they then share messages and writes, and keep all sessions of the token
 * busy. Their number rises with each quick slot, and falls with each slow one. So a slow token gets no queue
 * behind which a guess would wait.
 */

const AT_ONCE_MAX = 100;
/** Target time for one slot: while the node is serving users, and while it is idle. */
const SLOT_MS_MAX = { inUse: 250, idle: 1_500 };
const IDLE_AFTER_MS = 10_000;
/**
 * Pause for each user request. A few requests hardly slow the work, and twenty a second take half of its
 * time.
 */
const PAUSE_PER_REQUEST_MS = 25;
/**
 * A pause is at most this multiple of the step before it. So the work gets a third of the time, however many
 * requests come.
 */
const PAUSE_FACTOR_MAX = 2;

export interface PacerDependencies {
  /** How many requests this member has got so far. */
  readonly requests: () => number;
  /** Whether this member cannot vote before the work is done. Then no guess waits for its token. */
  readonly isUrgent?: () => boolean;
  /** How many calls the token serves at once. By default one. */
  readonly tokenSessions?: number | undefined;
  readonly monotonicMs?: (() => number) | undefined;
}

export class Pacer {
  readonly #requests: () => number;
  readonly #isUrgent: () => boolean;
  readonly #nowMs: () => number;
  readonly #atOnceMin: number;
  #atOnce: number;
  #requestsBefore = 0;
  #usedMs = Number.NEGATIVE_INFINITY;

  constructor({
    requests,
    isUrgent = () => false,
    tokenSessions = 1,
    monotonicMs = () => performance.now(),
  }: PacerDependencies) {
    this.#requests = requests;
    this.#isUrgent = isUrgent;
    this.#nowMs = monotonicMs;
    this.#atOnce = this.#atOnceMin = tokenSessions;
  }

  /**
   * Runs `work` on several items at once, starting them in order. After a failure it starts no more.
   * @param work returns whether there was something to do. If not, its duration is ignored.
   * @throws the first error, once all running items have ended
   */
  async each<T>(items: readonly T[], work: (item: T) => Promise<boolean>): Promise<void> {
    const errors: unknown[] = [];
    let running = 0;
    let onEnded = (): void => undefined;
    const oneEnded = (): Promise<void> =>
      new Promise((resolve) => {
        onEnded = resolve;
      });
    const run = async (item: T): Promise<void> => {
      const beganMs = this.#nowMs();
      running += 1;
      try {
        if (await work(item)) this.#adjust(this.#nowMs() - beganMs);
      } catch (error) {
        errors.push(error);
      }
      running -= 1;
      onEnded();
    };
    for (const item of items) {
      while (running >= this.#atOnce) await oneEnded();
      if (errors.length > 0) break;
      void run(item);
    }
    while (running > 0) await oneEnded();
    if (errors.length > 0) throw errors[0];
  }

  /**
   * Starts timing a step of the work.
   * @returns a function to call at the step's end; it returns how long to pause for user requests
   */
  beginStep(): () => number {
    const beganMs = this.#nowMs();
    return () => {
      const requests = this.#requests() - this.#requestsBefore;
      this.#requestsBefore += requests;
      if (requests > 0) this.#usedMs = this.#nowMs();
      return Math.min(PAUSE_PER_REQUEST_MS * requests, PAUSE_FACTOR_MAX * (this.#nowMs() - beganMs));
    };
  }

  #adjust(tookMs: number): void {
    const isInUse = this.#requests() > this.#requestsBefore || this.#nowMs() - this.#usedMs < IDLE_AFTER_MS;
    const allowedMs = isInUse && !this.#isUrgent() ? SLOT_MS_MAX.inUse : SLOT_MS_MAX.idle;
    if (tookMs <= allowedMs) this.#atOnce = Math.min(AT_ONCE_MAX, this.#atOnce + 1);
    else this.#atOnce = Math.max(this.#atOnceMin, this.#atOnce - 1);
  }
}
