/**
 * Admission control: refuses the requests that the fleet could not serve soon, before anything is counted.
 *
 * A node works for a limited number of accounts at a time. The limit follows the time that requests take, by
 * additive increase and multiplicative decrease. So it finds the capacity of the fleet wherever the
 * bottleneck is: in a token, a processor or a disk, here or at a peer. Others wait briefly for a place.
 *
 * The limit rises while a status takes less than half of `latencyTargetMs`. It falls by a quarter when a status
 * takes longer, or another request three times as long.
 *
 * A status waits only a fifth as long as other requests if another of its kind and tenant was refused within
 * twice `latencyTargetMs`.
 */

import { HoldfastError, type Id } from '#protocol/base';
import { systemTimer, type Timer } from '../../core/timers.ts';

/** What a request is for, the most urgent first. */
export const STAGES = ['finishing', 'continuing', 'recovering', 'registering'] as const;
export type Stage = (typeof STAGES)[number];

export interface Work {
  readonly tenant: string;
  /** Requests for one account count as one against the limit. They wait for each other's slots anyway. */
  readonly account: Id;
  readonly stage: Stage;
  /** How long the request has already been at this node. A busy core is slow to check an access token. */
  readonly waitedMs?: number;
}

/**
 * The multiple of the limit that each stage may fill. Operations that have begun go first, or the work on
 * them would be wasted. A confirmation is never refused: without it a right passcode costs a guess.
 */
const SHARE: Readonly<Record<Stage, number>> = {
  finishing: Number.POSITIVE_INFINITY,
  continuing: 2,
  recovering: 1,
  registering: 0.6,
};
/**
 * How many times longer than the first request of an operation a later one may take. The first costs a token
 * one signature. Later ones make it write and compute.
 */
const LATER_REQUESTS_FACTOR = 3;
const LIMIT_MIN = 4;
const SHORT_WAIT = 0.2;
/** After a request has timed out in the queue, the node counts as overloaded for this many queue timeouts. */
const LASTING = 4;
const INCREASE = 0.5;
const DECREASE = 0.75;

/** A shared error object, because a refusal must be cheap. */
const OVERLOADED = new HoldfastError('overloaded', 'the fleet has more requests than it can serve', {
  secondsLeft: 2,
});

const isFirst = ({ stage }: Work): boolean => stage === 'recovering' || stage === 'registering';

interface Waiter extends Work {
  readonly admit: () => void;
}

export class Admission {
  /** How many requests of each stage were refused. */
  readonly refused = new Map<Stage, number>(STAGES.map((stage) => [stage, 0]));
  readonly #halfMs: number;
  readonly #now: () => number;
  readonly #timer: Timer;
  /** Running requests by account, and accounts by tenant. */
  readonly #accounts = new Map<Id, number>();
  readonly #tenants = new Map<string, number>();
  readonly #waiting = new Set<Waiter>();
  /** When a request last timed out in the queue, by stage and tenant. */
  readonly #refusedMs = new Map<string, number>();
  #limit = LIMIT_MIN;
  #decreasedMs = Number.NEGATIVE_INFINITY;

  /**
   * @param targetMs how long a first request may take: half of it to wait for a place, and half for the work
   * @param now a monotonic clock
   */
  constructor(targetMs: number, now: () => number = () => performance.now(), timer: Timer = systemTimer) {
    this.#halfMs = targetMs / 2;
    this.#now = now;
    this.#timer = timer;
  }

