/**
 * Remembers when a member last counted a guess in a slot. It uses this process's monotonic clock, and stores
 * nothing that somebody could roll back. A guess from before the start of the process counts as made at the
 * start. The slot's record has the time before that (member/guess-delay.ts).
 */
import { type Id, LruCache } from '#protocol/base';
import type { Counters } from '#protocol/votes';

/** Maximum number of slots whose failed commit is remembered. */
const UNCERTAIN_MAX = 65_536;

export class LastCounted {
  readonly #keptMs: number;
  readonly #clock: () => number;
  /** No guess that is missing from `#atMs` was counted after this time. */
  #forgottenUpToMs: number;
  /** Ordered by time, the oldest first. Holds only slots with unconfirmed guesses. */
  readonly #atMs = new Map<Id, number>();
  /** For each slot whose last commit failed: the counters before that commit. */
  readonly #uncertain = new LruCache<Id, Counters>(UNCERTAIN_MAX);

  /**
   * @param keptMs how long the time of a guess is remembered
   * @param clock a monotonic clock, in milliseconds
   */
  constructor(keptMs: number, clock = () => performance.now()) {
    this.#keptMs = keptMs;
    this.#clock = clock;
    this.#forgottenUpToMs = clock();
  }

  note(slot: Id, before: Counters | undefined, after: Counters): void {
    this.#uncertain.drop(slot);
    const open = after.tried > after.cleared;
    const guessed = before === undefined || before.active !== after.active || after.tried > before.tried;
    if (open && !guessed) return;
    const now = this.#clock();
    this.#atMs.delete(slot);
    if (open) this.#atMs.set(slot, now);
    for (const [oldest, atMs] of this.#atMs) {
      if (now - atMs <= this.#keptMs) break;
      this.#atMs.delete(oldest);
      this.#forgottenUpToMs = atMs;
    }
  }

  /**
   * Notes that a commit failed. The token may have it all the same, for example after a timeout. (Attack:
   * somebody overloads the tokens, so that they count guesses and no delay begins.)
   */
  doubt(slot: Id, before: Counters | undefined): void {
    if (before !== undefined) this.#uncertain.keep(slot, before);
  }

  /** Begins the delay if counters that were just read show that a failed commit counted a guess. */
  resolve(slot: Id, read: Counters): void {
    const before = this.#uncertain.find(slot);
    if (before !== undefined && (before.active !== read.active || before.tried < read.tried))
      this.note(slot, before, read);
  }

  /** A lower bound on the milliseconds since the last counted guess. */
  sinceMs(slot: Id): number {
    return this.#clock() - (this.#atMs.get(slot) ?? this.#forgottenUpToMs);
  }
}
