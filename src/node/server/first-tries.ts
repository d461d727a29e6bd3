/**
 * Tells a client's first try of an attempt from a repeat. A client asks its coordinator for the status, and
 * then sends the attempt. If that brings too few right answers, it sends the same attempt to other nodes,
 * without a status. In doubt an attempt counts as a repeat, which costs only work.
 */
import { LruCache } from '#protocol/base';
import { hash } from '#protocol/formats';
import type { Caller } from '#protocol/member';

const REMEMBERED_MAX = 4096;

export class FirstTries {
  /** By client key: devices that got a status here, and have sent no attempt since. */
  readonly #expected = new LruCache<string, true>(REMEMBERED_MAX);
  /**
   * Attempts that were coordinated here. (Attack: a lying node replays the client's status request to the
   * others, so that they never ask more than t members.)
   */
  readonly #seen = new LruCache<string, true>(REMEMBERED_MAX);

  expect({ clientKeyId }: Caller): void {
    this.#expected.keep(clientKeyId, true);
  }

  /** Notes an attempt. @returns whether it is a first try */
  take({ clientKeyId }: Caller, attempt: number, element: Uint8Array): boolean {
    const name = `${attempt} ${hash(element)}`;
    const isFirst = this.#expected.find(clientKeyId) === true && this.#seen.find(name) === undefined;
    this.#expected.drop(clientKeyId);
    this.#seen.keep(name, true);
    return isFirst;
  }
}
