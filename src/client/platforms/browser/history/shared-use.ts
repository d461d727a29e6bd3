/** Lets a tab make all other tabs and workers close a database, and keeps them from opening it until it is replaced. */

/** How often the others are asked. One of them may have been opening the database when the last message came. */
const ASK_INTERVAL_MS = 200;

export class SharedUse {
  readonly #name: string;
  readonly #onAsked: () => void;
  #begun: Promise<void> | undefined;
  #end: (() => void) | undefined;

  /** @param onAsked closes the database, and calls `end` */
  constructor(path: string, onAsked: () => void) {
    this.#name = `holdfast users of ${path}`;
    this.#onAsked = onAsked;
  }

  /** Waits while another tab replaces the database, and then counts as one of its users. */
  begin(): Promise<void> {
    this.#begun ??= new Promise((begun, failed) => {
      const use = (): Promise<void> =>
        new Promise((ended) => {
          const channel = new BroadcastChannel(this.#name);
          channel.onmessage = this.#onAsked;
          this.#end = () => {
            channel.close();
            ended();
          };
          begun();
        });
      navigator.locks.request(this.#name, { mode: 'shared' }, use).catch((error) => {
        this.#begun = undefined;
        failed(error);
      });
    });
    return this.#begun;
  }

  end(): void {
    if (this.#end === undefined) return;
    this.#end();
    this.#end = undefined;
    this.#begun = undefined;
  }

  /**
   * Runs the work once no tab uses the database.
   * @param waitMaxMs how long the other tabs may take to close it. A suspended tab never does.
   * @returns false if that time has passed, and the work has not begun
   */
  async exclusively(work: () => Promise<void>, waitMaxMs: number | undefined): Promise<boolean> {
    const channel = new BroadcastChannel(this.#name);
    const asking = setInterval(() => channel.postMessage('close'), ASK_INTERVAL_MS);
    const signal = waitMaxMs === undefined ? undefined : AbortSignal.timeout(waitMaxMs);
    try {
      await navigator.locks.request(this.#name, { ...(signal && { signal }) }, () => {
        clearInterval(asking);
        return work();
      });
      return true;
    } catch (error) {
      if (signal?.aborted && error === signal.reason) return false;
      throw error;
    } finally {
      clearInterval(asking);
      channel.close();
    }
  }
}
