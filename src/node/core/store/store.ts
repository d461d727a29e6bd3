/**
 * The interface of a member's store: its records, and what it saw of other members. records.ts implements it.
 * Somebody who controls the store can make the member forget, and then it refuses until it has caught up.
 * They gain nothing else: all counters are in the token, and records are self-authenticating or are checked
 * against the token.
 *
 * Somebody who has the disk without the token learns how many rows there are, how large they are, and which
 * changed last (sealer.ts).
 *
 * Data is durable when the promise of a write resolves. Rows that cannot be read are reported and treated as
 * lost, and catch-up restores them.
 */
import type { Id } from '#protocol/base';
import type { ChangePage, Evidence, SlotRecord, Summary } from '#protocol/member';
import type { Signed } from '#protocol/statements';
import type { Notice } from './outbox.ts';

/** The parts of a member's statement that are kept. */
export type Seen = Pick<Evidence, 'node' | 'sequence' | 'by'>;

/**
 * A page of records in ascending order of slots, so that several members' inventories can be compared without
 * holding any of them in memory.
 */
export interface RecordPage {
  readonly records: readonly { readonly slot: Id; readonly record: SlotRecord }[];
  /** The slot after which the next page starts; absent on the last page. */
  readonly next?: Id;
}

export interface Store {
  /**
   * False while its database does not answer. Reads and writes then wait, or fail with `store-unavailable`.
   */
  readonly answers: boolean;
  /** Whether its disk is full. Writes then fail with `overloaded`. */
  readonly isFull: boolean;
  load(slot: Id): Promise<SlotRecord | undefined>;
  /** Hashes the sealed rows of these slots. The result changes whenever one of their records does. */
  digest(slots: readonly Id[]): Promise<Id>;
  /**
   * @param dueMs when a task must look at this slot, in milliseconds since 1970; undefined for never
   * @param notice goes to the tenant's service, and is durable when the record is
   * @throws `overloaded` if too many writes wait; then nothing was written
   */
  save(slot: Id, record: SlotRecord, dueMs?: number, notice?: Notice): Promise<void>;
  /** Makes an empty store number its changes from above this cursor. */
  beginFeedAt(cursor: number): void;
  /**
   * Returns slots whose proof changed after this cursor; 0 for all.
   * @param brief lets a change have its summary in place of its proof
   */
  changesAfter(cursor: number, limit: number, brief?: boolean): Promise<ChangePage>;
  /** Returns the summary of a slot's proof, if this process saved it lately, and its activation is complete. */
  savedSummary?(slot: Id): Summary | undefined;
  /**
   * Returns records in the order of their slots, without unreadable ones. @param after undefined for the
   * start
   */
  recordsAfter(after: Id | undefined, limit: number): Promise<RecordPage>;
  /** Returns the highest commit sequence seen from a member; 0 for none. */
  seen(node: Id): Promise<bigint>;
  /** Keeps the highest sequence of each member, with the statement that proves it. */
  saw(evidence: readonly Seen[]): Promise<void>;
  /** Returns all statements that `saw` has kept. They are not verified again. */
  memory(): Promise<readonly Signed[]>;
  /** Returns the cursor up to which this node has learned a peer's changes; 0 for the start. */
  cursor(peer: Id): Promise<number>;
  keepCursor(peer: Id, cursor: number): Promise<void>;
  /** Returns the served bundle as text. It is not verified again. */
  bundle(): Promise<string | undefined>;
  keepBundle(text: string): Promise<void>;
  /** Returns slots that are due at this time, the earliest first. */
  due(nowMs: number, limit: number): Promise<readonly Id[]>;
  /** Returns the earliest due time. */
  nextDueMs(): Promise<number | undefined>;
  /** Changes the due time until the next start, which restores the saved one. */
  postpone(slot: Id, dueMs: number): Promise<void>;
  /**
   * Returns how many accounts of this tenant have a record under a passcode, deleted ones included. The first
   * call reads all records, about a minute for a million.
   */
  accounts(tenant: string): Promise<number>;
  /** `accounts` has each tenant's number of accounts, once they are counted. */
  counts(): Promise<{
    readonly slots: number;
    readonly due: number;
    readonly accounts?: ReadonlyMap<string, number>;
  }>;
  /** Flushes pending writes, and then closes. */
  close(): Promise<void>;
}

/**
 * Called for data that cannot be read and counts as lost. @param slot undefined if the slot is unknown too
 */
export type OnUnreadable = (slot: Id | undefined, why: string) => void;
