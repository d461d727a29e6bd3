/**
 * The worker threads of a token. The pool queues their calls, and opens the token again if the HSM went away.
 *
 * States: *up*: calls are served. *away*: the HSM failed or is silent, its module crashed, or its disk is
 * full. Calls fail with `token-unavailable`, while the pool tries to open new sessions with growing pauses.
 * *dead*: something happened that waiting does not fix. The HSM came back with other keys or older counters,
 * refused its PIN, or another process took the token. Then this process must be replaced.
 */

import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { fromErrorData } from '#platform/system';
import { alarm, assert, equalBytes, fail, HoldfastError, utf8 } from '#protocol/base';
import { COMMITS_MAX, type CounterState } from '../../counters/counter-store.ts';
import { NODE_KEYS } from '../keys/roles.ts';
import { profiles } from '../profiles.ts';
import type { Call, Connected, Ran, Value } from './messages.ts';
import { type Outcome, Queue, type QueueLimits } from './queue.ts';
import {
  awayError,
  codeOf,
  type FailingCall,
  Failures,
  isPinRefused,
  isTransient,
  isWorthRetrying,
} from './retry.ts';
import { type ThreadsOptions, TokenThreads } from './token-threads.ts';

export interface PoolOptions extends QueueLimits, ThreadsOptions {
  readonly reloadAfter?: number;
  readonly heartbeatMs?: number;
  readonly onAway?: (cause: HoldfastError) => void;
  readonly mayReconnect?: () => boolean;
  readonly sealingInUse?: () => string | undefined;
}

interface Reopening {
  /** Whether to finalize the module and load it again. */
  readonly reload: boolean;
  /** Whether the pool closed its sessions on purpose, while the token worked. */
  readonly resumes: boolean;
}

type LaneName = 'compute' | 'handshakes' | 'reads' | 'counters';
type PoolState = 'up' | 'away' | 'dead';

/**
 * Maximum number of calls in one batch for a compute thread. With more, a late call would wait for the whole
 * batch.
 */
const COMPUTE_BATCH_MAX = 8;
/**
 * Maximum number of handshakes in one batch. It is small, because a vote may have to wait for one such batch.
 */
const HANDSHAKE_BATCH_MAX = 4;

/**
 * How long the writer waits after a batch, so that more commits gather for the next one. A write takes as
 * long for two hundred commits as for one. After a batch with a single commit it does not wait.
 */
function pauseAfterWriting(commits: number, tookMs: number): number {
  return commits > 1 ? Math.min(50, 8 * tookMs) : 0;
}

const RETRY_MS = { first: 100, most: 5000 };
/**
 * How many attempts are made to open the token before an error is treated as final. Devices fail single calls at
 * random.
 */
const ATTEMPTS = 3;

/**
 * Estimates how many of these calls make the token create and destroy objects. All commits of a batch count
 * as one.
 */
const objectCallsIn = (calls: readonly Call[]): number =>
  calls.filter(({ op }) => op === 'open' || op === 'evaluate').length +
  3 * calls.filter(({ op }) => op === 'copy').length +
  Number(calls.some(({ op }) => op === 'commit'));

/**
 * The call that checks whether the HSM is alive. It is a MAC, because a module may answer questions about
 * sessions without asking its HSM.
 */
const HEARTBEAT: Call = { op: 'sign', spec: NODE_KEYS.tags, bytes: utf8('holdfast/v1/token/heartbeat') };

export class Pool {
  readonly #options: PoolOptions;
  readonly #queue: Queue<LaneName, Call, Value>;
  /**
   * Identifies this pool as the owner of the token's counters. Like the counters' state, it outlives the module's
   * process.
   */
  readonly #owner = randomBytes(16);
  #threads: TokenThreads;
  #heartbeats = 0;
  #state: PoolState = 'away';
  #closed = false;
  #first: Connected = {};
  #counters: CounterState | undefined;
  readonly #failures = new Failures();
  readonly #death = Promise.withResolvers<HoldfastError>();
  /** Calls that made objects since the module was loaded. */
  #objectCalls = 0;
  #isDiskFull = false;
  #isReloading = false;

  private constructor(options: PoolOptions) {
    this.#options = options;
    this.#queue = new Queue(options);
    this.#threads = this.#startThreads();
    const compute = async (batch: readonly Call[]) =>
      this.#outcomes(batch, await this.#threads.compute.run(batch));
    this.#queue.addLane('compute', Array(options.workers).fill(compute), { batchMax: COMPUTE_BATCH_MAX });
    if (options.node) {
      // Handshakes get one session of their own, beyond those of the `compute` lane. Anybody can cause
      // handshakes, so they may use only half of the other sessions.
      const sessions = 1 + Math.floor(options.workers / 2);
      this.#queue.addLane('handshakes', Array(sessions).fill(compute), { batchMax: HANDSHAKE_BATCH_MAX });
      const count = async (batch: readonly Call[]) => {
        const { writer } = this.#threads;
        assert(writer !== undefined, "a node's token has a writer");
        return this.#outcomes(batch, await writer.call('run', batch));
      };
      // The writer answers reads even while it waits for more commits.
      this.#queue.addLane('reads', [count], { batchMax: COMMITS_MAX });
      this.#queue.addLane('counters', [count], { batchMax: COMMITS_MAX, restMs: pauseAfterWriting });
    }
  }

