/**
 * The handshakes of one listener that wait for the token. Only a few are at the token at a time, so a crowd
 * fills no queue that votes or other listeners need. Addresses take turns. (Attack: one machine begins
 * handshakes as fast as it can, and everybody else waits behind them.)
 */

/** Enough to keep a token's sessions busy while signatures travel between the processes. */
export const SIGNING_MAX = 16;

/** Must not reject. */
type Task = () => Promise<void>;

export class SigningQueue {
  /** In the order in which the addresses have their turns. No set is empty. */
  readonly #waiting = new Map<string, Set<Task>>();
  #running = 0;

  /** @returns a function that withdraws the task, and says whether it was still waiting */
  add(address: string, task: Task): () => boolean {
    const tasks = this.#waiting.get(address) ?? new Set();
    this.#waiting.set(address, tasks.add(task));
    this.#runNext();
    return () => {
      const wasWaiting = tasks.delete(task);
      if (wasWaiting && tasks.size === 0) this.#waiting.delete(address);
      return wasWaiting;
    };
  }

  #runNext(): void {
    const [next] = this.#waiting;
    if (next === undefined || this.#running === SIGNING_MAX) return;
    const [address, tasks] = next;
    const task = tasks.values().next().value as Task;
    tasks.delete(task);
    this.#waiting.delete(address);
    if (tasks.size > 0) this.#waiting.set(address, tasks);
    this.#running += 1;
    void task().then(() => {
      this.#running -= 1;
      this.#runNext();
    });
  }
}
