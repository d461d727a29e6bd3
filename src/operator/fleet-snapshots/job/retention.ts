/** Decides which stored snapshots may be deleted (docs/spec/restore.md, "Retention"). It has no I/O. */
import { DAY_MS } from '#protocol/base';
import { type SnapshotInfo, sequenceOf } from './info.ts';

/**
 * The quality grades of snapshots. The newest of each grade is kept, so a worse snapshot never displaces a better
 * one.
 */
const GRADES: Readonly<Record<string, (info: SnapshotInfo) => boolean>> = {
  'whole one': ({ isWhole }) => isWhole,
  'one with copies for all spares': ({ isWhole, hasAllCopies }) => isWhole && hasAllCopies,
  'one with records': () => true,
};

/**
 * Returns all snapshots with the last sequence number. Concurrent runs get the same number, and it is unknown which
 * of them saw the later state.
 */
export const lastOf = (infos: readonly SnapshotInfo[]): SnapshotInfo[] =>
  infos.filter((info) => sequenceOf(info) === sequenceOf(infos.at(-1)));

/**
 * Returns the snapshots that are kept at any age, each with the reason.
 * @param stored oldest first
 */
export function exemptions(stored: readonly SnapshotInfo[]): Map<SnapshotInfo, string> {
  const reasons = new Map<SnapshotInfo, string>();
  const keepLast = (reason: string, fits: (info: SnapshotInfo) => boolean): void => {
    for (const last of lastOf(stored.filter((info) => info.records > 0 && fits(info))))
      if (!reasons.has(last)) reasons.set(last, reason);
  };
  const incidents = new Set(stored.flatMap((info) => info.incidents));
  for (const [grade, hasGrade] of Object.entries(GRADES)) {
    keepLast(`the newest ${grade}`, hasGrade);
    for (const incident of incidents)
      keepLast(
        `the last ${grade} before ${incident}`,
        (info) => hasGrade(info) && !info.incidents.includes(incident),
      );
  }
  // Consider the sites of all stored snapshots, because a site that later snapshots omit may still have its spare.
  for (const site of new Set(stored.flatMap(({ spares }) => Object.keys(spares))))
    for (const latest of lastOf(stored.filter(({ spares }) => Object.hasOwn(spares, site))))
      keepLast(
        `the newest whole one for the spare of ${site}`,
        (info) => info.isWhole && info.spares[site] === latest.spares[site],
      );
  return reasons;
}

type Times = Pick<SnapshotInfo, 'takenMs' | 'storedMs'>;

const agesInDays = (info: Times, newest: Times): number[] =>
  [newest.takenMs - info.takenMs, newest.storedMs - info.storedMs].map((ms) => ms / DAY_MS);

/**
 * Whether a snapshot is past its retention by both the nodes' clocks and the job's, so that one wrong clock deletes
 * nothing.
 */
export const isExpired = (info: Times, newest: Times, keepDays: number): boolean =>
  agesInDays(info, newest).every((days) => days > keepDays);

/**
 * Whether a snapshot that is still stored needs a person's attention. One clock is enough for that. The limit is a
 * day longer here, because the two clocks pass it at slightly different times.
 */
export const isOverdue = (info: SnapshotInfo, newest: SnapshotInfo, keepDays: number): boolean =>
  isExpired(info, newest, keepDays) ||
  agesInDays(info, newest).some((days) => days > keepDays + 1 || days < -1);