  /** @throws the reason why the token cannot be used; no thread is left running then */
  static async open(options: PoolOptions): Promise<Pool> {
    const pool = new Pool(options);
    try {
      pool.#first = await pool.#start();
      pool.#state = 'up';
      if (options.heartbeatMs !== undefined) void pool.#beat(options.heartbeatMs);
      return pool;
    } catch (error) {
      await pool.close();
      throw error;
    }
  }

  get first(): Connected {
    return this.#first;
  }

  get state(): PoolState {
    return this.#state;
  }

  get died(): Promise<HoldfastError> {
    return this.#death.promise;
  }

  get counters(): CounterState | undefined {
    return this.#counters;
  }

  get failing(): FailingCall | undefined {
    return this.#failures.worst;
  }

  /** Whether the token is unavailable because the disk with its files, or with the counters, is full. */
  get isDiskFull(): boolean {
    return this.#isDiskFull;
  }

  get calls(): number {
    return this.#queue.taken - this.#heartbeats;
  }

  get waiting(): number {
    return this.#queue.outstanding;
  }

  get spentMs(): number {
    return this.#queue.spentMs;
  }

  get waitMs(): number {
    return this.#queue.waitMs('compute');
  }

  call(lane: LaneName, call: Call): Promise<Value> {
    return this.#queue.submit(lane, call);
  }

  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    this.#queue.pause(new HoldfastError('token-unavailable', 'the token is closed'));
    const disconnected = this.#queue.idle().then(() => this.#threads.disconnect());
    await Promise.race([
      disconnected.catch(() => undefined),
      sleep(this.#options.deadlineMs, undefined, { ref: false }),
    ]);
    await this.#threads.process.close();
  }