  get limit(): number {
    return Math.floor(this.#limit);
  }

  /** Whether a registration would have to wait. */
  get isBusy(): boolean {
    return this.#accounts.size >= SHARE.registering * this.limit;
  }

  /**
   * Refuses a new request early if even this tenant's recoveries are being refused, and enough of its users
   * are already here to fill any capacity that becomes free.
   * @param ahead how many of the tenant's users have a first request here
   * @throws `overloaded`
   */
  requireRoom(tenant: string, ahead: number): void {
    if (ahead < Math.max(LIMIT_MIN, this.limit / 2)) return;
    if (!this.#wasRefused(`recovering ${tenant}`)) return;
    add(this.refused, 'recovering', 1);
    throw OVERLOADED;
  }

  /**
   * @param onLeft calls its argument if the caller goes away
   * @param isCongested whether members refused the work for lack of time
   * @throws `overloaded` without having called `perform`
   */
  async run<T>(
    work: Work,
    onLeft: (giveUp: () => void) => void,
    perform: () => Promise<T>,
    isCongested: (result: T) => boolean,
  ): Promise<T> {
    if (this.#fits(work)) this.#count(work, 1);
    else await this.#wait(work, onLeft);
    const beganMs = this.#now();
    try {
      const result = await perform();
      const allowedMs = this.#halfMs * (isFirst(work) ? 1 : LATER_REQUESTS_FACTOR);
      if (isCongested(result) || this.#now() - beganMs > allowedMs) this.#decrease(beganMs);
      // Raise the limit only if at least half of it is in use. An unused limit is not known to be safe.
      else if (isFirst(work) && 2 * this.#accounts.size >= this.#limit) this.#limit += INCREASE;
      return result;
    } finally {
      this.#count(work, -1);
      for (let next = this.#next(); next !== undefined; next = this.#next()) next.admit();
    }
  }

  #fits({ tenant, account, stage }: Work): boolean {
    const places = SHARE[stage] * this.limit;
    if (this.#accounts.has(account) || this.#accounts.size < places) return true;
    // However busy other tenants keep this node, each tenant gets an equal part of the capacity.
    const own = this.#tenants.get(tenant);
    return own === undefined || own < places / this.#tenants.size;
  }

  #wait(work: Work, onLeft: (giveUp: () => void) => void): Promise<void> {
    const queue = `${work.stage} ${work.tenant}`;
    return new Promise((resolve, reject) => {
      const admit = (): void => {
        this.#waiting.delete(waiter);
        cancelTimer();
        this.#count(work, 1);
        resolve();
      };
      const waiter = { ...work, admit };
      const giveUp = (): void => {
        if (!this.#waiting.delete(waiter)) return;
        add(this.refused, work.stage, 1);
        reject(OVERLOADED);
      };
      // Wait less during a lasting overload, as CoDel does. A queue absorbs a burst, but then it would only
      // delay each refusal.
      const isHopeless = isFirst(work) && this.#wasRefused(queue);
      const leftMs = Math.max(0, this.#halfMs - (work.waitedMs ?? 0));
      const cancelTimer = this.#timer(leftMs * (isHopeless ? SHORT_WAIT : 1), () => {
        if (this.#waiting.has(waiter)) this.#refusedMs.set(queue, this.#now());
        giveUp();
      });
      this.#waiting.add(waiter);
      onLeft(giveUp);
    });
  }

  #wasRefused(queue: string): boolean {
    return this.#now() - LASTING * this.#halfMs < (this.#refusedMs.get(queue) ?? Number.NEGATIVE_INFINITY);
  }

  /** The most urgent waiter that fits, and among those the one that came first. */
  #next(): Waiter | undefined {
    let best: Waiter | undefined;
    for (const waiter of this.#waiting) {
      const isBetter = best === undefined || STAGES.indexOf(waiter.stage) < STAGES.indexOf(best.stage);
      if (isBetter && this.#fits(waiter)) best = waiter;
    }
    return best;
  }

  #count({ tenant, account }: Work, change: 1 | -1): void {
    const before = this.#accounts.size;
    add(this.#accounts, account, change);
    add(this.#tenants, tenant, this.#accounts.size - before);
  }

  #decrease(beganMs: number): void {
    // Requests from before the last decrease say nothing about the new limit.
    if (beganMs <= this.#decreasedMs) return;
    this.#limit = Math.max(LIMIT_MIN, DECREASE * this.#limit);
    this.#decreasedMs = this.#now();
  }
}

export function add<K>(counts: Map<K, number>, key: K, change: number): void {
  const count = (counts.get(key) ?? 0) + change;
  if (count === 0) counts.delete(key);
  else counts.set(key, count);
}
