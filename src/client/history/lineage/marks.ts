/**
 * Uses the marks (lineage markers) in a snapshot's data to decide which snapshots it descends from
 * (docs/spec/history.md, "Lineage").
 */
import { fail } from '#protocol/base';
import type { Catalogue } from '../catalogue.ts';
import { type Entry, heldBy, lineageOf, markOf } from '../entry.ts';
import { type Lineage, MARK_LENGTH } from '../format/record.ts';
import { nameAncestors, nameRivals } from './links.ts';

/**
 * How many marks a record keeps. The last one identifies the snapshot. The others reveal when a later backup has an
 * older copy of the data.
 */
const RECORDED_MARKS = 4;

/** Tells whether a snapshot has the current key, or this device has made or restored it. Any other may be a thief's. */
export type IsKnown = (entry: Entry) => boolean;

/** A snapshot that is about to be published. */
interface Candidate {
  readonly marks: readonly string[];
  readonly device: string;
  readonly isKnown: IsKnown;
  readonly replaces: readonly string[];
  /**
   * True if an item was unreadable. `replaces` is then ignored: the app may have merged that item from a
   * replaced snapshot, under any name.
   */
  readonly hasSkipped: boolean;
  /**
   * If true, `replaces` ends the protection only of the already protected snapshots that it names. Their
   * ancestors, and the snapshots in `holds`, stay protected.
   */
  readonly isExact: boolean;
  /** The ancestors to protect, because the snapshot has lost too much of their data. */
  readonly holds: readonly string[];
  /** The snapshot that the data was restored from. If it is from before a reset, it cannot be found by its mark. */
  readonly restoredFrom?: string | undefined;
}

/**
 * Validates the app's marks. Throws `malformed` if they are missing or invalid.
 * @returns a copy, because the app may add to its list while the backup waits
 */
export function parseMarks(marks: readonly string[] | undefined): readonly string[] {
  const { min, max } = MARK_LENGTH;
  const isMark = (mark: unknown): boolean =>
    typeof mark === 'string' && mark.length >= min && mark.length <= max;
  if (
    !Array.isArray(marks) ||
    marks.length === 0 ||
    !marks.every(isMark) ||
    new Set(marks).size < marks.length
  )
    fail(
      'malformed',
      `a backup needs "marks": a list of one or more different random strings of ${min} to ${max} characters`,
    );
  return [...marks];
}

/**
 * Refuses a last mark that another backup has used. Only the same device may repeat its backup, and only
 * until it has backed up later data.
 */
export function refuseUsedMark({ entries }: Catalogue, marks: readonly string[], device: string): void {
  const [last = ''] = marks.slice(-1);
  for (const entry of entries) {
    const lineage = lineageOf(entry);
    if (lineage?.marks?.includes(last) && (markOf(entry) !== last || lineage.device !== device))
      fail(
        'not-allowed',
        `the snapshot ${entry.id} has the last of these marks already: add a new mark, and copy the data again`,
      );
  }
}

/**
 * Returns the snapshots whose own mark is among these marks, the parent first.
 *
 * Limit: if a backup skipped the database, its snapshot holds the previous copy, which lacks the snapshot's mark.
 * Data that is restored from that snapshot does not lead back to it, so the snapshot stays listed as a separate
 * backup.
 * @param isKnown decides among snapshots with the same mark. (Attack: a thief makes a snapshot with the parent's
 *   mark.)
 */
export function ancestorsOf(
  { entries }: Catalogue,
  marks: readonly string[],
  isKnown: IsKnown = () => true,
): Entry[] {
  const positions = new Map<string | undefined, number>(marks.map((mark, at) => [mark, at]));
  return entries
    .map((entry, age) => ({ entry, age, at: positions.get(markOf(entry)) ?? -1 }))
    .filter(({ at }) => at >= 0)
    .sort(
      (first, second) =>
        second.at - first.at ||
        Number(isKnown(second.entry)) - Number(isKnown(first.entry)) ||
        first.age - second.age,
    )
    .map(({ entry }) => entry);
}

/** Lists the protected snapshots that a new one inherits from its parent. */
function heldByParents(catalogue: Catalogue, ancestors: readonly Entry[], isKnown: IsKnown): string[] {
  // If no snapshot with the parent's mark is known to be genuine, inherit from all of them. (Attack: a thief adds a
  // snapshot with the same mark that protects nothing.)
  const twins = ancestors.filter((ancestor) => markOf(ancestor) === markOf(ancestors[0]));
  const parents = twins.some(isKnown) ? twins.filter(isKnown) : twins;
  // From a parent under an earlier key, inherit only protected snapshots that the marks confirm as ancestors. Any
  // other is a head, and so needs no protection. (Attack: a thief lists another device's backup as protected, which
  // hides it, and later lets it expire.)
  return parents.flatMap(({ id }) =>
    heldBy(catalogue, [id]).filter(
      (held) => catalogue.keys.isCurrent(id) || ancestors.some((ancestor) => ancestor.id === held),
    ),
  );
}

export function lineageByMarks(catalogue: Catalogue, next: Candidate): Lineage {
  const { ancestry, records, tombstones, keys } = catalogue;
  const ancestors = ancestorsOf(catalogue, next.marks);
  const replaced = next.hasSkipped ? [] : next.replaces;
  const confirmed = next.isExact ? new Set(replaced) : ancestry.withAncestors(replaced);
  const stands = (id: string): boolean => !confirmed.has(id) || (next.isExact && next.holds.includes(id));
  // Keep protecting the snapshots that a replaced snapshot protected. Otherwise the person would never be
  // asked about them.
  const takenOver = heldBy(catalogue, next.isExact ? replaced.filter((id) => keys.isCurrent(id)) : []).filter(
    (id) => id !== next.restoredFrom && !ancestors.some((ancestor) => ancestor.id === id),
  );
  const inherited = heldByParents(catalogue, ancestors, next.isKnown);
  const held = [...new Set([...next.holds, ...inherited, ...takenOver])].filter(
    (id) => !tombstones.has(id) && stands(id),
  );
  const mayContinue = (id: string): boolean => records.has(id) && !held.includes(id);
  const grownFrom = [...ancestors.map(({ id }) => id), ...replaced];
  const direct = ancestry.tipsOf(grownFrom.filter(mayContinue));
  return {
    device: next.device,
    continues: nameAncestors(catalogue, direct).filter(mayContinue),
    rivals: nameRivals(catalogue, ancestry.withAncestors(direct)),
    marks: next.marks.slice(-RECORDED_MARKS),
    held,
  };
}
