/** Runs a bounded number of storage requests at once. */

const REQUESTS_AT_ONCE = 6;

/**
 * Maps values with bounded concurrency. After a failure it starts nothing new, and throws once all started
 * work has ended.
 */
export async function mapConcurrently<T, R>(
  values: readonly T[],
  work: (value: T) => Promise<R>,
  atOnce = REQUESTS_AT_ONCE,
): Promise<R[]> {
  const results: R[] = [];
  const errors: unknown[] = [];
  let next = 0;
  const worker = async (): Promise<void> => {
    while (next < values.length && errors.length === 0) {
      const at = next++;
      results[at] = await work(values[at] as T);
    }
  };
  await Promise.all(Array.from({ length: atOnce }, () => worker().catch((error) => errors.push(error))));
  if (errors.length > 0) throw errors[0];
  return results;
}

/** Marks a promise that is awaited later, if at all, so that its failure is not reported as unhandled. */
export function inBackground<T>(promise: Promise<T>): Promise<T> {
  promise.catch(() => undefined);
  return promise;
}
