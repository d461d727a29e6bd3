/**
 * The change feed of a store. Each peer reads a change soon after it was saved, and shows it again in its own
 * feed. So this remembers the latest changes, and reads rows only for older ones.
 */
import { equalBytes, type Id, LruCache } from '#protocol/base';
import type { Change, ChangePage, Proof, SlotRecord, Summary } from '#protocol/member';
import { tryVerify } from '#protocol/statements';
import { CACHED_MAX } from './record-cache.ts';
import { proofOf } from './row.ts';
import { summaryOf } from './summary.ts';
import type { ChangeRow, Rows, SealedRecord } from './tables.ts';

/** About 5 MB. In a repair, a peer may show a change minutes after this member has saved it. */
const SUMMARIES_MAX = 16_384;

/** Seals and unseals the parts of a row. `slotOf` and `proofIn` return undefined for unreadable data. */
export interface RowOpener {
  nameOf(slot: Id): Uint8Array;
  slotOf(name: Uint8Array): Id | undefined;
  proofIn(slot: Id, row: SealedRecord): Proof | undefined;
}

export class ChangeFeed {
  readonly #rows: Pick<Rows, 'latest' | 'changes' | 'slots'>;
  readonly #opener: RowOpener;
  /** The most recent changes, by cursor. */
  readonly #recent = new LruCache<number, Change>(CACHED_MAX);
  readonly #summaries = new LruCache<Id, Summary>(SUMMARIES_MAX);

  constructor(rows: Pick<Rows, 'latest' | 'changes' | 'slots'>, opener: RowOpener) {
    this.#rows = rows;
    this.#opener = opener;
  }

  /**
   * Runs `write`, and then caches the change. If the write fails, the row's content is unknown, so nothing is
   * cached.
   */
  async write(cursor: number, slot: Id, record: SlotRecord, write: () => Promise<void>): Promise<void> {
    this.#summaries.drop(slot);
    await write();
    const proof = proofOf(record);
    this.#recent.keep(cursor, { cursor, slot, proof });
    const isActivated = record.activeRegistration !== undefined && record.activationAck !== undefined;
    const summary = isActivated && tryVerify(() => summaryOf(proof));
    if (summary) this.#summaries.keep(slot, summary);
  }

  /** As `Store.savedSummary`. */
  summary(slot: Id): Summary | undefined {
    return this.#summaries.find(slot);
  }

  /** As `Store.changesAfter`. */
  async page(cursor: number, limit: number, brief: boolean): Promise<ChangePage> {
    // Read the head first, so that the second query sees everything up to it.
    const head = await this.#rows.latest();
    const rows = await this.#rows.changes(cursor, limit);
    const next = rows.at(-1)?.changed ?? cursor;
    const changes: Change[] = [];
    const unread: (ChangeRow & { readonly slot: Id })[] = [];
    for (const row of rows) {
      const recent = this.#recentChange(row);
      const slot = recent?.slot ?? this.#opener.slotOf(row.name);
      if (slot === undefined) continue;
      const summary = brief && this.summary(slot);
      if (summary) changes.push({ cursor: row.changed, slot, proof: {}, summary });
      else if (recent) changes.push(recent);
      else unread.push({ ...row, slot });
    }
    // Read from the database, because the record cache may be older than the cursor while a write is under
    // way.
    const records = await this.#rows.slots(unread.map(({ name }) => name));
    for (const [i, { changed, slot }] of unread.entries()) {
      const proof = records[i] && this.#opener.proofIn(slot, records[i]);
      if (proof) changes.push({ cursor: changed, slot, proof });
    }
    return {
      // A row with only this member's own votes has nothing to tell others.
      changes: changes
        .filter(({ proof, summary }) => summary !== undefined || Object.keys(proof).length > 0)
        .sort((a, b) => a.cursor - b.cursor),
      next,
      head: Math.max(head, next === cursor ? head : next),
    };
  }

  #recentChange({ name, changed }: ChangeRow): Change | undefined {
    const recent = this.#recent.find(changed);
    return recent && equalBytes(this.#opener.nameOf(recent.slot), name) ? recent : undefined;
  }
}
