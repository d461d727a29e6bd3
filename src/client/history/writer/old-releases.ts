/** Decides whether a backup uses the block format, which releases before 0.10 cannot read, and then stops those. */
import { DAY_MS } from '#protocol/base';
import type { Catalogue } from '../catalogue.ts';
import { RECORD, writeDocument } from '../documents.ts';
import { isStopRecord, STOP_SEQUENCE } from '../format/epoch.ts';
import { clampTime, encodeStopRecord } from '../format/record.ts';
import type { Listing, Session } from '../session.ts';

/** How long after its last backup a device with an old release is waited for. */
const WAIT_MS = 30 * DAY_MS;

/**
 * Returns when an old release last made a backup, or 0. Each new record passes that on, because a prune may remove the
 * old release's own record.
 */
export function oldReleaseMsIn({ entries }: Catalogue, nowMs: number): number {
  const records = entries.flatMap(({ status, record }) => (status === 'ok' && record?.content) || []);
  const timesMs = records.map(({ lineage, timeMs }) => lineage?.oldReleaseMs ?? timeMs);
  return clampTime(Math.min(nowMs, Math.max(0, ...timesMs)));
}

const areStopped = ({ keys, stopRecords }: Catalogue): boolean =>
  stopRecords.some((id) => keys.isCurrent(id));

export function allowsBlockFormat(catalogue: Catalogue, nowMs: number): boolean {
  const lastMs = oldReleaseMsIn(catalogue, nowMs);
  return areStopped(catalogue) || lastMs === 0 || nowMs - lastMs >= WAIT_MS;
}

async function putStopRecord(session: Session, { keys, entries }: Catalogue): Promise<void> {
  const id = keys.current.newId(STOP_SEQUENCE);
  // After another rotation, an old release would take the stop record for a damaged snapshot. If no real one had this
  // key, it would then distrust and prune the snapshots of earlier keys. A tombstone hides the record from it then.
  if (entries.some((entry) => !keys.isCurrent(entry.id)))
    await session.mark('floors', keys.current.tombstoneOf(id));
  await writeDocument(session, RECORD, id, encodeStopRecord());
}

/** Puts a stop record under the current key, unless there is one. */
export async function stopOldReleases(session: Session, catalogue: Catalogue): Promise<void> {
  if (!areStopped(catalogue)) await putStopRecord(session, catalogue);
}

/**
 * Puts the stop record again if a prune has deleted it, because the history had no snapshot at that time.
 * @param records a listing from after the new snapshot's record was put
 */
export async function keepOldReleasesStopped(
  session: Session,
  catalogue: Catalogue,
  records: Listing,
): Promise<void> {
  const isListed = [...records.keys()].some((id) => isStopRecord(id) && catalogue.keys.current.hasMade(id));
  if (!isListed) await putStopRecord(session, catalogue);
}
