/** Defines the metadata that the job stores beside each snapshot, so that the retention need not read the snapshots. */
import { isoSeconds } from '#protocol/base';
import * as v from '#protocol/schema';

export const snapshotInfo = v.object({
  /**
   * The name of the snapshot's folder: SEQUENCE-DATE-DIGEST. Names thus sort in the order of the runs, whatever the
   * clocks said.
   */
  name: v.string(),
  fleet: v.string(),
  digest: v.string(),
  /** When the snapshot was made, by the nodes' clocks and by the job's. */
  takenMs: v.int(0),
  storedMs: v.int(0),
  records: v.int(0),
  /**
   * `isWhole`: whether the spares together can restore every key. `hasAllCopies`: whether any majority of them can.
   */
  isWhole: v.boolean(),
  hasAllCopies: v.boolean(),
  /** For each site, the sealing key of the spare that opens it. */
  spares: v.record(v.string(), v.string()),
  /** The tokens that wrote the snapshot's parts. */
  signers: v.array(v.string()),
  /** All events so far, such as readmissions, at which the fleet may have lost records without knowing it. */
  incidents: v.array(v.string()),
});
export type SnapshotInfo = v.Output<typeof snapshotInfo>;

export interface SnapshotFacts extends Omit<SnapshotInfo, 'name' | 'incidents'> {
  /** The number of each signer's latest readmission; 0 for none. */
  readonly readmissions: readonly number[];
}

const SEQUENCE_DIGITS = 6;
export const SNAPSHOT_NAME = /^\d{6}-\d{4}-\d\d-\d\d-[0-9a-f]{8}$/;

export const sequenceOf = (info: SnapshotInfo | undefined): number => Number.parseInt(info?.name ?? '0', 10);

/**
 * Builds a new snapshot's metadata.
 * @param earlier the snapshots that were stored before this one began, oldest first
 */
export function infoOf(
  { readmissions, ...facts }: SnapshotFacts,
  earlier: readonly SnapshotInfo[],
): SnapshotInfo {
  const previous = earlier.at(-1);
  const sequence = sequenceOf(previous) + 1;
  const name = [
    String(sequence).padStart(SEQUENCE_DIGITS, '0'),
    isoSeconds(facts.takenMs).slice(0, 10),
    facts.digest.slice(0, 8),
  ].join('-');
  const incidents = new Set([
    ...earlier.flatMap((info) => info.incidents),
    ...readmissions.filter((entry) => entry > 0).map((entry) => `readmission ${entry}`),
  ]);
  // A change of all tokens is an incident too. Readmission numbers may not reveal it: a pinned fleet assigns them
  // by hand, and new tokens accept a number that was used before.
  if (previous && !previous.signers.some((token) => facts.signers.includes(token)))
    incidents.add(`the change of tokens at number ${sequence}`);
  if (previous && facts.records <= previous.records / 2 && previous.records > 0)
    incidents.add(`the fall in records at number ${sequence}`);
  return { name, ...facts, incidents: [...incidents] };
}
