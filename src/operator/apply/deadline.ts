/** Limits the time for which `holdfast deploy apply` polls. It uses the monotonic clock. */

export const POLL_MS = 1000;

export class Deadline {
  readonly #endMs: number;

  constructor(seconds: number) {
    this.#endMs = performance.now() + seconds * 1000;
  }

  get hasPassed(): boolean {
    return performance.now() >= this.#endMs;
  }

  get secondsLeft(): number {
    return Math.max(0, Math.ceil((this.#endMs - performance.now()) / 1000));
  }
}
