/**
 * Reads several slots of an account at once. During a flood with the same login, a node serves this device's
 * requests one by one, between the thief's. So the last ones can time out in every try, although the first ones are
 * answered. (Attack: a thief floods a busy fleet, so that the owner never completes the read with which a rotation
 * begins.)
 */
import { allEnded } from './all-settled.ts';
import { TimedOut } from './fleet-failure.ts';

/**
 * Reads all items concurrently, and retries those that timed out, as long as each round completes at least one. All
 * requests have ended when it returns.
 */
export async function readAll<Item, T>(
  items: readonly Item[],
  read: (item: Item) => Promise<T>,
): Promise<readonly T[]> {
  const results: T[] = [];
  let left = [...items.entries()];
  while (left.length > 0) {
    const late: typeof left = [];
    const round = left.map(async ([i, item]) => {
      results[i] = await read(item);
    });
    await allEnded(round);
    for (const [i, entry] of left.entries()) {
      await round[i]?.catch((error: unknown) => {
        late.push(entry);
        if (!(error instanceof TimedOut) || late.length === left.length) throw error;
      });
    }
    left = late;
  }
  return results;
}
