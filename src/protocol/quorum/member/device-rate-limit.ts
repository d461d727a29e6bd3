/**
 * Limits how often one device guesses at a recovery code, or shows a passkey. Nobody can guess either, but
 * each try costs the token as much as a recovery. Each device has its own limit, by the client key that its
 * access token names, so that a stranger's guesses do not delay the owner.
 *
 * The process counts on a monotonic clock. After a restart each device gets a new burst.
 */
import type { Id } from '../../base/bytes.ts';

/** Guesses that a device may make at once. */
const BURST = 64;
/** After the burst a device may guess once in this time. */
const EACH_MS = 10_000;
/** Maximum number of devices to remember. */
const KNOWN_MAX = 65_536;

export class DeviceRateLimit {
  readonly #clock: () => number;
  /**
   * For each device, the time when its full burst is available again. Ordered by last guess, the oldest
   * first.
   */
  readonly #usedUntilMs = new Map<string, number>();

  /** @param clock a monotonic clock, in milliseconds */
  constructor(clock: () => number) {
    this.#clock = clock;
  }

  /**
   * Counts one guess against the device's limit.
   * @returns 0 if it is allowed; otherwise the milliseconds to wait, and nothing is counted
   */
  take(slot: Id, device: Id): number {
    const key = slot + device;
    const now = this.#clock();
    const until = Math.max(now, this.#usedUntilMs.get(key) ?? now) + EACH_MS;
    const earlyMs = until - now - BURST * EACH_MS;
    if (earlyMs > 0) return Math.ceil(earlyMs);
    this.#usedUntilMs.delete(key);
    this.#usedUntilMs.set(key, until);
    for (const oldest of this.#usedUntilMs.keys()) {
      if (this.#usedUntilMs.size <= KNOWN_MAX) break;
      this.#usedUntilMs.delete(oldest);
    }
    return 0;
  }
}
