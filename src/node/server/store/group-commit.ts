/**
 * Group commit. While one transaction is being written, further writes gather for the next one. Every write
 * resolves when its transaction is durable, or rejects if the transaction fails.
 */

import { HoldfastError } from '#protocol/base';
import type { Write } from '../../core/store/tables.ts';

/**
 * Maximum number of waiting writes. With more, the disk is too slow, and the queue must not fill the memory.
 */
const WAITING_MAX = 4096;

/**
 * Writes one transaction, and resolves when it is durable. It is never called again before that.
 * @throws `overloaded` if nothing was written and a later transaction may succeed. Any other error ends the
 * store.
 */
export type Commit = (batch: readonly Write[]) => Promise<void>;

interface Waiting {
  readonly writes: readonly Write[];
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

export class GroupCommit {
  /** Resolves with the reason when writing has stopped for good. Closing the store does not resolve it. */
  readonly ended: Promise<HoldfastError>;
  readonly #commit: Commit;
  #waiting: Waiting[] = [];
  #running: Promise<void> | undefined;
  #end: HoldfastError | undefined;
  #resolveEnded!: (why: HoldfastError) => void;

  constructor(commit: Commit) {
    this.#commit = commit;
    this.ended = new Promise((resolve) => {
      this.#resolveEnded = resolve;
    });
  }

  /**
   * Writes everything in one transaction.
   * @throws `overloaded` if nothing was written, as when the disk is full; `alarm` if the write fails, and
   *   for every later write
   */
  write(writes: readonly Write[]): Promise<void> {
    if (this.#end !== undefined) return Promise.reject(this.#end);
    if (this.#waiting.length >= WAITING_MAX) {
      return Promise.reject(
        new HoldfastError('overloaded', 'too many writes wait for the disk', {
          waiting: this.#waiting.length,
        }),
      );
    }
    return new Promise((resolve, reject) => {
      this.#waiting.push({ writes, resolve, reject });
      this.#running ??= this.#run();
    });
  }

  /** Stops writing permanently, and rejects all waiting writes. */
  end(why: HoldfastError): void {
    if (this.#end !== undefined) return;
    this.#end = why;
    for (const { reject } of this.#waiting.splice(0)) reject(why);
    this.#resolveEnded(why);
  }

  /** Flushes pending writes, and refuses later writes. */
  async close(): Promise<void> {
    await this.#running;
    this.#end ??= new HoldfastError('alarm', 'the store was closed');
  }

  async #run(): Promise<void> {
    // Begins at the end of the tick, so that writes of the same tick share the transaction.
    await undefined;
    while (this.#waiting.length > 0) {
      const batch = this.#waiting.splice(0);
      try {
        await this.#commit(batch.flatMap(({ writes }) => writes));
        for (const { resolve } of batch) resolve();
      } catch (error) {
        const why =
          error instanceof HoldfastError
            ? error
            : new HoldfastError('alarm', 'the store cannot be written', {}, error);
        if (why.code !== 'overloaded') this.end(why);
        for (const { reject } of batch) reject(why);
      }
    }
    this.#running = undefined;
  }
}
