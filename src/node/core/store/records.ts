/**
 * The store of a member, over the rows of any database (tables.ts). It seals and opens records, and keeps in
 * memory what only this process can change: recently used records, what is known of the other members, and
 * the order of slots.
 *
 * Only one process may use a store. Callers keep the calls of a slot in order, so a slot always reads its own
 * writes.
 */

import { setImmediate } from 'node:timers/promises';
import {
  type Code,
  equalBytes,
  fail,
  fromUtf8,
  HoldfastError,
  type Id,
  idFromBytes,
  idToBytes,
  utf8,
} from '#protocol/base';
import { u64 } from '#protocol/fields';
import { type ChangePage, decodeEvidence, type SlotRecord, type Summary } from '#protocol/member';
import type { Signed } from '#protocol/statements';
import { ChangeFeed } from './change-feed.ts';
import { MemoryIndex } from './memory-index.ts';
import { type Notice, Outbox } from './outbox.ts';
import { packStatement, unpackStatement } from './packed-statement.ts';
import { type Found, RecordCache } from './record-cache.ts';
import { addressIn } from './row.ts';
import { digestOfRows, RecordSealer } from './sealed-record.ts';
import { Sealer, type Tag } from './sealer.ts';
import type { OnUnreadable, RecordPage, Seen, Store } from './store.ts';
import type { MemberRow, Rows, SlotRow, Write } from './tables.ts';

/** Number of names to open before other work gets a turn. It takes a few milliseconds. */
const NAMES_AT_ONCE = 512;

/**
 * @param tables closed with the store, and if this fails
 * @param tag the token's MAC, which derives the keys for sealing
 * @throws as `read`
 */
export async function openRecords(
  tables: Rows,
  tag: Tag,
  onUnreadable: OnUnreadable,
): Promise<StoreWithOutbox> {
  try {
    const records = new Records(tables, await Sealer.by(tag), onUnreadable);
    await records.read();
    return records;
  } catch (error) {
    await tables.close();
    throw error;
  }
}

export interface StoreWithOutbox extends Store {
  readonly outbox: Outbox;
  /**
   * Reloads the rows after a new server has connected. What this process remembers of other members is kept,
   * and is written back if the rows lack it.
   * @throws `configuration` if another token sealed the rows. The node could read nothing, and would treat
   * its memory as lost.
   */
  read(): Promise<void>;
}

/** What is known of another member. */
interface MemberState {
  readonly sequence: bigint;
  readonly by?: Signed;
  readonly cursor: number;
}

const UNKNOWN: MemberState = { sequence: 0n, cursor: 0 };

class Records implements StoreWithOutbox {
  readonly outbox: Outbox;
  readonly #tables: Rows;
  readonly #sealer: Sealer;
  readonly #records: RecordSealer;
  readonly #onUnreadable: OnUnreadable;
  #index = new MemoryIndex();
  /**
   * Resolves when all slots are in `#index`. It is set by the first request for an inventory. From then on,
   * `save` adds new slots to the index.
   */
  #indexed: Promise<void> | undefined;
  /**
   * The number of accounts of each tenant. It is set by the first call of `accounts`. From then on, `save`
   * counts each new account.
   */
  #counted: Promise<Map<string, number>> | undefined;
  /** The result of `#counted`, once all records are read. */
  #accounts: ReadonlyMap<string, number> | undefined;
  /** The highest cursor that was given to a slot. */
  #latest = 0;
  #cache = new RecordCache((slots) => this.#read(slots));
  #feed: ChangeFeed;
  #members = new Map<Id, MemberState>();

  constructor(tables: Rows, sealer: Sealer, onUnreadable: OnUnreadable) {
    this.#tables = tables;
    this.#sealer = sealer;
    this.#records = new RecordSealer(sealer);
    this.outbox = new Outbox(tables, sealer);
    this.#onUnreadable = onUnreadable;
    this.#feed = this.#newFeed();
  }

  async read(): Promise<void> {
    const mark = this.#sealer.seal('store', new Uint8Array());
    const known = await this.#tables.mark();
    if (known === undefined) await this.#tables.write([{ kind: 'mark', mark }]);
    else if (!equalBytes(known, mark))
      fail(
        'configuration',
        "the store was sealed by another token: this is another node's store, or another node's token",
      );
    this.#index.close();
    this.#index = new MemoryIndex();
    this.#cache = new RecordCache((slots) => this.#read(slots));
    this.#feed = this.#newFeed();
    this.#indexed = this.#counted = this.#accounts = undefined;
    this.#latest = await this.#tables.latest();
    for await (const row of await this.#tables.due()) {
      const slot = this.#slotOf(row.name);
      if (slot !== undefined)
        this.#readable(slot, () => this.#index.setDue(slot, Number(this.#open('due', slot, row.due))));
    }
    await this.#readMembers();
    await this.outbox.read();
  }

