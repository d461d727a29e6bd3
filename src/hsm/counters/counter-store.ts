/**
 * The counter store of an open token: it decides which commits to accept, and records the node's status. A
 * `Backend` persists the writes: in the token (pages/page-store.ts), or on disk with a Merkle root in the
 * token (src/hsm/counters/tree). Only one writer thread (src/hsm/pkcs11/worker.ts) calls it.
 */

import { randomBytes } from 'node:crypto';
import { alarm, assert, fail, HoldfastError, type Id, LruCache, toHex } from '#protocol/base';
import type { Counters } from '#protocol/votes';
import { Census, type Unlisted } from './census.ts';
import { decrease, encodeCounters, isReset, KEY_BYTES } from './entry.ts';
import { ALL_VOUCHED } from './objects.ts';
import { type Commit, startOf } from './pages/journal.ts';

/**
 * Number of slots whose keys are cached. Each key may be a MAC by the token, and one exchange with a client
 * needs it several times.
 */
const KEYS_CACHED = 16_384;
/** Maximum number of commits in one write. */
export const COMMITS_MAX = 256;

/** The node's status, which the store records beside the counters. */
export interface NodeStatus {
  /** The last sequence that is durable. */
  readonly sequence: bigint;
  readonly quarantined: boolean;
  /** Number of the latest fleet entry that readmitted members; 0 for none. */
  readonly readmitted: number;
  /**
   * The sequence found at the first start since the other members last vouched for this token; `ALL_VOUCHED`
   * if they have done so since the last start.
   */
  readonly vouched: bigint;
}

/**
 * One durable write to the store. Without commits, it records a start of the node, or a change of its voting
 * status.
 */
export interface Write {
  readonly first: bigint;
  readonly commits?: readonly Commit[];
  /** Whether the node enters quarantine. With `readmitted`: whether it stays in quarantine. */
  readonly quarantine?: boolean;
  /** Number of the fleet entry that readmits members. */
  readonly readmitted?: number;
}

/** Keeps the counters and the `NodeStatus`. If a write fails, the store must be reopened and verified again. */
export interface Backend {
  /** Whether there is space for new slots. Existing slots always keep their place. */
  readonly hasRoom: boolean;
  /** How much of the token's room for slots is used, from 0 to 1. Absent if the token sets no limit. */
  readonly fillRatio?: number | undefined;
  /** Number of slots that have counters. */
  readonly slots: number;
  /** The key of a slot: 16 bytes. */
  keyOf(slot: Id): Uint8Array;
  /** The store's id, if the token computes each slot's key as a MAC (slot-keys.ts). Otherwise undefined. */
  readonly macsSlotsWith?: Uint8Array | undefined;
  /** Returns `NEW_COUNTERS` for an unknown slot. */
  read(key: Uint8Array): Counters;
  /**
   * Yields for each slot the last 12 bytes of its key, and its counters (entry.ts). Writes may happen during the
   * iteration, but a slot that existed at its start is never missed.
   */
  entries(): Iterator<Uint8Array>;
  /**
   * Reserves space for a new slot.
   * @param reserved the reservations that the same batch has already made, by page index
   * @throws `token-full`
   */
  reserve(key: Uint8Array, reserved: Map<number, number>): void;
  /**
   * Chooses the number of a new start, and makes sure that no late write of an earlier start can take
   * precedence over it.
   * @returns at least `lowest`
   */
  fence(lowest: bigint): bigint;
  /** Returns once the write is durable and this process has checked that it still owns the store. */
  append(written: Write, status: NodeStatus): void;
  /** Does one step of background work. @returns whether there is more to do */
  compact(): boolean;
  close(): void;
}

/** The state of the store, which the worker sends back after each batch of calls. */
export interface CounterState extends NodeStatus, Pick<Backend, 'macsSlotsWith' | 'fillRatio'> {
  readonly foundSequence: bigint;
  /**
   * The commit sequence that the token held at the first start since the other members last vouched for it. Equals
   * `foundSequence` if they have vouched since the last start.
   */
  readonly vouchedSequence: bigint;
  readonly hasRoom: boolean;
  /** Number of slots that have counters. */
  readonly slots: number;
  /** Number of objects that a crash had left incomplete (torn), and that were destroyed at the start. */
  readonly tornFound: number;
}

