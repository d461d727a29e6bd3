/**
 * The threads that sign, unwrap shares and evaluate guesses. The first thread opens the sessions for all, so a
 * token that allows too few sessions fails at startup. The other threads never see the PIN, and most start on
 * demand. A call goes to the first thread that is free, and never to one that is still starting: on a busy machine
 * that takes seconds.
 */

import type { Thread } from '../thread.ts';
import type { Call, Connected, ConnectRequest, IdleSession, Ran } from './messages.ts';

/**
 * About how long a thread takes to start. Another thread is worth starting once calls have waited this long
 * in total.
 */
const THREAD_START_MS = 100;

interface FreeThread {
  readonly thread: Thread;
  /** The session that the thread must use from now on. */
  readonly session?: IdleSession;
}

export class ComputeThreads {
  readonly #startThread: () => Thread;
  readonly #first: Thread;
  readonly #others: Thread[] = [];
  readonly #waiting: ((free: FreeThread) => void)[] = [];
  #free: FreeThread[] = [];
  /** The open sessions that have no thread yet. */
  #sessions: IdleSession[] = [];
  /** Resolves when the threads of the constructor run. */
  readonly #started: Promise<unknown>;
  #isGrowing = false;
  #waitedMs = 0;

  /** @param atOnce how many threads are ready before the first call */
  constructor(startThread: () => Thread, atOnce = 1) {
    this.#startThread = startThread;
    this.#first = startThread();
    this.#started = Promise.allSettled(Array.from({ length: atOnce - 1 }, () => this.#add()));
  }

  /** Opens the sessions of all threads. No call may run during `connect` or `disconnect`. */
  async connect(request: ConnectRequest): Promise<Connected> {
    await this.#started;
    const { sessions = [], ...connected } = await this.#first.call('connect', request);
    this.#sessions = [...sessions];
    for (const thread of this.#others) this.#giveSession(thread);
    this.#offer({ thread: this.#first });
    return connected;
  }

  disconnect(): Promise<void> {
    this.#free = [];
    this.#sessions = [];
    return this.#first.call('disconnect');
  }

  async run(calls: readonly Call[]): Promise<Ran> {
    const { thread, session } = this.#free.pop() ?? (await this.#wait());
    return thread.call('run', calls, session).finally(() => this.#offer({ thread }));
  }

  async #wait(): Promise<FreeThread> {
    const beganMs = performance.now();
    const timer = setTimeout(() => this.#grow(), Math.max(0, THREAD_START_MS - this.#waitedMs));
    const free = await new Promise<FreeThread>((resolve) => this.#waiting.push(resolve));
    clearTimeout(timer);
    this.#waitedMs += performance.now() - beganMs;
    return free;
  }

  #offer(free: FreeThread): void {
    const next = this.#waiting.shift();
    if (next === undefined) this.#free.push(free);
    else next(free);
  }

  #giveSession(thread: Thread): void {
    const session = this.#sessions.pop();
    if (session !== undefined) this.#offer({ thread, session });
  }

  async #add(): Promise<void> {
    const thread = this.#startThread();
    await thread.call('ping');
    this.#others.push(thread);
    this.#giveSession(thread);
  }

  /**
   * Starts another thread if calls are waiting. Only one starts at a time, because starting takes CPU time
   * from the waiting calls.
   */
  #grow(): void {
    if (this.#isGrowing || this.#waiting.length === 0 || this.#sessions.length === 0) return;
    this.#isGrowing = true;
    const again = (): void => {
      this.#isGrowing = false;
      this.#grow();
    };
    // Ignore a failure here. A failed thread ends the process, and the pool is told of that.
    this.#add().then(again, () => undefined);
  }
}
