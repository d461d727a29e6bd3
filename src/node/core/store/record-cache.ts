/**
 * Caches records, and that a slot has none. Only this process writes the store, so the cache stays true.
 * Reads of one tick share a query: a registration looks at all slots of its account.
 */
import { type Id, LruCache } from '#protocol/base';
import type { SlotRecord } from '#protocol/member';

/**
 * Number of cached records, about 10 MB. One exchange with a client loads its slot five times, and reading a
 * row costs a hundred times as much as a hit.
 */
export const CACHED_MAX = 1024;
/** Most slots of an account are empty. They are kept apart, so that they push out no record. */
const EMPTY_MAX = 4096;

/** Undefined if the row cannot be read. That is not cached, because the next read may succeed. */
export type Found = SlotRecord | 'empty' | undefined;

export class RecordCache {
  readonly #read: (slots: readonly Id[]) => Promise<readonly Found[]>;
  readonly #records = new LruCache<Id, SlotRecord>(CACHED_MAX);
  readonly #empty = new LruCache<Id, 'empty'>(EMPTY_MAX);
  readonly #reading = new Map<Id, Promise<Found>>();
  #batch: { readonly slots: Id[]; readonly found: Promise<readonly Found[]> } | undefined;

  constructor(read: (slots: readonly Id[]) => Promise<readonly Found[]>) {
    this.#read = read;
  }

  /** Returns the record only if it is cached. */
  find(slot: Id): SlotRecord | undefined {
    return this.#records.find(slot);
  }

  async load(slot: Id): Promise<SlotRecord | undefined> {
    const found =
      this.find(slot) ?? this.#empty.find(slot) ?? (await (this.#reading.get(slot) ?? this.#begin(slot)));
    return found === 'empty' ? undefined : found;
  }

  /**
   * Runs `write`, and then caches the record. If the write fails, the store's content is unknown, so nothing
   * is cached.
   */
  async write(slot: Id, record: SlotRecord, write: () => Promise<void>): Promise<void> {
    this.#drop(slot);
    // Drop the cache entry again, because a read that began during the write may have fetched the old row.
    await write().finally(() => this.#drop(slot));
    this.#records.keep(slot, record);
  }

  #drop(slot: Id): void {
    this.#records.drop(slot);
    this.#empty.drop(slot);
    this.#reading.delete(slot);
  }

  #begin(slot: Id): Promise<Found> {
    this.#batch ??= this.#newBatch();
    const index = this.#batch.slots.push(slot) - 1;
    const read = this.#batch.found.then((all) => all[index]);
    const settle = (found?: Found): void => {
      if (this.#reading.get(slot) !== read) return;
      this.#reading.delete(slot);
      if (found === 'empty') this.#empty.keep(slot, found);
      else if (found !== undefined) this.#records.keep(slot, found);
    };
    read.then(settle, () => settle());
    this.#reading.set(slot, read);
    return read;
  }

  #newBatch(): { slots: Id[]; found: Promise<readonly Found[]> } {
    const slots: Id[] = [];
    const found = Promise.resolve().then(() => {
      this.#batch = undefined;
      return this.#read(slots);
    });
    return { slots, found };
  }
}