/** The facts that are known when a store is opened. */
export interface Opened {
  /** The last sequence that this process knows to be durable, if it opens the token again after losing it. */
  readonly knownSequence: bigint;
  readonly tornFound: number;
}

export class CounterStore {
  readonly #backend: Backend;
  readonly #found: Pick<CounterState, 'foundSequence' | 'vouchedSequence' | 'tornFound'>;
  readonly #keys = new LruCache<Id, Uint8Array>(KEYS_CACHED);
  /** The running censuses (census.ts), by the id of the member that asked for a list of counters. */
  readonly #censuses = new Map<Id, Census>();
  #status: NodeStatus;
  /**
   * True during a write. If a write fails, it stays true: nobody knows what the token holds, and the store must be
   * reopened and verified.
   */
  #interrupted = false;

  /** @param found the node's status as read from the backend */
  constructor(backend: Backend, found: NodeStatus, { knownSequence, tornFound }: Opened) {
    const { sequence, quarantined, readmitted } = found;
    const vouchedSequence = found.vouched === ALL_VOUCHED ? sequence : found.vouched;
    this.#backend = backend;
    this.#found = { foundSequence: sequence, vouchedSequence, tornFound };
    // `vouched` is written in the same object as the start. Otherwise a second start would treat the first
    // one as vouched for. If this process only opens the token again, it knows that nothing is missing.
    this.#status = {
      sequence,
      quarantined,
      readmitted,
      vouched: knownSequence > 0n ? found.vouched : vouchedSequence,
    };
  }

  /**
   * Durably records a new start. Its number is higher than that of every start in the token, and that of
   * `above`.
   */
  restart(above: bigint): void {
    this.#requireUninterrupted();
    const { sequence } = this.#status;
    const latest = startOf(above) > startOf(sequence) ? startOf(above) : startOf(sequence);
    const start = this.#guarded(() => this.#backend.fence(latest + 1n));
    // A token that was rolled back repeats a start number. The random part tells the two starts apart
    // (rejoin.ts).
    const first = (start << 32n) | BigInt(randomBytes(4).readUInt32BE() >>> 1);
    this.#append({ first }, { sequence: first });
  }

  get state(): CounterState {
    const { hasRoom, fillRatio, slots, macsSlotsWith } = this.#backend;
    return { ...this.#found, ...this.#status, hasRoom, fillRatio, slots, macsSlotsWith };
  }

  /** @param mac the slot's MAC, if another session has made it already */
  read(slot: Id, mac?: Uint8Array): Counters {
    this.#requireUninterrupted();
    if (mac !== undefined) this.#keys.keep(slot, mac.subarray(0, KEY_BYTES));
    return this.#backend.read(this.#keyOf(slot));
  }

  /**
   * Makes all commits durable with one write to the token. A refused commit does not affect the others.
   * @returns for each commit its sequence or an error: `alarm` if a counter would decrease, `token-full` or
   *   `malformed`
   */
  commit(commits: readonly { readonly slot: Id; readonly counters: Counters }[]): (bigint | HoldfastError)[] {
    this.#requireUninterrupted();
    const staged = new Map<string, Counters>();
    const counted: Commit[] = [];
    const reserved = new Map<number, number>();
    const results = commits.map(({ slot, counters }) => {
      try {
        const key = this.#keyOf(slot);
        const name = toHex(key);
        encodeCounters(counters);
        const before = staged.get(name) ?? this.#backend.read(key);
        const backwards = decrease(before, counters);
        if (backwards !== undefined && !(this.#status.quarantined && isReset(counters)))
          alarm('a counter must never go back', { counter: backwards });
        if (!staged.has(name)) this.#backend.reserve(key, reserved);
        const sequence = this.#next(BigInt(counted.length));
        // A slot that is created during a census (census.ts) counts as listed. It has no earlier counts to
        // report, and the listing may have passed its position already, so it would look like a slot that the
        // server left out.
        if (before.voted === 0) for (const census of this.#censuses.values()) census.list(key);
        staged.set(name, counters);
        counted.push({ key, counters, sequence });
        return sequence;
      } catch (error) {
        if (error instanceof HoldfastError) return error;
        throw error;
      }
    });
    const first = counted[0];
    const last = counted.at(-1);
    if (first === undefined || last === undefined) return results;
    this.#append({ first: first.sequence, commits: counted }, { sequence: last.sequence });
    return results;
  }

  /** Begins a census (census.ts), in place of an earlier one of this name. */
  beginCensus(name: Id): void {
    this.#censuses.set(name, new Census(this.#backend.entries()));
  }

  /** Reads slots, and notes in the census that they are listed. */
  list(name: Id, slots: readonly Id[]): Counters[] {
    const census = this.#census(name);
    return slots.map((slot) => {
      census.list(this.#keyOf(slot));
      return this.read(slot);
    });
  }

  /**
   * Does one step of the census's search for unlisted entries.
   * @returns the result, which ends the census; undefined until then
   */
  unlisted(name: Id): Unlisted | undefined {
    const census = this.#census(name);
    // Remove the census during the step. If the step throws, it must not continue, because its result would
    // look complete.
    this.#censuses.delete(name);
    const found = census.step();
    if (found === undefined) this.#censuses.set(name, census);
    return found;
  }

  #census(name: Id): Census {
    this.#requireUninterrupted();
    return this.#censuses.get(name) ?? fail('not-found', 'the token was opened again during a census');
  }

  /** Ends the quarantine after a resynchronisation. Durable. */
  endQuarantine(): void {
    this.#requireUninterrupted();
    if (this.#status.quarantined) this.#record({}, { quarantined: false });
  }

  /** Puts the node into quarantine, until it resynchronises or a fleet entry readmits it. Durable. */
  quarantine(): void {
    this.#requireUninterrupted();
    if (!this.#status.quarantined) this.#record({ quarantine: true }, { quarantined: true });
  }

  /**
   * Records that a fleet entry readmits members. Durable. Each entry counts once.
   * @param lifts whether the entry readmits this node
   */
  readmit(entry: number, lifts: boolean): void {
    this.#requireUninterrupted();
    if (entry <= this.#status.readmitted) return;
    const quarantined = this.#status.quarantined && !lifts;
    this.#record({ quarantine: quarantined, readmitted: entry }, { quarantined, readmitted: entry });
  }

  /** Records that the other members vouch for everything in this token so far. Durable. */
  vouch(): void {
    this.#requireUninterrupted();
    if (this.#status.vouched !== ALL_VOUCHED) this.#record({}, { vouched: ALL_VOUCHED });
  }

  /** Does one step of background work. @returns whether there is more to do */
  compact(): boolean {
    this.#requireUninterrupted();
    return this.#guarded(() => this.#backend.compact());
  }

  close(): void {
    this.#backend.close();
  }

  #keyOf(slot: Id): Uint8Array {
    return this.#keys.get(slot, () => this.#backend.keyOf(slot));
  }

  #next(ahead: bigint): bigint {
    const { sequence } = this.#status;
    const next = sequence + 1n + ahead;
    return startOf(next) === startOf(sequence)
      ? next
      : alarm('the commit numbers of this start are used up: start again');
  }

  #record(written: Omit<Write, 'first'>, change: Partial<NodeStatus>): void {
    const sequence = this.#next(0n);
    this.#append({ ...written, first: sequence }, { ...change, sequence });
  }

  #append(written: Write, change: Partial<NodeStatus>): void {
    const status = { ...this.#status, ...change };
    this.#guarded(() => this.#backend.append(written, status));
    this.#status = status;
  }

  #guarded<T>(write: () => T): T {
    assert(!this.#interrupted, 'no write was interrupted');
    this.#interrupted = true;
    const result = write();
    this.#interrupted = false;
    return result;
  }

  #requireUninterrupted(): void {
    if (this.#interrupted)
      fail('token-unavailable', 'a write to the token was interrupted: the counters must be proven again');
  }
}
