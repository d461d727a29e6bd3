/** Sets how much a backup uploads again to leave deleted data behind, and catches up if more than that is due. */
import type { BackupsContext } from '../context.ts';
import { type PreparedData, withPreparedData } from '../local/app-data.ts';
import type { RemoteHistory } from '../remote/remote-history.ts';
import { hasCode } from '../state/problems.ts';
import { prune } from './maintenance.ts';
import { type SavedSnapshot, saveSnapshot } from './snapshot.ts';

/** The day's own snapshot must fit into a short background run, so its budget is small. */
const BUDGET = { bytes: 8e6, partOfDatabases: 1 / 10 };

export function sweepBytesFor({ copies }: PreparedData): number {
  const usedBytes = copies.reduce((sum, copy) => sum + copy.usedBytes, 0);
  return Math.max(BUDGET.bytes, BUDGET.partOfDatabases * usedBytes);
}

/**
 * Makes further snapshots until no pack is due. Each has twice the budget of the one before, so that few are needed, and
 * an interruption wastes at most half of the work.
 */
export async function finishSweep(
  context: BackupsContext,
  remote: RemoteHistory,
  saved: SavedSnapshot,
): Promise<void> {
  let latest = saved;
  try {
    for (let factor = 1; latest.isSweepDue && !context.record.full && factor <= 2 ** 16; factor *= 2)
      latest = await withPreparedData(context, (data) =>
        saveSnapshot(context, remote, data, { sweepBytes: factor * sweepBytesFor(data) }),
      );
  } catch (error) {
    if (!hasCode(error, 'disk-full')) throw error;
    // The person's new data needs the room more.
    await prune(context, remote, { dropUnfinished: true });
  }
}
