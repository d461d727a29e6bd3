/**
 * Queues the handshakes of one listener that need a signature from the token. Only a few go to the token at a
 * time, so a flood fills no queue that votes or other listeners need. Addresses take turns. (Attack: one
 * machine begins handshakes as fast as it can, and everybody else waits behind them.)
 */

/**
 * Maximum number of concurrent signatures: enough to keep a token's sessions busy while signatures travel
 * between the processes.
 */
export const SIGNING_MAX = 16;

/** Signs for one handshake. Its promise must not reject. */
type Task = () => Promise<void>;

/** The waiting tasks by address, in the order of their turns. No set is empty. */
type Waiting = Map<string, Set<Task>>;

export class SigningQueue {
  readonly #known: Waiting = new Map();
  readonly #others: Waiting = new Map();
  #servedLast: Waiting | undefined;
  #running = 0;

  /**
   * @param isKnown known addresses get every second turn, however many others wait. They do not get every turn,
   *   because an attacker may share such an address.
   * @returns a function that withdraws the task, and says whether it was still waiting
   */
  add(address: string, task: Task, isKnown = false): () => boolean {
    const waiting = isKnown ? this.#known : this.#others;
    const tasks = waiting.get(address) ?? new Set();
    waiting.set(address, tasks.add(task));
    this.#runNext();
    return () => {
      const wasWaiting = tasks.delete(task);
      if (wasWaiting && tasks.size === 0) waiting.delete(address);
      return wasWaiting;
    };
  }

  #whoseTurn(): Waiting {
    if (this.#known.size === 0) return this.#others;
    return this.#servedLast === this.#known && this.#others.size > 0 ? this.#others : this.#known;
  }

  #runNext(): void {
    const waiting = this.#whoseTurn();
    const [next] = waiting;
    if (next === undefined || this.#running === SIGNING_MAX) return;
    const [address, tasks] = next;
    const task = tasks.values().next().value as Task;
    tasks.delete(task);
    waiting.delete(address);
    if (tasks.size > 0) waiting.set(address, tasks);
    this.#servedLast = waiting;
    this.#running += 1;
    void task().then(() => {
      this.#running -= 1;
      this.#runNext();
    });
  }
}
