/** Waits until all promises have settled. Hermes has no `Promise.allSettled`. */
export async function allEnded(promises: readonly Promise<unknown>[]): Promise<void> {
  await Promise.all(promises.map((promise) => promise.catch(() => undefined)));
}

/** As `Promise.all`, but a failure is thrown only once all promises have settled, so that no request stays open. */
export async function allOnceEnded<T>(promises: readonly Promise<T>[]): Promise<T[]> {
  await allEnded(promises);
  return Promise.all(promises);
}
