/**
 * Locks for slots, so that only one machine at a time works on a slot. Nobody else may count between reading
 * the counters and committing them (invariant 1). If a machine needs several slots, it takes them in a fixed order,
 * so that two callers cannot deadlock.
 */
import { fail, type Id } from '#protocol/base';

/**
 * Maximum number of waiting calls for one slot, so that they do not fill the memory. It is more than seven
 * coordinators run for one account (server/overload/account-queues.ts), so a thief's flood refuses no call of the owner.
 */
export const WAITING_MAX = 128;

export class SlotLocks {
  /** The waiting calls by slot. Every locked slot has an entry. */
  readonly #queues = new Map<Id, (() => void)[]>();
  #waiting = 0;
  #whenFree: (() => void)[] = [];

  get waiting(): number {
    return this.#waiting;
  }

  /** @throws `overloaded` if too many calls wait for one of the slots; errors of `work` */
  async hold<T>(slots: readonly Id[], work: () => Promise<T>): Promise<T> {
    const held: Id[] = [];
    try {
      for (const slot of [...new Set(slots)].sort()) {
        await this.#take(slot);
        held.push(slot);
      }
      return await work();
    } finally {
      for (const slot of held) this.#release(slot);
    }
  }

  /** Resolves when no slot is locked. */
  async free(): Promise<void> {
    if (this.#queues.size > 0) await new Promise<void>((resolve) => this.#whenFree.push(resolve));
  }

  /** Resolves when all work that holds a slot now has ended. @throws as `hold` */
  async drain(): Promise<void> {
    await Promise.all([...this.#queues.keys()].map((slot) => this.hold([slot], async () => undefined)));
  }

  async #take(slot: Id): Promise<void> {
    const queue = this.#queues.get(slot);
    if (queue === undefined) {
      this.#queues.set(slot, []);
      return;
    }
    if (queue.length >= WAITING_MAX)
      fail('overloaded', 'too many calls wait for this slot', { waiting: queue.length });
    this.#waiting += 1;
    await new Promise<void>((resolve) => queue.push(resolve));
    this.#waiting -= 1;
  }

  #release(slot: Id): void {
    const next = this.#queues.get(slot)?.shift();
    // The slot stays locked and passes to the next waiting call.
    if (next !== undefined) {
      next();
      return;
    }
    this.#queues.delete(slot);
    if (this.#queues.size === 0) for (const resolve of this.#whenFree.splice(0)) resolve();
  }
}
