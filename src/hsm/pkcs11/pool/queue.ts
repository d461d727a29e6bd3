/**
 * A bounded queue in front of a token's threads. Calls wait in lanes. Each lane has servers, which are threads. At
 * the end of a tick the free servers share the waiting calls, at most `batchMax` each, because a message to a
 * thread costs as much as a signature. A server may wait after a batch so that more calls gather for the next one.
 * So many counter commits become one write to the token.
 *
 * Calls fail with `overloaded` if the queue is full, with `timeout` if the answer is late (the commit may
 * still happen), and with the error of `pause` while the HSM is unavailable. The queue knows neither threads nor
 * PKCS#11.
 */
import { HoldfastError } from '#protocol/base';

export type Outcome<R> = { readonly value: R } | { readonly error: unknown };

/**
 * Answers a batch with one outcome per call, in order. It gets one batch at a time. If it rejects, the whole
 * batch fails.
 */
export type Server<Q, R> = (batch: readonly Q[]) => Promise<readonly Outcome<R>[]>;

export interface QueueLimits {
  /** Maximum number of calls that wait or run, over all lanes. */
  readonly queueMax: number;
  readonly deadlineMs: number;
}

interface Job<Q, R> {
  readonly request: Q;
  readonly settle: (outcome: Outcome<R>) => void;
  /** Whether the caller has its answer. */
  settled: boolean;
}

export interface LaneOptions {
  readonly batchMax: number;
  /** Returns how long a server waits after a batch, so that more calls can accumulate. */
  readonly restMs?: (calls: number, tookMs: number) => number;
}

interface Lane<Q, R> extends LaneOptions {
  waiting: Job<Q, R>[];
  readonly free: Server<Q, R>[];
  /** Whether the lane will be served at the end of the tick. */
  called: boolean;
  readonly servers: number;
  /** The moving average of the time that a server takes for a call. */
  callMs: number;
}

const AVERAGED_BATCHES = 16;

export class Queue<Lanes extends string, Q, R> {
  readonly #limits: QueueLimits;
  readonly #lanes = new Map<Lanes, Lane<Q, R>>();
  #outstanding = 0;
  #running = 0;
  #taken = 0;
  #spentMs = 0;
  #paused: HoldfastError | undefined;
  #held = false;
  #whenIdle: (() => void)[] = [];

  constructor(limits: QueueLimits) {
    this.#limits = limits;
  }

  addLane(name: Lanes, servers: readonly Server<Q, R>[], options: LaneOptions): void {
    this.#lanes.set(name, {
      ...options,
      waiting: [],
      free: [...servers],
      called: false,
      servers: servers.length,
      callMs: 0,
    });
  }

  /** Number of calls that were accepted since the start. */
  get taken(): number {
    return this.#taken;
  }

  /** Number of calls that wait or run now. */
  get outstanding(): number {
    return this.#outstanding;
  }

  /** Total time that callers waited for their answers. */
  get spentMs(): number {
    return this.#spentMs;
  }

  /** Estimates how long a new call would wait for its turn. */
  waitMs(name: Lanes): number {
    const { waiting, callMs, servers } = this.#lanes.get(name) as Lane<Q, R>;
    return (waiting.length * callMs) / servers;
  }

  submit(name: Lanes, request: Q): Promise<R> {
    const { queueMax, deadlineMs } = this.#limits;
    if (this.#paused !== undefined) return Promise.reject(this.#paused);
    if (this.#outstanding >= queueMax) {
      return Promise.reject(
        new HoldfastError('overloaded', 'too many calls wait for the token', { queueMax }),
      );
    }
    this.#outstanding += 1;
    this.#taken += 1;
    const beganMs = performance.now();
    return new Promise((resolve, reject) => {
      const late = () =>
        job.settle({
          error: new HoldfastError('timeout', 'the token did not answer in time', { deadlineMs }),
        });
      const timer = setTimeout(late, deadlineMs);
      const job: Job<Q, R> = {
        request,
        settled: false,
        settle: (outcome) => {
          if (job.settled) return;
          job.settled = true;
          this.#outstanding -= 1;
          this.#spentMs += performance.now() - beganMs;
          clearTimeout(timer);
          if ('value' in outcome) resolve(outcome.value);
          else reject(outcome.error);
        },
      };
      const lane = this.#lanes.get(name) as Lane<Q, R>;
      lane.waiting.push(job);
      if (lane.called) return;
      lane.called = true;
      queueMicrotask(() => {
        lane.called = false;
        this.#serve(lane);
      });
    });
  }

  /** Fails waiting and new calls with `error` until `resume`. Running calls continue. */
  pause(error: HoldfastError): void {
    this.#paused = error;
    for (const lane of this.#lanes.values()) {
      for (const job of lane.waiting.splice(0)) job.settle({ error });
    }
  }

  resume(): void {
    this.#paused = undefined;
  }

  /** Runs `work` while no server is working. Calls wait meanwhile, within their deadlines. */
  async between(work: () => Promise<void>): Promise<void> {
    this.#held = true;
    try {
      await this.idle();
      await work();
    } finally {
      this.#held = false;
      for (const lane of this.#lanes.values()) this.#serve(lane);
    }
  }

  /** Resolves when no server is working. */
  idle(): Promise<void> {
    return this.#running === 0 ? Promise.resolve() : new Promise((resolve) => this.#whenIdle.push(resolve));
  }

  #serve(lane: Lane<Q, R>): void {
    while (lane.free.length > 0 && !this.#held) {
      lane.waiting = lane.waiting.filter((job) => !job.settled);
      const batch = lane.waiting.splice(
        0,
        Math.min(lane.batchMax, Math.ceil(lane.waiting.length / lane.free.length)),
      );
      const server = batch.length > 0 ? lane.free.pop() : undefined;
      if (server === undefined) return;
      this.#running += 1;
      void this.#run(lane, server, batch);
    }
  }

  async #run(lane: Lane<Q, R>, server: Server<Q, R>, batch: readonly Job<Q, R>[]): Promise<void> {
    const beganMs = performance.now();
    try {
      const outcomes = await server(batch.map((job) => job.request));
      for (const [i, job] of batch.entries())
        job.settle(outcomes[i] ?? { error: new Error('bug: a call has no outcome') });
    } catch (error) {
      for (const job of batch) job.settle({ error });
    }
    this.#running -= 1;
    const free = () => {
      lane.free.push(server);
      this.#serve(lane);
    };
    const tookMs = performance.now() - beganMs;
    lane.callMs += (tookMs / batch.length - lane.callMs) / AVERAGED_BATCHES;
    const restMs = lane.restMs?.(batch.length, tookMs) ?? 0;
    if (restMs > 0) setTimeout(free, restMs);
    else free();
    if (this.#running === 0) for (const resolve of this.#whenIdle.splice(0)) resolve();
  }
}
