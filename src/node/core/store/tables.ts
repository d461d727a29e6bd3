/**
 * The rows of a store, as a database holds them. records.ts makes a store of them. sqlite.ts keeps them in a
 * folder, and postgres/postgres.ts in a database that several hosts reach.
 *
 * All values that reveal anything about an account are sealed before they come here (sealer.ts), so rows can
 * be copied from one database to another without the token.
 */
import type { HoldfastError } from '#protocol/base';

type Blob = Uint8Array;

export interface SealedRecord {
  readonly proof: Blob;
  readonly own: Blob;
  /** What guesses changed since `proof` and `own` were written (sealed-record.ts). */
  readonly guesses?: Blob | null;
}

export interface SlotRow extends SealedRecord {
  readonly name: Blob;
  /** The cursor for catch-up. It increases over all slots. */
  readonly changed: number;
  /** Set for the few slots that wait for a lock or an erasure. */
  readonly due: Blob | null;
}

export type Write =
  /**
   * Writes a slot's row. `changed` is a new cursor, which is stored only if the proof changed, so peers fetch
   * each slot's latest proof once. If `proof` is empty, the stored `proof` and `own` are kept, and `changed`
   * is stored unless it is 0.
   */
  | ({ readonly kind: 'slot' } & SlotRow)
  /** Does nothing if the sequence is not higher than the known one. */
  | { readonly kind: 'saw'; readonly node: Blob; readonly sequence: Blob; readonly signed: Blob }
  | { readonly kind: 'cursor'; readonly node: Blob; readonly cursor: number }
  | { readonly kind: 'bundle'; readonly bundle: string }
  /** A known text, sealed with the token. It shows which token the store belongs to. */
  | { readonly kind: 'mark'; readonly mark: Blob }
  /**
   * Does nothing if this position in the ring buffer has a later notice. `notice` is null once it was
   * delivered (outbox.ts).
   */
  | ({ readonly kind: 'notice'; readonly notice: Blob | null } & NoticePosition);

interface NoticePosition {
  /** The sealed name of the tenant. */
  readonly queue: Blob;
  /** The index in the ring buffer. The column has this name. */
  readonly place: number;
  readonly number: number;
}

export interface NoticeRow extends Omit<NoticePosition, 'queue'> {
  readonly notice: Blob;
}

/** The notices of one tenant. */
export interface RingRow {
  readonly queue: Blob;
  /** The highest number so far. */
  readonly latest: number;
  /** The lowest number of a pending notice. */
  readonly waiting: number | null;
}

/** What is known of another member. */
export interface MemberRow {
  readonly node: Blob;
  /** The highest sequence that was seen, and the sealed statement that proves it. */
  readonly sequence: Blob;
  readonly signed: Blob | null;
  readonly cursor: number;
}

export interface Tables {
  /** Resolves with the reason when nothing can be written any more, except by another process. */
  readonly ended: Promise<HoldfastError>;
  /**
   * Check this before you answer from memory. If it is false, another process may have changed the rows
   * since.
   */
  readonly isCurrent: boolean;
  /** Whether recent writes failed because the disk is full. Reads still work. */
  readonly isFull: boolean;
  /** Returns one record for each name, in the same order. */
  slots(names: readonly Blob[]): Promise<readonly (SealedRecord | undefined)[]>;
  /** Returns the highest cursor; 0 for none. */
  latest(): Promise<number>;
  /** In the order of their cursors. */
  changes(after: number, limit: number): Promise<readonly SlotRow[]>;
  /** In ascending order. @param after empty for the start */
  names(after: Blob, limit: number): Promise<readonly Blob[]>;
  due(): Promise<readonly Pick<SlotRow, 'name' | 'due'>[]>;
  members(): Promise<readonly MemberRow[]>;
  rings(): Promise<readonly RingRow[]>;
  /** Returns pending notices, ordered by number. */
  notices(queue: Blob, after: number, limit: number): Promise<readonly NoticeRow[]>;
  bundle(): Promise<string | undefined>;
  mark(): Promise<Blob | undefined>;
  count(): Promise<number>;
  /** Whether the node must read the records of the others before it votes (replication/healing.ts). */
  isHealing(): Promise<boolean>;
  keepHealing(isHealing: boolean): Promise<void>;
  /**
   * Writes everything in one transaction, and resolves when it is durable.
   * @throws `overloaded` if nothing was written and a later try may succeed; `alarm` if the database fails,
   *   and for every later write
   */
  write(writes: readonly Write[]): Promise<void>;
  /** Closes, and makes sure that no node starts from these rows again. */
  retire(): Promise<void>;
  /** Flushes pending writes, and then closes. It may be called again. */
  close(): Promise<void>;
}

/** What the core needs of the tables. It reaches them through the server (socket/server-link.ts). */
export interface Rows
  extends Omit<Tables, 'ended' | 'isHealing' | 'keepHealing' | 'retire' | 'changes' | 'due'> {
  changes(after: number, limit: number): Promise<readonly ChangeRow[]>;
  due(): Promise<Iterable<DueRow> | AsyncIterable<DueRow>>;
}

export type ChangeRow = Pick<SlotRow, 'name' | 'changed'>;
type DueRow = Pick<SlotRow, 'name' | 'due'>;
