/**
 * Limits how often one node may say hello, because each answer costs a signature of the token and a write.
 * (Attack: a compromised node says hello without end, and no signatures are left for votes.) A node that
 * starts says hello a few times only.
 */

import { tokenBucket } from '#platform/server';
import { fail, type Id } from '#protocol/base';

const BURST = 8;
const PER_SECOND = 2;

/**
 * @param clock a monotonic clock, in milliseconds
 * @returns a function to call for each hello; it throws `rate-limited` if the node says hello too often
 */
export function limitHellos(clock?: () => number): (node: Id) => void {
  const take = tokenBucket(BURST, PER_SECOND, clock);
  return (node) => {
    if (!take(node))
      fail('rate-limited', `a node says hello at most ${PER_SECOND} times a second`, { secondsLeft: 1 });
  };
}