  #startThreads(): TokenThreads {
    return new TokenThreads(this.#options, (error) => {
      // Ignore the loss during a reload, which verifies the counters anyway and must not run at the same time
      // as a reconnection.
      if (!this.#isReloading) this.#markAway(error);
    });
  }

  /** Sends heartbeats, because only a call shows that an HSM has stopped answering. */
  async #beat(everyMs: number): Promise<void> {
    while (!this.#closed) {
      await sleep(everyMs, undefined, { ref: false });
      const before = this.#queue.taken;
      const answer = this.call('compute', HEARTBEAT);
      this.#heartbeats += this.#queue.taken - before;
      await answer.catch(() => undefined);
    }
  }

  async #start(): Promise<Connected> {
    for (let attempt = 1; ; attempt += 1) {
      try {
        return await this.#connect({ reload: attempt === ATTEMPTS, resumes: false });
      } catch (error) {
        if (attempt === ATTEMPTS || this.#threads.process.hasEnded || !isWorthRetrying(error)) throw error;
        await this.#threads.disconnect();
      }
    }
  }

  async #connect({ reload, resumes }: Reopening): Promise<Connected> {
    const threads = this.#threads;
    // Use the longer default limit while connecting. Finding the HSM and logging in may take longer than a
    // normal call.
    threads.process.callLimitMs = undefined;
    const connected = await threads.connectCompute(reload);
    // Require the sealing suite in use, without which the node would refuse good shares. An HSM update may
    // remove any other suite.
    const inUse = this.#options.sealingInUse?.();
    const found: readonly string[] = connected.findings?.suite.sealings ?? [];
    const needed = inUse === undefined ? this.#first.findings?.suite.sealings : [inUse];
    const lacking = needed?.find((sealing) => !found.includes(sealing));
    if (lacking !== undefined)
      fail('token-unavailable', 'the token no longer opens shares of a sealing suite', { sealing: lacking });
    const knownSequence = this.#counters?.sequence ?? 0n;
    const { counters } = await threads.connectWriter({ owner: this.#owner, knownSequence, resumes });
    threads.process.callLimitMs = this.#options.deadlineMs;
    const isUnchanged =
      counters?.foundSequence === knownSequence && counters.vouched === this.#counters?.vouched;
    if (resumes && counters !== undefined && !isUnchanged && this.#options.mayReconnect?.() === false)
      alarm('the counters are not those that this process left');
    if (counters !== undefined) this.#updateCounters(counters);
    return { ...connected, ...(counters && { counters }) };
  }

  /** Updates the state, but keeps what this process found when it first opened the token. */
  #updateCounters(counters: CounterState): void {
    const { foundSequence, vouchedSequence } = this.#counters ?? counters;
    this.#counters = { ...counters, foundSequence, vouchedSequence };
  }

  #outcomes(calls: readonly Call[], reply: Ran): readonly Outcome<Value>[] {
    if (reply.counters !== undefined) this.#updateCounters(reply.counters);
    const outcomes = reply.outcomes.map((outcome) =>
      'value' in outcome ? outcome : { error: fromErrorData(outcome.refused) },
    );
    // Record one outcome for each kind of call, because a single HSM fault fails a whole batch.
    const last = new Map(
      outcomes.map((outcome, i) => [
        calls[i]?.op ?? '',
        'error' in outcome ? outcome.error.evidence : undefined,
      ]),
    );
    for (const [operation, evidence] of last) this.#failures.note(operation, evidence);
    const errors = outcomes.flatMap((outcome) => ('error' in outcome ? [outcome.error] : []));
    if (reply.gone) this.#markAway(errors[0]);
    else this.#reloadIfDue(objectCallsIn(calls));
    // Report `disk-full` as `token-unavailable`, because callers and clients would think that their own disk
    // is full.
    return outcomes.map((outcome) =>
      'error' in outcome && outcome.error.code === 'disk-full'
        ? { error: awayError(outcome.error) }
        : outcome,
    );
  }

  /**
   * Makes a module free the objects that it keeps after they were destroyed (`reloadAfter` in profiles.ts).
   */
  #reloadIfDue(objectCalls: number): void {
    const { reloadAfter = profiles.find(({ name }) => name === this.#first.findings?.profile)?.reloadAfter } =
      this.#options;
    this.#objectCalls += objectCalls;
    if (reloadAfter === undefined || this.#objectCalls < reloadAfter) return;
    // Batches that are still running must not begin a second reload.
    this.#objectCalls = Number.NEGATIVE_INFINITY;
    void this.#queue.between(async () => {
      this.#objectCalls = 0;
      if (this.#state !== 'up' || this.#closed) return;
      this.#isReloading = true;
      await this.#reopen({ reload: true, resumes: true }).catch((error) => this.#markAway(error));
      this.#isReloading = false;
    });
  }

  #markAway(cause: HoldfastError | undefined): void {
    if (this.#state !== 'up' || this.#closed) return;
    if (cause?.code === 'alarm' || isPinRefused(cause)) {
      this.#markDead(cause);
      return;
    }
    this.#state = 'away';
    this.#isDiskFull = cause?.code === 'disk-full';
    this.#queue.pause(awayError(cause));
    if (cause !== undefined) this.#options.onAway?.(cause);
    if (this.#options.mayReconnect?.() === false) this.#markDead(cause);
    else void this.#reconnect();
  }

  /** Tries to open new sessions. If that fails, it finalizes the module and loads it again. */
  async #reconnect(): Promise<void> {
    // Reload the module if the disk was full. After a failed write, SoftHSM may remember an object that its
    // disk does not have.
    let reload = this.#isDiskFull;
    let refusals = 0;
    for (
      let pauseMs = RETRY_MS.first;
      this.#state === 'away' && !this.#closed;
      pauseMs = Math.min(2 * pauseMs, RETRY_MS.most)
    ) {
      await sleep(pauseMs);
      await this.#queue.idle();
      if (this.#closed) return;
      try {
        await this.#reopen({ reload, resumes: false });
        this.#state = 'up';
        this.#isDiskFull = false;
        this.#failures.note('connect', undefined);
        this.#queue.resume();
        return;
      } catch (error) {
        if (error instanceof HoldfastError) this.#failures.note('connect', error.evidence);
        this.#isDiskFull = codeOf(error) === 'disk-full';
        // A module may show outdated objects, so treat an error as permanent only after the module was reloaded.
        refusals = reload && !isTransient(error) ? refusals + 1 : 0;
        // A wrong PIN is never tried again, because that locks the token.
        if (isPinRefused(error) || refusals === ATTEMPTS) this.#markDead(error);
        reload = true;
      }
    }
  }

  /** Replaces all sessions, and their process if it is lost. @throws `alarm` if the token has other keys now */
  async #reopen(how: Reopening): Promise<void> {
    const { process: child } = this.#threads;
    // Wait until the old process has ended or disconnected, because it holds the lock on the counters'
    // folder.
    await (child.hasEnded ? child.exited : this.#threads.disconnect());
    if (this.#closed) fail('token-unavailable', 'the token is closed');
    if (child.hasEnded) this.#threads = this.#startThreads();
    const again = await this.#connect(how);
    for (const [label, publicKey] of Object.entries(this.#first.publicKeys ?? {})) {
      const found = again.publicKeys?.[label];
      if (found === undefined || !equalBytes(found, publicKey))
        alarm('the token reconnected with different keys', { label });
    }
  }

  #markDead(cause: unknown): void {
    if (this.#closed) return;
    this.#state = 'dead';
    const why =
      cause instanceof HoldfastError
        ? cause
        : new HoldfastError('alarm', 'a thread of the token failed', {}, cause);
    this.#death.resolve(why);
    this.#queue.pause(
      new HoldfastError(
        'token-unavailable',
        `the token is not used any more by this process: ${why.message}`,
        why.evidence,
        why,
      ),
    );
  }
}
