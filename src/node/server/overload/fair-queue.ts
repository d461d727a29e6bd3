/**
 * A queue whose senders take turns (round robin), however much each of them sends. A path names a sender on
 * several levels, such as an address and a device at that address. Turns rotate on each level.
 */

export class FairQueue<Item> {
  /** Each sender's queue, in the order of their turns. Empty queues are removed. */
  readonly #senders = new Map<string, FairQueue<Item>>();
  /** The waiting items, oldest first. Only the queues at the end of a path have any. */
  readonly #items = new Set<Item>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** @param path all paths of a queue must have the same length */
  add([sender, ...rest]: readonly string[], item: Item): void {
    this.#size += 1;
    if (sender === undefined) return void this.#items.add(item);
    const queue = this.#senders.get(sender) ?? new FairQueue();
    this.#senders.set(sender, queue);
    queue.add(rest, item);
  }

  /** @returns false if the item was not waiting */
  delete([sender, ...rest]: readonly string[], item: Item): boolean {
    const queue = sender === undefined ? undefined : this.#senders.get(sender);
    const wasWaiting = queue === undefined ? this.#items.delete(item) : queue.delete(rest, item);
    if (wasWaiting) this.#size -= 1;
    if (sender !== undefined && queue?.size === 0) this.#senders.delete(sender);
    return wasWaiting;
  }

  /** Removes the oldest item of the sender whose turn it is. */
  take(): Item | undefined {
    const [next] = this.#senders;
    if (next === undefined) {
      const [oldest] = this.#items;
      if (oldest !== undefined) this.delete([], oldest);
      return oldest;
    }
    const [sender, queue] = next;
    const item = queue.take();
    this.#size -= 1;
    this.#senders.delete(sender);
    if (queue.size > 0) this.#senders.set(sender, queue);
    return item;
  }

  /** Returns the newest item of the sender that has most. */
  newestOfLongest(): Item | undefined {
    const longest = longestOf(this.#senders.values());
    return longest === undefined ? [...this.#items].at(-1) : longest.newestOfLongest();
  }
}

export function longestOf<Item>(queues: Iterable<FairQueue<Item>>): FairQueue<Item> | undefined {
  let longest: FairQueue<Item> | undefined;
  for (const queue of queues) if (queue.size > (longest?.size ?? 0)) longest = queue;
  return longest;
}
