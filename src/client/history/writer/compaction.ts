/**
 * Chooses the mostly unused packs whose chunks a backup copies elsewhere, so that a later prune can delete
 * them.
 */
import type { ChunkTable } from '../format/chunk-table.ts';
import { PACK_PADDING_STEP } from '../format/pack.ts';
import type { Listing } from '../session.ts';

/** A backup compacts about this many bytes, or this fraction of the history if that is more. */
const BUDGET = { bytes: 1 << 20, part: 0.001 };

export function sparsePacks(chunks: ChunkTable, packs: Listing): ReadonlySet<string> {
  const usedBytes = chunks.bytesByPack();
  const total = [...usedBytes.values()].reduce((sum, bytes) => sum + bytes, 0);
  const candidates = [...usedBytes]
    // Do not count the padding as waste: a new pack would have padding too.
    .map(([pack, used]) => ({ pack, used, size: (packs.get(pack) ?? 0) - PACK_PADDING_STEP }))
    .filter(({ used, size }) => 2 * used < size)
    .sort((pack, other) => pack.used / pack.size - other.used / other.size);

  const chosen = new Set<string>();
  let budget = Math.max(BUDGET.bytes, total * BUDGET.part);
  for (const { pack, used } of candidates) {
    budget -= used;
    if (budget < 0 && chosen.size > 0) break;
    chosen.add(pack);
  }
  return chosen;
}
