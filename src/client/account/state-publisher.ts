/** Notifies subscribers of each new state, and keeps the state up to date while there are subscribers. */
import type { AccountState } from './state/types.ts';

/** The longest time between checks. It is short, because timers pause while a device sleeps. */
const CHECK_INTERVAL_MS = 60_000;
/** The pause between retries. It is long, because all open apps retry after an outage. */
const RETRY_INTERVAL_MS = 300_000;

type Listener = (state: AccountState) => void;
type Update = (mayRetry: boolean, signal: AbortSignal) => Promise<unknown>;

export class StatePublisher {
  /** Called after each change. Unlike a subscription, a watcher causes no refresh. */
  readonly watchers = new Map<unknown, () => void>();
  readonly #clock: () => number;
  readonly #update: Update;
  readonly #subscriptions = new Set<{ readonly listener: Listener }>();
  #state: AccountState;
  #busyCount = 0;
  #isEnded = false;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #retriedAtMs = 0;
  /** Ends the running update when the last subscriber leaves. */
  #updates = new AbortController();

  /** @param update recomputes the state, and asks the fleet if a refresh is due */
  constructor(first: AccountState, clock: () => number, update: Update) {
    this.#state = first;
    this.#clock = clock;
    this.#update = update;
  }

  /** The current state. It is the same object until something changes, as React requires. */
  get state(): AccountState {
    return this.#state;
  }

  subscribe(listener: Listener): () => void {
    const subscription = { listener };
    listener(this.#state);
    this.#subscriptions.add(subscription);
    if (this.#subscriptions.size === 1) this.#check(true);
    return () => {
      this.#subscriptions.delete(subscription);
      if (this.#subscriptions.size === 0) {
        this.#updates.abort();
        this.#updates = new AbortController();
      }
      this.#setTimer();
    };
  }

  publish(given: AccountState): void {
    const state = { ...(this.#isEnded ? this.#state : given), isBusy: this.#busyCount > 0 };
    if (JSON.stringify(state) === JSON.stringify(this.#state)) return;
    this.#state = state;
    this.#setTimer();
    // Notify asynchronously, so that a listener that throws cannot interrupt an action.
    for (const watcher of this.watchers.values()) void Promise.resolve().then(watcher);
    for (const subscription of this.#subscriptions)
      void Promise.resolve().then(
        () => this.#subscriptions.has(subscription) && subscription.listener(state),
      );
  }

  /** Publishes the final state, and stops all updates. */
  end(state: AccountState): void {
    this.publish(state);
    this.#isEnded = true;
    this.#setTimer();
  }

  async whileBusy<T>(work: () => Promise<T>): Promise<T> {
    this.#busyCount += 1;
    this.publish(this.#state);
    try {
      return await work();
    } finally {
      this.#busyCount -= 1;
      this.publish(this.#state);
    }
  }

  /** Updates the state in the background. Errors are ignored, because the state shows them. */
  #check(mayRetry: boolean): void {
    if (mayRetry) this.#retriedAtMs = this.#clock();
    const next = (): void => this.#setTimer();
    void this.#update(mayRetry, this.#updates.signal).then(next, next);
  }

  #setTimer(): void {
    clearTimeout(this.#timer);
    if (this.#subscriptions.size === 0 || this.#isEnded) return;
    const nowMs = this.#clock();
    const { retryAtMs = 0, resetAtMs = 0 } = this.#state;
    const waitsMs = [retryAtMs, resetAtMs].filter((atMs) => atMs > nowMs).map((atMs) => atMs - nowMs);
    const check = (): void => this.#check(Math.abs(this.#clock() - this.#retriedAtMs) >= RETRY_INTERVAL_MS);
    this.#timer = setTimeout(check, Math.min(CHECK_INTERVAL_MS, ...waitsMs));
    // A subscription must not keep a Node program from ending.
    (this.#timer as { unref?: () => void }).unref?.();
  }
}
