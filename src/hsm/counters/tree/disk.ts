/**
 * The part of a counter tree that is outside of the token: an SQLite file with the tree's nodes, and a
 * journal of the latest writes. Nothing here is secret, and nothing is trusted before open-tree.ts has compared it
 * with the token. Once a write has returned, it survives a power cut.
 *
 * One process at a time has the file open. So an old process can never write into the tree of a new one.
 */
import { existsSync, mkdirSync, statfsSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync, type StatementSync } from 'node:sqlite';
import { fail, HoldfastError } from '#protocol/base';

/** Increase it when the format changes. */
const VERSION = 1;
/** `base` holds the Merkle root, sealed by the token, of the tree in `nodes`. */
const TABLES = `
  CREATE TABLE nodes (path INTEGER PRIMARY KEY, node BLOB NOT NULL) STRICT;
  CREATE TABLE log (number INTEGER PRIMARY KEY, before BLOB NOT NULL, entries BLOB NOT NULL) STRICT;
  CREATE TABLE base (one INTEGER PRIMARY KEY CHECK (one = 1), sealed BLOB NOT NULL) STRICT;
`;
/** SQLite's result codes (sqlite.org/rescode.html). */
const SQLITE_BUSY = 5;
const SQLITE_IOERR = 10;
const SQLITE_CORRUPT = 11;
const SQLITE_FULL = 13;
const SQLITE_CANTOPEN = 14;
const SQLITE_NOTADB = 26;
const FILE = 'counters.sqlite';
/** Registrations are refused if the disk has less space, so that accounts that exist can still be counted. */
const RESERVE_BYTES = 256 * 2 ** 20;

/** A logged write that the tree's nodes may not include yet. */
export interface Row {
  /** The sealed Merkle root before this write. */
  readonly before: Uint8Array;
  /** The entries, in the format of a leaf. */
  readonly entries: Uint8Array;
}

export class Disk {
  readonly #database: DatabaseSync;
  readonly #freeBytes: () => number;
  readonly #node: StatementSync;
  readonly #journal: StatementSync;

  /** @throws `configuration` if another process has the file open, or if it has another format */
  constructor(database: DatabaseSync, freeBytes: () => number = () => Number.POSITIVE_INFINITY) {
    this.#database = database;
    this.#freeBytes = freeBytes;
    prepare(database);
    this.#node = database.prepare('SELECT node FROM nodes WHERE path = ?');
    this.#journal = database.prepare("INSERT INTO log (before, entries) VALUES (?, ?), (?, x'')");
  }

  get hasRoom(): boolean {
    return this.#freeBytes() > RESERVE_BYTES;
  }

  /** @returns undefined if there is no such node, or the file is damaged there */
  readonly node = (path: number): Uint8Array | undefined => {
    try {
      return this.#node.get(path)?.['node'] as Uint8Array | undefined;
    } catch (error) {
      if (isDamage(error)) return undefined;
      throw error;
    }
  };

  base(): Uint8Array | undefined {
    return this.#database.prepare('SELECT sealed FROM base').get()?.['sealed'] as Uint8Array | undefined;
  }

  journal(): Row[] {
    return this.#database
      .prepare('SELECT before, entries FROM log ORDER BY number')
      .all() as unknown as Row[];
  }

  /**
   * Returns when the write is on the disk.
   * @param after the sealed Merkle root with this write. It goes into a row without entries, so the write
   *   survives if the token loses or hides its copy
   */
  append({ before, entries }: Row, after: Uint8Array): void {
    this.#journal.run(before, entries, after);
  }

