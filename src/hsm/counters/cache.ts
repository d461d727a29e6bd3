/**
 * Caches the counters that this process read or committed. Nobody else writes them (see the owner object in
 * src/hsm/counters/counter-store.ts). One exchange with a client reads the counters of a slot five times, and
 * each read would be a message to the worker thread and back. After a failed commit the counters are unknown
 * until they are read again.
 */
import { type Id, LruCache } from '#protocol/base';
import type { Counters } from '#protocol/votes';

/** Maximum number of slots in the cache. */
const CACHED_MAX = 16_384;

/**
 * `counters` is undefined while unknown. A commit replaces the entry, so a read that began before the commit
 * cannot store its old value.
 */
interface Entry {
  counters?: Counters;
}

export class CounterCache {
  readonly #slots = new LruCache<Id, Entry>(CACHED_MAX);

  get(slot: Id): Counters | undefined {
    return this.#slots.find(slot)?.counters;
  }

  async reading(slot: Id, read: () => Promise<Counters>): Promise<Counters> {
    const entry = this.#slots.find(slot) ?? this.#begin(slot);
    const counters = await read();
    entry.counters = counters;
    return counters;
  }

  async writing<T>(slot: Id, counters: Counters, commit: () => Promise<T>): Promise<T> {
    const entry = this.#begin(slot);
    try {
      const result = await commit();
      entry.counters = counters;
      return result;
    } catch (error) {
      if (this.#slots.find(slot) === entry) this.#slots.drop(slot);
      throw error;
    }
  }

  #begin(slot: Id): Entry {
    const entry: Entry = {};
    this.#slots.keep(slot, entry);
    return entry;
  }
}
