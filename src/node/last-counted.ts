/**
 * Remembers when a member last counted a guess in a slot. It uses this process's monotonic clock, and stores nothing
 * that somebody could roll back. A guess from before the start of the process counts as made at the start
 * (quorum/member/wait.ts).
 */
import type { Id } from '../protocol/base/bytes.ts';
import type { Counters } from '../protocol/quorum/counters.ts';

export class LastCounted {
  readonly #keptMs: number;
  readonly #clock: () => number;
  readonly #beganMs: number;
  /** Ordered by time, the oldest first. Holds only slots with unconfirmed guesses. */
  readonly #atMs = new Map<Id, number>();

  /**
   * @param keptMs the longest time that anybody asks about
   * @param clock a monotonic clock, in milliseconds
   */
  constructor(keptMs: number, clock = () => performance.now()) {
    this.#keptMs = keptMs;
    this.#clock = clock;
    this.#beganMs = clock();
  }

  note(slot: Id, before: Counters | undefined, after: Counters): void {
    const open = after.tried > after.cleared;
    const guessed = before === undefined || before.active !== after.active || after.tried > before.tried;
    if (open && !guessed) return;
    const now = this.#clock();
    this.#atMs.delete(slot);
    if (open) this.#atMs.set(slot, now);
    for (const [oldest, atMs] of this.#atMs) {
      if (now - atMs <= this.#keptMs) break;
      this.#atMs.delete(oldest);
    }
  }

  /** A lower bound on the milliseconds since the last counted guess. */
  sinceMs(slot: Id): number {
    return this.#clock() - (this.#atMs.get(slot) ?? this.#beganMs);
  }
}
