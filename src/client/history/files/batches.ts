/** Provides `Batches`, which gathers values, and works on one batch while the next is gathered. */
import { sleep } from '../../vault/transport/abort.ts';

const VALUES_MAX = 2048;
/** How long a batch waits for more values. */
const GATHER_MS = 200;

export class Batches<T> {
  readonly #work: (batch: readonly T[]) => Promise<void>;
  readonly #waiting: T[] = [];
  readonly #errors: unknown[] = [];
  /** The size of a full batch. It doubles with each batch, so that the first values need not wait. */
  #size = 1;
  /** Resolves when all batches that are running or scheduled have ended. */
  #lastBatch = Promise.resolve();
  /** Resolves when the waiting values have become a batch. */
  #taken = Promise.resolve();
  /** Aborted to end the wait for more values. */
  #gathering = new AbortController();

  constructor(work: (batch: readonly T[]) => Promise<void>) {
    this.#work = work;
  }

  /**
   * Adds a value, and waits if that fills the batch.
   * @throws the error of an earlier batch
   */
  async add(value: T): Promise<void> {
    if (this.#waiting.push(value) === 1) this.#schedule();
    if (this.#waiting.length >= this.#size) {
      this.#gathering.abort();
      await this.#taken;
    }
    this.throwIfFailed();
  }

  /** Works on the remaining values. It never throws. */
  end(): Promise<void> {
    this.#gathering.abort();
    return this.#lastBatch;
  }

  throwIfFailed(): void {
    if (this.#errors.length > 0) throw this.#errors[0];
  }

  #take(): T[] {
    this.#size = Math.min(2 * this.#size, VALUES_MAX);
    return this.#waiting.splice(0);
  }

  #schedule(): void {
    this.#gathering = new AbortController();
    const gathered = sleep(GATHER_MS, this.#gathering.signal).catch(() => undefined);
    this.#taken = this.#lastBatch.then(() => gathered);
    this.#lastBatch = this.#taken
      .then(() => this.#work(this.#take()))
      .catch((error) => void this.#errors.push(error));
  }
}
