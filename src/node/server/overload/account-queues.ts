/**
 * Keeps one account from taking the capacity of others, and one sender from taking that of its account. Only a
 * few requests of an account run at a time. The others wait, and their addresses and devices take turns.
 *
 * No account has a number of requests after which it is refused. (Attack: a thief with the login uses that
 * number up, and the owner cannot cancel a reset or rotate the key.)
 */
import { HoldfastError, type Id } from '#protocol/base';
import { add } from './admission.ts';
import { FairQueue, longestOf } from './fair-queue.ts';
import { tokenBucket } from './token-bucket.ts';

export interface Sender {
  readonly account: Id;
  /** The client's IP address; in IPv6, its subnet. */
  readonly address: string;
  readonly device: Id;
}

/** How many requests of an account may always run. With one, a slow request would hold up the account. */
const RUNNING_MIN = 2;
/** Maximum number of running requests of one account. A device reads all slots of its account at once. */
const RUNNING_MAX = 16;
/**
 * How many requests may start beyond `RUNNING_MIN`: enough for the reads of a key rotation, but not for a
 * flood.
 */
const BURST = 128;
const BURST_PER_SECOND = 2;

/** A shared error object, because a refusal must be cheap. */
const OVERLOADED = new HoldfastError('overloaded', 'too many requests of this account are waiting', {
  secondsLeft: 2,
});

interface Waiter {
  readonly start: () => void;
  readonly refuse: () => void;
}

export class AccountQueues {
  readonly #waitingMax: number;
  readonly #mayBurst: (account: Id) => boolean;
  readonly #running = new Map<Id, number>();
  /** The waiting requests of each account. Empty queues are removed. */
  readonly #queues = new Map<Id, FairQueue<Waiter>>();
  #waiting = 0;

  /**
   * @param waitingMax for all accounts together, because each waiting request holds a connection
   * @param clock a monotonic clock, in milliseconds
   */
  constructor(waitingMax: number, clock?: () => number) {
    this.#waitingMax = waitingMax;
    this.#mayBurst = tokenBucket(BURST, BURST_PER_SECOND, clock);
  }

  /**
   * @param onLeft calls its argument if the caller goes away
   * @throws `overloaded` without having called `perform`
   */
  async run<T>(sender: Sender, onLeft: (giveUp: () => void) => void, perform: () => Promise<T>): Promise<T> {
    const { account } = sender;
    if (this.#mayStart(account)) add(this.#running, account, 1);
    else await this.#wait(sender, onLeft);
    try {
      return await perform();
    } finally {
      add(this.#running, account, -1);
      if ((this.#running.get(account) ?? 0) < RUNNING_MIN) this.#queues.get(account)?.take()?.start();
    }
  }

  #mayStart(account: Id): boolean {
    if (this.#queues.has(account)) return false;
    const running = this.#running.get(account) ?? 0;
    return running < RUNNING_MIN || (running < RUNNING_MAX && this.#mayBurst(account));
  }

  #wait({ account, address, device }: Sender, onLeft: (giveUp: () => void) => void): Promise<void> {
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const queue = this.#queues.get(account) ?? new FairQueue();
    const path = [address, device];
    const stopWaiting = (): void => {
      this.#waiting -= 1;
      if (queue.size === 0) this.#queues.delete(account);
    };
    const waiter: Waiter = {
      start: () => {
        stopWaiting();
        add(this.#running, account, 1);
        resolve();
      },
      refuse: () => {
        if (!queue.delete(path, waiter)) return;
        stopWaiting();
        reject(OVERLOADED);
      },
    };
    this.#queues.set(account, queue);
    queue.add(path, waiter);
    this.#waiting += 1;
    onLeft(waiter.refuse);
    if (this.#waiting > this.#waitingMax) longestOf(this.#queues.values())?.newestOfLongest()?.refuse();
    return promise;
  }
}