  async #readMembers(): Promise<void> {
    const rows = await this.#tables.members();
    const stored = new Map(rows.map((row) => [idFromBytes(row.node), this.#knownOf(row)]));
    const newer = [...this.#members].flatMap(([node, { sequence, by }]) =>
      by !== undefined && sequence > (stored.get(node)?.sequence ?? 0n) ? [{ node, sequence, by }] : [],
    );
    for (const { node, ...seen } of newer)
      stored.set(node, { ...seen, cursor: stored.get(node)?.cursor ?? 0 });
    this.#members = stored;
    if (newer.length > 0) await this.#tables.write(newer.map((seen) => this.#rowOf(seen)));
  }

  get answers(): boolean {
    return this.#tables.isCurrent;
  }

  get isFull(): boolean {
    return this.#tables.isFull;
  }

  #requireCurrent(): void {
    if (!this.#tables.isCurrent) fail('store-unavailable', 'the database of the store does not answer');
  }

  async load(slot: Id): Promise<SlotRecord | undefined> {
    this.#requireCurrent();
    return this.#cache.load(slot);
  }

  async digest(slots: readonly Id[]): Promise<Id> {
    this.#requireCurrent();
    return digestOfRows(await this.#tables.slots(slots.map((slot) => this.#sealer.nameOf(slot))));
  }

  async save(slot: Id, record: SlotRecord, dueMs?: number, notice?: Notice): Promise<void> {
    const { tenant, method } = record.place;
    // Wait until a running count has read its last record, so that no account is counted twice.
    const counted = method.kind === 'passcode' && (await this.#counted);
    const isNew = counted && (await this.load(slot)) === undefined;
    const stored = this.#cache.find(slot);
    const sealed = this.#records.seal(slot, record, stored);
    const keepsProof =
      sealed.guesses && record.attempt === stored?.attempt && record.confirmation === stored?.confirmation;
    this.#latest += 1;
    const row: SlotRow = {
      name: this.#sealer.nameOf(slot),
      ...sealed,
      changed: keepsProof ? 0 : this.#latest,
      due: dueMs === undefined ? null : this.#sealer.seal(`due ${slot}`, utf8(`${dueMs}`)),
    };
    const queued = notice && this.outbox.add(notice);
    const write = (): Promise<void> =>
      this.#cache.write(slot, record, () =>
        this.#tables.write([{ kind: 'slot', ...row }, ...(queued ? [queued.write] : [])]),
      );
    await (keepsProof ? write() : this.#feed.write(row.changed, slot, record, write));
    queued?.written();
    if (isNew) counted.set(tenant, (counted.get(tenant) ?? 0) + 1);
    this.#index.setDue(slot, dueMs);
    if (this.#indexed !== undefined) this.#index.add([slot]);
  }

  async #read(slots: readonly Id[]): Promise<readonly Found[]> {
    const rows = await this.#tables.slots(slots.map((slot) => this.#sealer.nameOf(slot)));
    return slots.map((slot, i) => {
      const row = rows[i];
      return row ? this.#readable(slot, () => this.#records.open(slot, row)) : 'empty';
    });
  }

  beginFeedAt(cursor: number): void {
    this.#latest ||= cursor;
  }

  changesAfter(cursor: number, limit: number, brief = false): Promise<ChangePage> {
    return this.#feed.page(cursor, limit, brief);
  }

  savedSummary(slot: Id): Summary | undefined {
    this.#requireCurrent();
    return this.#feed.summary(slot);
  }

  async recordsAfter(after: Id | undefined, limit: number): Promise<RecordPage> {
    this.#indexed ??= this.#indexAll().catch((error) => {
      this.#indexed = undefined;
      throw error;
    });
    await this.#indexed;
    const slots = this.#index.slotsAfter(after, limit);
    const found = await this.#read(slots);
    const records = slots.flatMap((slot, i) => {
      const record = found[i];
      return typeof record === 'object' ? [{ slot, record }] : [];
    });
    const last = slots.length === limit ? slots.at(-1) : undefined;
    return { records, ...(last && { next: last }) };
  }

  /**
   * Adds all slots to the in-memory index, which sorts them. The rows are ordered by their sealed names, and
   * that order differs between nodes.
   */
  async #indexAll(): Promise<void> {
    for await (const names of this.#names())
      this.#index.add(names.flatMap((name) => this.#slotOf(name) ?? []));
  }

  /** Returns the names of all rows, many at a time. */
  async *#names(): AsyncGenerator<readonly Uint8Array[]> {
    let after: Uint8Array | undefined = new Uint8Array();
    while (after !== undefined) {
      const names = await this.#tables.names(after, NAMES_AT_ONCE);
      yield names;
      after = names.length < NAMES_AT_ONCE ? undefined : names.at(-1);
      await setImmediate();
    }
  }

  async accounts(tenant: string): Promise<number> {
    this.#counted ??= this.#countAccounts().catch((error) => {
      this.#counted = undefined;
      throw error;
    });
    return (await this.#counted).get(tenant) ?? 0;
  }

