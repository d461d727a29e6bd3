import { generateKey } from '../../vault/vault.ts';
import type { Device } from '../device/device.ts';
import {
  isCandidate,
  isSameKey,
  type KeyList,
  type LossReport,
  type StoredKey,
  withReportedExposure,
} from '../device/key-list.ts';

/** The state that `noteReport` changed, so that the report can be undone. */
export interface NotedReport {
  readonly earlier: LossReport | undefined;
  /** The keys that were not marked as exposed before. */
  readonly marked: KeyList;
}

/**
 * Notes that a device was reported lost, which stops backups. This comes before any request, so that an
 * outage does not undo the report.
 */
export async function noteReport(device: Device, report: LossReport = {}): Promise<NotedReport> {
  const earlier = device.notes.report;
  await device.note({ report });
  // Mark the keys as exposed in the key store too, because a single failed read can lose the notes. Ignore a
  // failure here: the rotation writes to the key store again, and reports it.
  const marked = withReportedExposure(device.keys ?? [], earlier).filter(
    (stored) => isCandidate(stored) && !stored.isExposed,
  );
  await device.updateKeys((keys) => withReportedExposure(keys, report)).catch(() => undefined);
  return { earlier, marked };
}

/**
 * Records a lost device before the rotation starts, unless an alert already shows an earlier report.
 * @returns a function that withdraws the report, unless a rotation or another report has followed
 */
export async function noteEarlyReport(device: Device): Promise<(later: Device) => Promise<void>> {
  const before = device.requireKeys();
  const id = generateKey();
  const { report } = device.notes;
  if (report !== undefined) await device.note({ report: { ...report, id: undefined } });
  else if (!device.currentKey?.isUnfinished) await noteReport(device, { id });
  return async (later) => {
    if (later.notes.report?.id === id) await withdrawReport(later, before);
  };
}

/**
 * Withdraws a report, and unmarks the keys marked as exposed since `before`. There was no earlier report, so only
 * this one can have marked the keys that were unlocked in between.
 */
async function withdrawReport(device: Device, before: KeyList): Promise<void> {
  const wasExposed = (stored: StoredKey): boolean =>
    before.some((known) => known.isExposed && isSameKey(known, stored));
  const marked = device.requireKeys().filter((stored) => isCandidate(stored) && !wasExposed(stored));
  await takeReportBack(device, { earlier: undefined, marked });
}

export async function takeReportBack(device: Device, { earlier, marked }: NotedReport): Promise<void> {
  await device.updateKeys((keys) =>
    keys.map((stored) =>
      marked.some((key) => isSameKey(key, stored)) ? { ...stored, isExposed: undefined } : stored,
    ),
  );
  await device.note({ report: earlier });
}
