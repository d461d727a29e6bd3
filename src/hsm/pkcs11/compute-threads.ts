/**
 * The threads that sign, open and evaluate. The first opens the sessions of all, so a token that allows too
 * few fails at the start. The others start on demand, and never see the PIN.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { fail, type HoldfastError } from '#protocol/base';
import type { Call, Connected, ConnectRequest, IdleSession, Ran } from './messages.ts';
import { Thread } from './thread.ts';

/** About what a thread takes to start. More threads pay once calls have waited as long, in total. */
const THREAD_START_MS = 100;

export class ComputeThreads {
  readonly #onEnded: (error: HoldfastError) => void;
  readonly #first: Thread;
  readonly #others = new Map<number, Thread>();
  #idle: Thread[] = [];
  #sessions: IdleSession[] = [];
  #freed = Promise.withResolvers<void>();
  #waitedMs = 0;

  constructor(onEnded: (error: HoldfastError) => void) {
    this.#onEnded = onEnded;
    this.#first = new Thread(onEnded);
  }

  /** No call may run during this or `disconnect`. */
  async connect(request: ConnectRequest): Promise<Connected> {
    const { sessions = [], ...connected } = await this.#first.call('connect', request);
    this.#idle = [this.#first];
    this.#sessions = [...sessions];
    return connected;
  }

  disconnect(): Promise<void> {
    this.#idle = [];
    this.#sessions = [];
    return this.#first.call('disconnect');
  }

  /** As many batches may run at once as there are sessions. */
  async run(calls: readonly Call[]): Promise<Ran> {
    while (this.#idle.length === 0 && this.#waitedMs < THREAD_START_MS) {
      const beganMs = performance.now();
      await Promise.race([this.#freed.promise, sleep(THREAD_START_MS - this.#waitedMs)]);
      this.#waitedMs += performance.now() - beganMs;
    }
    const idle = this.#idle.pop();
    const [thread, session] = idle === undefined ? this.#another() : [idle];
    return thread.call('run', calls, session).finally(() => {
      this.#idle.push(thread);
      this.#freed.resolve();
      this.#freed = Promise.withResolvers();
    });
  }

  async close(): Promise<void> {
    this.#sessions = [];
    await Promise.all([...this.#others.values()].map((thread) => thread.close()));
    await this.#first.close();
  }

  #another(): [Thread, IdleSession] {
    const session = this.#sessions.pop() ?? fail('token-unavailable', 'no session with the token');
    const thread = this.#others.get(this.#sessions.length) ?? new Thread(this.#onEnded);
    this.#others.set(this.#sessions.length, thread);
    return [thread, session];
  }
}
