/**
 * An index in memory of all slots in order, and of those that are due. The disk must not reveal this order.
 * SQLite holds the index and sorts a million slots in small steps. They take 60 MB after the first request
 * for an inventory.
 */
import { DatabaseSync } from 'node:sqlite';
import { type Id, idFromBytes, idToBytes } from '#protocol/base';

const TABLES = `
  CREATE TABLE slots (slot BLOB NOT NULL PRIMARY KEY) STRICT, WITHOUT ROWID;
  CREATE TABLE due (slot BLOB NOT NULL PRIMARY KEY, at INTEGER NOT NULL) STRICT;
  CREATE INDEX due_at ON due (at);
`;

const queries = {
  add: 'INSERT OR IGNORE INTO slots (slot) VALUES (?)',
  after: 'SELECT slot FROM slots WHERE slot > ? ORDER BY slot LIMIT ?',
  setDue: 'INSERT INTO due (slot, at) VALUES (?, ?) ON CONFLICT (slot) DO UPDATE SET at = excluded.at',
  notDue: 'DELETE FROM due WHERE slot = ?',
  postpone: 'UPDATE due SET at = ? WHERE slot = ?',
  due: 'SELECT slot FROM due WHERE at <= ? ORDER BY at LIMIT ?',
  waiting: 'SELECT min(at) AS next, count(*) AS due FROM due',
} as const;

export class MemoryIndex {
  readonly #database = new DatabaseSync(':memory:');
  readonly #statement: (name: keyof typeof queries) => ReturnType<DatabaseSync['prepare']>;

  constructor() {
    this.#database.exec(TABLES);
    const statements = Object.fromEntries(
      Object.entries(queries).map(([name, sql]) => [name, this.#database.prepare(sql)]),
    );
    this.#statement = (name) => statements[name] as ReturnType<DatabaseSync['prepare']>;
  }

  add(slots: readonly Id[]): void {
    this.#database.exec('BEGIN');
    for (const slot of slots) this.#statement('add').run(idToBytes(slot));
    this.#database.exec('COMMIT');
  }

  /** In ascending order. @param after undefined for the start */
  slotsAfter(after: Id | undefined, limit: number): readonly Id[] {
    const from = after === undefined ? new Uint8Array() : idToBytes(after);
    return this.#statement('after').all(from, limit).map(slotOf);
  }

  /** @param dueMs milliseconds since 1970; undefined for never */
  setDue(slot: Id, dueMs: number | undefined): void {
    if (dueMs === undefined) this.#statement('notDue').run(idToBytes(slot));
    else this.#statement('setDue').run(idToBytes(slot), dueMs);
  }

  /** Does nothing if the slot is not due at any time. */
  postpone(slot: Id, dueMs: number): void {
    this.#statement('postpone').run(dueMs, idToBytes(slot));
  }

  /** Returns due slots, the earliest first. */
  due(nowMs: number, limit: number): readonly Id[] {
    return this.#statement('due').all(nowMs, limit).map(slotOf);
  }

  /** The number of slots with a due time, and the earliest time. */
  get waiting(): { readonly due: number; readonly nextMs: number | undefined } {
    const { due, next } = this.#statement('waiting').get() ?? {};
    return { due: Number(due), nextMs: typeof next === 'number' ? next : undefined };
  }

  close(): void {
    this.#database.close();
  }
}

const slotOf = ({ slot }: Readonly<Record<string, unknown>>): Id => idFromBytes(slot as Uint8Array);
