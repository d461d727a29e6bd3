/** Finds out what a history still has once a device has backed up twice and pruned. */
import type { History, ItemInfo } from '../../../src/client/history/index.ts';
import type { Given } from './site.ts';

/**
 * Backs up twice and prunes. The second backup shows whether the first has left a way to descend from a
 * conflicting snapshot after all.
 */
export async function backUpTwiceAndPrune(history: History, given: readonly Given[]) {
  const { isDefault, rivals = [] } = await history.backup(given);
  await history.backup(given);
  await history.prune({ keep: 1 });
  const items: ItemInfo[] = [];
  for (const { id } of await history.list()) items.push(...(await history.open({ id, partial: true })).items);
  return { isDefault, rivals: rivals.length, items, kept: items.map(({ name }) => name) };
}
