/** Applies the retention policy to a snapshot store. */
import { describe } from '../../report.ts';
import type { SnapshotInfo } from './info.ts';
import { exemptions, isExpired, isOverdue, lastOf } from './retention.ts';
import type { Listing, SnapshotStore } from './store.ts';

export interface Pruned {
  readonly deleted: string[];
  /** A message for each snapshot that was not deleted, and needs a person's attention. */
  readonly overdue: string[];
  readonly warnings: string[];
}

/**
 * Verifies the snapshots that are exempt from expiry. If one fails, it chooses the exemptions again without that
 * one, so a damaged snapshot never displaces an intact one.
 * @param verified a snapshot that has just been verified, and is not read again
 */
export async function verifiedExemptions(
  store: SnapshotStore,
  { all, unfinished }: Listing,
  verified?: SnapshotInfo,
) {
  const read = new Set([verified]);
  const unreadable = new Map<SnapshotInfo, string>();
  for (;;) {
    const exempt = exemptions(all.filter((info) => !unfinished.has(info) && !unreadable.has(info)));
    const next = [...exempt.keys()].find((info) => !read.has(info));
    if (next === undefined) return { exempt, unreadable };
    read.add(next);
    await store.verify(next).catch((error: unknown) => unreadable.set(next, describe(error)));
  }
}

/**
 * Deletes the expired snapshots after a successful run.
 * @param before the listing from before `newest` began, so that nothing is deleted that a concurrent run has added
 * @param newest the snapshot that was just stored and verified
 */
export async function prune(
  store: SnapshotStore,
  before: Listing,
  newest: SnapshotInfo,
  keepDays: number,
): Promise<Pruned> {
  const { exempt, unreadable } = await verifiedExemptions(
    store,
    { ...before, all: [...before.all, newest] },
    newest,
  );
  const pruned: Pruned = {
    deleted: [],
    overdue: before.unknown.map((name) => `${name} has no valid info.json, and never expires`),
    warnings: [],
  };
  for (const info of before.all) {
    const { name } = info;
    // Keep an unreadable snapshot, because the store may be failing only for the moment.
    if (unreadable.has(info)) pruned.overdue.push(`${name} cannot be read: ${unreadable.get(info)}`);
    else if (!exempt.has(info) && isExpired(info, newest, keepDays)) {
      // This snapshot was unfinished when it was listed. If its run has ended since, leave it to the next run.
      if (before.unfinished.has(info) && (await store.hasFile(name))) continue;
      await remove(store, name, pruned);
    } else if (isOverdue(info, newest, keepDays))
      pruned.overdue.push(`${name} outlives the retention: ${exempt.get(info) ?? 'a clock is or was wrong'}`);
  }
  return pruned;
}

/**
 * Deletes expired snapshots although no new one was stored. Otherwise a full store would stay full.
 * @param askNodesTime asks the nodes for their time, which is costly
 * @returns the names of the deleted snapshots
 */
export async function makeRoom(
  store: SnapshotStore,
  before: Listing,
  keepDays: number,
  askNodesTime: () => Promise<number>,
  storedMs = Date.now(),
): Promise<string[]> {
  // Keep the last snapshots, from which the next one takes its sequence number and the list of incidents.
  const kept = new Set([...lastOf(before.all), ...before.unfinished]);
  const expiredAt = (takenMs: number): SnapshotInfo[] =>
    before.all.filter((info) => !kept.has(info) && isExpired(info, { takenMs, storedMs }, keepDays));
  if (expiredAt(Number.POSITIVE_INFINITY).length === 0) return [];
  const expired = expiredAt(await askNodesTime());
  const { exempt, unreadable } = await verifiedExemptions(store, before);
  const pruned: Pruned = { deleted: [], overdue: [], warnings: [] };
  for (const info of expired)
    if (!exempt.has(info) && !unreadable.has(info)) await remove(store, info.name, pruned);
  return pruned.deleted;
}

async function remove(store: SnapshotStore, name: string, pruned: Pruned): Promise<void> {
  try {
    const warning = await store.remove(name);
    if (warning !== undefined) pruned.warnings.push(warning);
    pruned.deleted.push(name);
  } catch (error) {
    pruned.overdue.push(`${name} cannot be deleted: ${describe(error)}`);
  }
}
