/** Limits the writes to a TPM, which wears out, because anybody with an account can cause them. */
import { fail } from '#protocol/base';

/** A burst of 72 writes is allowed, and then one in 20 minutes. */
const BURST = 72;
const INTERVAL_MS = 20 * 60_000;

export class TpmWriteLimit {
  readonly #monotonicMs: () => number;
  /** The time at which a full burst is allowed again. */
  #refilledAtMs = Number.NEGATIVE_INFINITY;

  constructor(monotonicMs: () => number) {
    this.#monotonicMs = monotonicMs;
  }

  /** Counts one write. @throws `rate-limited` */
  take(): void {
    const nowMs = this.#monotonicMs();
    const waitMs = this.#refilledAtMs - (BURST - 1) * INTERVAL_MS - nowMs;
    if (waitMs > 0)
      fail('rate-limited', 'the TPM must record the last guesses first', {
        secondsLeft: Math.ceil(waitMs / 1000),
      });
    this.#refilledAtMs = Math.max(this.#refilledAtMs, nowMs) + INTERVAL_MS;
  }
}
