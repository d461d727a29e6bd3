/** A rate limit per name (a token bucket): it allows a burst of calls, and then a fixed number per second. */
import { LruCache } from '#protocol/base';

/** Maximum number of remembered names. An evicted name gets its full burst again. */
const NAMES_MAX = 16_384;

/**
 * @param burst calls that one name may make at once
 * @param clock a monotonic clock, in milliseconds
 * @returns a function that takes one call from the allowance of a name, and returns false if none is left
 */
export function tokenBucket(
  burst: number,
  perSecond: number,
  clock: () => number = () => performance.now(),
): (name: string) => boolean {
  const left = new LruCache<string, { count: number; atMs: number }>(NAMES_MAX);
  return (name) => {
    const now = clock();
    const before = left.find(name) ?? { count: burst, atMs: now };
    const count = Math.min(burst, before.count + ((now - before.atMs) * perSecond) / 1000);
    if (count < 1) return false;
    left.keep(name, { count: count - 1, atMs: now });
    return true;
  };
}
