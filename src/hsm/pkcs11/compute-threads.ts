/**
 * The threads that sign, open and evaluate. The first opens the sessions of all, so a token that allows too
 * few fails at the start. The others start on demand, and never see the PIN. A call goes to the first thread
 * that is free, and never to one that is still starting: on a busy machine that takes seconds.
 */
import type { Call, Connected, ConnectRequest, IdleSession, Ran } from './messages.ts';
import type { Thread } from './thread.ts';

/** About what a thread takes to start. More threads pay once calls have waited as long, in total. */
const THREAD_START_MS = 100;
/** More at once would take the processor from the calls that wait, and none would be ready soon. */
const STARTING_MAX = 2;

interface FreeThread {
  readonly thread: Thread;
  /** The session that it is to use from now on. */
  readonly session?: IdleSession;
}

export class ComputeThreads {
  readonly #startThread: () => Thread;
  readonly #first: Thread;
  readonly #others: Thread[] = [];
  readonly #waiting: ((free: FreeThread) => void)[] = [];
  #free: FreeThread[] = [];
  /** Those that have no thread yet. */
  #sessions: IdleSession[] = [];
  #starting = 0;
  #waitedMs = 0;

  constructor(startThread: () => Thread) {
    this.#startThread = startThread;
    this.#first = startThread();
  }

  /** No call may run during this or `disconnect`. */
  async connect(request: ConnectRequest): Promise<Connected> {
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

  #grow(): void {
    if (this.#starting >= Math.min(STARTING_MAX, this.#waiting.length, this.#sessions.length)) return;
    this.#starting += 1;
    const thread = this.#startThread();
    const started = (): void => {
      this.#starting -= 1;
      this.#others.push(thread);
      this.#giveSession(thread);
      this.#grow();
    };
    // A thread that fails ends the process, and the pool hears of that.
    thread.call('ping').then(started, () => undefined);
  }
}
