interface Entry<K, V> {
  readonly key: K;
  readonly value: V;
  older: Entry<K, V> | undefined;
  newer: Entry<K, V> | undefined;
}

/**
 * A bounded cache. When it is full, it drops the value that was not used for the longest time.
 *
 * A linked list keeps the order of use. A Map is ordered too, but must skip all deleted keys to find its
 * first key.
 */
export class LruCache<K, V> {
  readonly #entries = new Map<K, Entry<K, V>>();
  readonly #max: number;
  #oldest: Entry<K, V> | undefined;
  #newest: Entry<K, V> | undefined;

  constructor(max: number) {
    this.#max = max;
  }

  /**
   * Returns the cached value, or computes it with `make` and caches it. Caches nothing if `make` throws or returns
   * undefined.
   */
  get(key: K, make: () => V): V {
    const found = this.find(key);
    if (found !== undefined) return found;
    const made = make();
    if (made !== undefined) this.keep(key, made);
    return made;
  }

  /** @returns undefined if it is not cached */
  find(key: K): V | undefined {
    const entry = this.#entries.get(key);
    if (entry === undefined) return undefined;
    this.#unlink(entry);
    this.#append(entry);
    return entry.value;
  }

  drop(key: K): void {
    const entry = this.#entries.get(key);
    if (entry === undefined) return;
    this.#entries.delete(key);
    this.#unlink(entry);
  }

  clear(): void {
    for (const key of this.#entries.keys()) this.drop(key);
  }

  /** Caches a value, replacing any earlier value for this key. */
  keep(key: K, value: V): void {
    this.drop(key);
    const entry = { key, value, older: undefined, newer: undefined };
    this.#entries.set(key, entry);
    this.#append(entry);
    if (this.#entries.size > this.#max && this.#oldest !== undefined) this.drop(this.#oldest.key);
  }

  #append(entry: Entry<K, V>): void {
    entry.older = this.#newest;
    if (this.#newest === undefined) this.#oldest = entry;
    else this.#newest.newer = entry;
    this.#newest = entry;
  }

  #unlink(entry: Entry<K, V>): void {
    const { older, newer } = entry;
    if (older === undefined) this.#oldest = newer;
    else older.newer = newer;
    if (newer === undefined) this.#newest = older;
    else newer.older = older;
    entry.older = entry.newer = undefined;
  }
}
