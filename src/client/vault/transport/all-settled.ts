/** Waits until all promises have settled. Hermes has no `Promise.allSettled`. */
export async function allEnded(promises: readonly Promise<unknown>[]): Promise<void> {
  await Promise.all(promises.map((promise) => promise.catch(() => undefined)));
}