  async #countAccounts(): Promise<Map<string, number>> {
    const accounts = new Map<string, number>();
    for await (const names of this.#names()) {
      const rows = await this.#tables.slots(names);
      for (const [i, name] of names.entries()) {
        const slot = this.#slotOf(name);
        const own = rows[i]?.own;
        const address = slot && own && this.#readable(slot, () => addressIn(this.#open('own', slot, own)));
        if (address?.method.kind === 'passcode')
          accounts.set(address.tenant, (accounts.get(address.tenant) ?? 0) + 1);
      }
    }
    this.#accounts = accounts;
    return accounts;
  }

  async seen(node: Id): Promise<bigint> {
    this.#requireCurrent();
    return this.#known(node).sequence;
  }

  async saw(evidence: readonly Seen[]): Promise<void> {
    const newer = evidence.filter(({ node, sequence }) => sequence > this.#known(node).sequence);
    if (newer.length === 0) return;
    await this.#tables.write(newer.map((seen) => this.#rowOf(seen)));
    // Update the in-memory state only after the write is durable, because callers act on it.
    for (const { node, sequence, by } of newer) {
      const known = this.#known(node);
      if (sequence > known.sequence) this.#members.set(node, { ...known, sequence, by });
    }
  }

  async memory(): Promise<readonly Signed[]> {
    this.#requireCurrent();
    return [...this.#members.values()].flatMap(({ by }) => by ?? []);
  }

  async cursor(peer: Id): Promise<number> {
    return this.#known(peer).cursor;
  }

  async keepCursor(peer: Id, cursor: number): Promise<void> {
    await this.#tables.write([{ kind: 'cursor', node: idToBytes(peer), cursor }]);
    this.#members.set(peer, { ...this.#known(peer), cursor });
  }

  bundle(): Promise<string | undefined> {
    return this.#tables.bundle();
  }

  keepBundle(text: string): Promise<void> {
    return this.#tables.write([{ kind: 'bundle', bundle: text }]);
  }

  async due(nowMs: number, limit: number): Promise<readonly Id[]> {
    return this.#index.due(nowMs, limit);
  }

  async nextDueMs(): Promise<number | undefined> {
    return this.#index.waiting.nextMs;
  }

  async postpone(slot: Id, dueMs: number): Promise<void> {
    this.#index.postpone(slot, dueMs);
  }

  async counts(): Promise<{ slots: number; due: number }> {
    const accounts = this.#accounts;
    return { slots: await this.#tables.count(), due: this.#index.waiting.due, ...(accounts && { accounts }) };
  }

  async close(): Promise<void> {
    await this.#tables.close();
    this.#index.close();
  }

  /** Callers only ask for nodes of the fleet, so the map stays small. */
  #known(node: Id): MemberState {
    return this.#members.get(node) ?? UNKNOWN;
  }

  #rowOf({ node, sequence, by }: Seen): Write {
    // Sealed because a vote names its slot.
    const signed = this.#sealer.seal(`signed ${node}`, packStatement(by));
    return { kind: 'saw', node: idToBytes(node), sequence: u64.write(sequence), signed };
  }

  /**
   * Takes the sequence from the sealed statement, because its column is in clear. (Attack: the server names a
   * huge one, and this member remembers no further vote of that node.)
   */
  #knownOf({ node, signed, cursor }: MemberRow): MemberState {
    const seen =
      signed &&
      this.#readable(undefined, () =>
        decodeEvidence(unpackStatement(this.#sealer.open(`signed ${idFromBytes(node)}`, signed))),
      );
    return seen ? { sequence: seen.sequence, by: seen.by, cursor } : { sequence: 0n, cursor };
  }

  #newFeed(): ChangeFeed {
    return new ChangeFeed(this.#tables, {
      nameOf: (slot) => this.#sealer.nameOf(slot),
      slotOf: (name) => this.#slotOf(name),
      proofIn: (slot, row) => this.#readable(slot, () => this.#records.openProof(slot, row)),
    });
  }

  #slotOf(name: Uint8Array): Id | undefined {
    return this.#readable(undefined, () => this.#sealer.slotOf(name));
  }

  /** @throws `malformed` */
  #open(column: string, slot: Id, sealed: Uint8Array | null): string {
    return fromUtf8(this.#sealer.open(`${column} ${slot}`, sealed ?? new Uint8Array()));
  }

  /**
   * Runs `parse`, and returns undefined for a damaged or forged row. Such a row is reported and left to
   * catch-up. It must never stop the process.
   */
  #readable<T>(slot: Id | undefined, parse: () => T): T | undefined {
    try {
      return parse();
    } catch (error) {
      const code: Code | undefined = error instanceof HoldfastError ? error.code : undefined;
      if (code !== 'malformed' && code !== 'too-large') throw error;
      this.#onUnreadable(slot, (error as HoldfastError).message);
      return undefined;
    }
  }
}
