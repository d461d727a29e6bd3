/** Which snapshots continue which, and so which is the default and which are its rivals (docs/spec/history.md). */
import type { SnapshotRecord } from '../format/record.ts';

type Size = Pick<SnapshotRecord, 'items' | 'bytes'>;

export const hasHalfOf = (next: Size, before: Size): boolean =>
  2 * next.items >= before.items && 2 * next.bytes >= before.bytes;

/** A former phone with release 0.5 must not take the default from its successor. */
const outgrows = (next: Size, before: SnapshotRecord): boolean =>
  before.lineage === undefined
    ? hasHalfOf(next, before)
    : next.items >= before.items && next.bytes >= before.bytes;

export class Ancestry {
  /** Undefined if no snapshot that was once the default is left. */
  readonly defaultId: string | undefined;
  /** The snapshots that nothing continues, the newest first. */
  readonly heads: readonly string[];
  /** For each snapshot that only seems to be continued, the one of release 0.5 that follows it. */
  readonly guessedSuccessors = new Map<string, string>();
  readonly #continues = new Map<string, readonly string[]>();

  /** @param records of the trusted snapshots, the oldest first */
  constructor(records: ReadonlyMap<string, SnapshotRecord>) {
    const heads = new Set<string>();
    let lastWithoutLineage: string | undefined;
    for (const [id, record] of records) {
      const { lineage } = record;
      // Of release 0.5, only the sizes are known.
      const follows = (other: string): boolean => hasHalfOf(record, records.get(other) as Size);
      const continues =
        lineage?.continues ?? (lastWithoutLineage ? [lastWithoutLineage].filter(follows) : []);
      const claimsDefault =
        lineage?.isDefault ??
        (this.defaultId === undefined || outgrows(record, records.get(this.defaultId) as SnapshotRecord));
      if (claimsDefault || continues.includes(this.defaultId ?? '')) this.defaultId = id;
      if (lineage === undefined) lastWithoutLineage = id;
      if (lineage !== undefined) this.#continues.set(id, continues);
      else for (const before of continues) this.guessedSuccessors.set(before, id);
      for (const ancestor of continues) heads.delete(ancestor);
      heads.add(id);
    }
    this.heads = [...heads].reverse();
  }

  /** As its record names them, the parent first. They may have been pruned. */
  continuedBy(id: string): readonly string[] {
    return this.#continues.get(id) ?? [];
  }

  /** @returns those of them that none before it continues */
  tipsOf(ids: readonly string[]): string[] {
    const tips: string[] = [];
    let covered: ReadonlySet<string> = new Set();
    for (const id of ids) {
      if (covered.has(id)) continue;
      tips.push(id);
      covered = this.withAncestors(tips);
    }
    return tips;
  }

  /** @returns these and all that they continue, the nearest first */
  withAncestors(ids: readonly string[]): ReadonlySet<string> {
    const found = new Set(ids);
    for (const id of found) for (const ancestor of this.continuedBy(id)) found.add(ancestor);
    return found;
  }
}
