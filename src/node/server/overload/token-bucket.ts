/** A rate limit per name (a token bucket): it allows a burst of calls, and then a fixed number per second. */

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
  const left = new Map<string, { count: number; atMs: number }>();
  return (name) => {
    const now = clock();
    const before = left.get(name) ?? { count: burst, atMs: now };
    const count = Math.min(burst, before.count + ((now - before.atMs) * perSecond) / 1000);
    if (count < 1) return false;
    left.set(name, { count: count - 1, atMs: now });
    return true;
  };
}
