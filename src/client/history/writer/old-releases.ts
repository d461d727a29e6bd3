/** Decides whether a backup uses the block format, which releases before 0.10 cannot read, and then stops those. */
import { DAY_MS } from '#protocol/base';
import type { Catalogue } from '../catalogue.ts';
import { RECORD, writeDocument } from '../documents.ts';
import { STOP_SEQUENCE } from '../format/epoch.ts';
import { clampTime, encodeStopRecord } from '../format/record.ts';
import type { Session } from '../session.ts';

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

/** Puts a stop record under the current key, unless there is one. */
export async function stopOldReleases(session: Session, catalogue: Catalogue): Promise<void> {
  if (areStopped(catalogue)) return;
  await writeDocument(session, RECORD, catalogue.keys.current.newId(STOP_SEQUENCE), encodeStopRecord());
}