  /**
   * Writes nodes, and empties the journal.
   * @param sealed the sealed Merkle root of the tree with these nodes
   */
  flush(nodes: ReadonlyMap<number, Uint8Array>, sealed: Uint8Array): void {
    const write = this.#database.prepare(
      'INSERT INTO nodes (path, node) VALUES (?, ?) ON CONFLICT (path) DO UPDATE SET node = excluded.node',
    );
    this.#transaction(() => {
      for (const [path, node] of [...nodes].sort(([a], [b]) => a - b)) write.run(path, node);
      this.#database
        .prepare(
          'INSERT INTO base (one, sealed) VALUES (1, ?) ON CONFLICT (one) DO UPDATE SET sealed = excluded.sealed',
        )
        .run(sealed);
      this.#database.exec('DELETE FROM log');
    });
  }

  /** Deletes all data, so that a new tree can be written. */
  clear(): void {
    this.#transaction(() => this.#database.exec('DELETE FROM nodes; DELETE FROM log; DELETE FROM base'));
  }

  close(): void {
    this.#database.close();
  }

  #transaction(write: () => void): void {
    this.#database.exec('BEGIN IMMEDIATE');
    try {
      write();
      this.#database.exec('COMMIT');
    } catch (error) {
      if (this.#database.isTransaction) this.#database.exec('ROLLBACK');
      throw error;
    }
  }
}

export const hasCounters = (folder: string): boolean => existsSync(join(folder, FILE));

/** @param folder made if it is missing @throws `configuration` */
export function openDisk(folder: string): Disk {
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const database = new DatabaseSync(join(folder, FILE));
  try {
    return new Disk(database, () => {
      const { bavail, bsize } = statfsSync(folder);
      return bavail * bsize;
    });
  } catch (error) {
    database.close();
    throw error;
  }
}

function prepare(database: DatabaseSync): void {
  try {
    // cache_size and wal_autocheckpoint: in a large tree nearly every commit changes another page. Larger
    // values let SQLite write more pages together.
    database.exec('PRAGMA cache_size = -32768; PRAGMA wal_autocheckpoint = 16384;');
    // EXCLUSIVE: nobody else opens the file until this process closes it or ends. FULL: a write returns after
    // fsync.
    database.exec(
      'PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA trusted_schema = OFF;',
    );
    database.exec('BEGIN EXCLUSIVE; COMMIT;');
  } catch (error) {
    if (errcodeOf(error) === SQLITE_BUSY)
      fail('configuration', 'countersDir: another process uses this folder. Stop it first');
    if (isDamage(error)) {
      const advice =
        'Put the folder back, or remove it and have the node heal, as docs/troubleshooting.md says';
      fail('configuration', `countersDir: the file with the counters is damaged. ${advice}`, {}, error);
    }
    throw error;
  }
  const found = Number(database.prepare('PRAGMA user_version').get()?.['user_version']);
  if (found === 0) database.exec(`BEGIN; ${TABLES} PRAGMA user_version = ${VERSION}; COMMIT;`);
  else if (found !== VERSION)
    fail('configuration', 'countersDir: another release wrote these counters. Start that release again', {
      found,
      expected: VERSION,
    });
}

/**
 * Turns a disk error into `disk-full` or `token-unavailable`, which are transient. Returns other errors
 * unchanged. Apply it only outside of the tree's code, which treats a `HoldfastError` as damage.
 */
export function asDiskRefusal(error: unknown): unknown {
  const code = Number(errcodeOf(error)) & 0xff;
  if (
    code === SQLITE_FULL ||
    ['ENOSPC', 'EDQUOT'].includes(String((error as NodeJS.ErrnoException | undefined)?.code))
  )
    return new HoldfastError(
      'disk-full',
      'the disk with the counters is full: nothing is counted until it has space',
      {},
      error,
    );
  if (code !== SQLITE_IOERR && code !== SQLITE_CANTOPEN) return error;
  return new HoldfastError(
    'token-unavailable',
    `the disk with the counters fails: ${(error as Error).message}`,
    {},
    error,
  );
}

const isDamage = (error: unknown): boolean =>
  [SQLITE_CORRUPT, SQLITE_NOTADB].includes(Number(errcodeOf(error)) & 0xff);

const errcodeOf = (error: unknown): unknown =>
  error instanceof Error && 'errcode' in error ? error.errcode : undefined;
