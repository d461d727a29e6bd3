/** Makes a database of the official SQLite build, @sqlite.org/sqlite-wasm, available to `Backups`. */
import { fail, toHex } from '#protocol/base';
import { newMark } from '../../../backups/local/app-data.ts';
import { type CopiedData, Database, type DatabaseEnvironment } from '../../../backups/local/database.ts';
import type { DatabaseFile } from '../../../backups/local/layout.ts';
import { type Query, SECURE_DELETE } from '../../../backups/options.ts';
import type { FileInfo } from '../../../history/files/file-system.ts';
import { requireRoomForCopy } from '../../../history/files/room.ts';
import { type BrowserDatabase, HostedDatabase, type HostSetup } from './hosted-database.ts';
import { createSync, errorOf, piecesOf, type SyncHandle, writeSync } from './opfs.ts';
import { type LowLevel, SqliteFile } from './sqlite-file.ts';

/** The parts of SQLite's `Database` that the SDK uses. */
export interface SqliteWasmConnection {
  /** The connection's address, unless it is closed. */
  readonly pointer?: number | bigint | undefined;
  /** Runs a statement, and returns its rows. */
  selectArrays(sql: string): unknown[][];
  /** Closes the connection. */
  close(): unknown;
}

/** What `sqlite3InitModule` returns. */
export interface SqliteWasm<Connection extends SqliteWasmConnection> {
  /** The API with objects. */
  readonly oo1: {
    /** Opens a connection. */
    readonly DB: new (
      filename?: string,
      flags?: string,
      vfs?: string,
    ) => Connection;
  };
}

/** Options of `sqliteDatabase` in a browser. */
export interface SqliteWasmOptions<Connection> {
  /** The database's file: a name in the folder, or an absolute path. */
  readonly path: string;
  /** The back end: `opfs`, or the `vfsName` of your pool, which is `opfs-sahpool` by default. */
  readonly vfs: string;
  /**
   * Gets each new connection, which your app uses from then on. `Backups.start` opens one, and so does a restore in any
   * tab. Run your migrations here. If your app cannot use the database, throw: the restore is then undone.
   */
  onOpen(connection: Connection): unknown;
}

const PIECE_BYTES = 1 << 20;
/** In the file's header: the two bytes that ask for a write-ahead log, and the end of the counters that each commit changes. */
const HEADER = { journalModeAt: 18, countersAt: 24, countersEnd: 44 };
const ROLLBACK_JOURNAL = Uint8Array.of(1, 1);
/** Makes SQLite roll back the journal of an interrupted transaction. Beside an empty file, it deletes all logs. */
const FIRST_READ = 'SELECT count(*) FROM sqlite_master';

const stampOf = (bytes: number, header: Uint8Array): string =>
  `${bytes} ${toHex(header.subarray(HEADER.countersAt, HEADER.countersEnd))}`;

/** SQLITE_CORRUPT and SQLITE_NOTADB. */
const UNREADABLE = [11, 26];

/** Brings the file up to date with a log that was left beside it. A damaged file is taken as it is. */
function applyLogs(connection: SqliteWasmConnection): void {
  try {
    for (const sql of ['PRAGMA locking_mode = EXCLUSIVE', FIRST_READ, 'PRAGMA wal_checkpoint(TRUNCATE)'])
      connection.selectArrays(sql);
  } catch (error) {
    const { resultCode = 0 } = error as { resultCode?: number };
    if (!UNREADABLE.includes(resultCode & 0xff))
      fail('store-unavailable', `SQLite cannot apply the log of the database: ${String(error)}`, {}, error);
  }
}

function* piecesIn(file: SqliteFile): Generator<Uint8Array> {
  const bytes = file.size();
  for (let at = 0; at < bytes; at += PIECE_BYTES) yield file.read(at, Math.min(PIECE_BYTES, bytes - at));
}

class HostedSqlite<Connection extends SqliteWasmConnection> extends HostedDatabase {
  readonly #sqlite3: SqliteWasm<Connection>;
  readonly #options: SqliteWasmOptions<Connection>;
  #current: Connection | undefined;
  /** Tells this connection's count of changes from another's. */
  #connectionId = '';
  #copy: { readonly path: string; readonly handle: SyncHandle } | undefined;

  constructor(setup: HostSetup, sqlite3: SqliteWasm<Connection>, options: SqliteWasmOptions<Connection>) {
    super(setup);
    this.#sqlite3 = sqlite3;
    this.#options = options;
  }

  localDatabase(file: DatabaseFile, environment: DatabaseEnvironment): Database {
    const withCopy = (work: () => Promise<CopiedData>) => this.#withCopy(file, work);
    class CopiedInWorker extends Database {
      override markAndCopy(): Promise<CopiedData> {
        return withCopy(() => super.markAndCopy());
      }
    }
    return new CopiedInWorker({ path: this.path, adapter: this, isAttached: false }, file, environment);
  }

  async withConnection(use: (query: Query) => Promise<void>): Promise<void> {
    await this.open();
    const connection = this.#current as Connection;
    await use((sql) => connection.selectArrays(sql));
  }

  override copySync(): void {
    if (this.#copy === undefined) throw errorOf('EBADF', this.path);
    const { path, handle } = this.#copy;
    handle.truncate(0);
    let at = 0;
    for (const piece of piecesIn(this.#fileOf(this.#current as Connection))) {
      writeSync(handle, path, piece, at);
      at += piece.length;
    }
  }

  protected get isConnected(): boolean {
    return this.#current?.pointer !== undefined;
  }

  protected get bytesFreedByOverwrite(): number {
    return this.describeContent()?.bytes ?? 0;
  }

  protected async connect(): Promise<void> {
    this.#current = this.#newConnection();
    this.#connectionId = newMark();
    this.#current.selectArrays(SECURE_DELETE);
    await this.#options.onOpen(this.#current);
  }

  protected disconnect(): void {
    this.#current?.close();
    this.#current = undefined;
  }

  protected describeContent(): FileInfo | undefined {
    const connection = this.isConnected ? (this.#current as Connection) : this.#newConnection();
    try {
      const file = this.#fileOf(connection);
      const bytes = file.size();
      if (bytes === 0) return undefined;
      const stamp = stampOf(bytes, file.read(0, Math.min(bytes, HEADER.countersEnd)));
      return { kind: 'file', bytes, changedMs: 0, stamp: stamp + this.#uncountedWrites(connection) };
    } finally {
      if (connection !== this.#current) connection.close();
    }
  }

  protected async stampOf(content: Blob): Promise<string> {
    return stampOf(content.size, new Uint8Array(await content.slice(0, HEADER.countersEnd).arrayBuffer()));
  }

  protected async stampIfWritable(): Promise<undefined> {
    // The app has no connection.
  }

  protected async *readContent(): AsyncGenerator<Uint8Array> {
    const connection = this.#newConnection();
    try {
      applyLogs(connection);
      yield* piecesIn(this.#fileOf(connection));
    } finally {
      connection.close();
    }
  }

  protected async overwrite(content: Blob): Promise<void> {
    const connection = this.#newConnection();
    try {
      const file = this.#fileOf(connection);
      file.clear();
      connection.selectArrays(FIRST_READ);
      let at = 0;
      for await (const piece of piecesOf(content)) {
        // A desktop's database may be in WAL mode, which this build opens only with an exclusive lock.
        if (at === 0 && piece.length > HEADER.countersEnd) piece.set(ROLLBACK_JOURNAL, HEADER.journalModeAt);
        file.write(at, piece);
        at += piece.length;
      }
      file.sync();
    } finally {
      connection.close();
    }
  }

  /** With an exclusive lock, which WAL mode needs too, a commit leaves the header's counters as they are. */
  #uncountedWrites(connection: Connection): string {
    if (String(connection.selectArrays('PRAGMA main.locking_mode')) !== 'exclusive') return '';
    return ` ${this.#connectionId} ${String(connection.selectArrays('SELECT total_changes()'))}`;
  }

  /** Opens the copy beforehand, because opening is asynchronous, and the app must not run during the copy's transaction. */
  async #withCopy(file: DatabaseFile, work: () => Promise<CopiedData>): Promise<CopiedData> {
    const { files } = this;
    requireRoomForCopy(files, file.temporary, files.stat(this.path).bytes);
    const path = `${file.copy}.new`;
    const handle = await createSync(path);
    this.#copy = { path, handle };
    try {
      const copied = await work().finally(() => handle.close());
      await files.rename(path, file.copy);
      await files.measureSpace();
      return copied;
    } finally {
      this.#copy = undefined;
      await files.removeLarge(path);
    }
  }

  #newConnection(): Connection {
    try {
      return new this.#sqlite3.oo1.DB(this.path, 'c', this.#options.vfs);
    } catch (error) {
      return fail('store-unavailable', `SQLite cannot open ${this.path}: ${String(error)}`, {}, error);
    }
  }

  #fileOf({ pointer = 0 }: Connection): SqliteFile {
    return new SqliteFile(this.#sqlite3 as unknown as LowLevel, pointer, this.path);
  }
}

/**
 * Makes the option `database` of `openBackups` in a dedicated worker, where alone SQLite can use the browser's files.
 * @param sqlite3 the module of @sqlite.org/sqlite-wasm, once it is initialised
 * @param options the database's path, its back end, and a function that gets each connection
 * @returns the value for the option `database`
 * @throws `configuration` if an option is missing
 * @example
 * const notes = sqliteDatabase(sqlite3, {
 *   path: 'notes.db',
 *   vfs: 'opfs',
 *   onOpen: (db) => db.exec('CREATE TABLE IF NOT EXISTS notes (text)'),
 * });
 */
export function sqliteDatabase<Connection extends SqliteWasmConnection>(
  sqlite3: SqliteWasm<Connection>,
  options: SqliteWasmOptions<Connection>,
): BrowserDatabase {
  if (typeof sqlite3?.oo1?.DB !== 'function')
    fail('configuration', 'pass what "sqlite3InitModule" resolves to');
  if (
    typeof options?.path !== 'string' ||
    typeof options.vfs !== 'string' ||
    typeof options.onOpen !== 'function'
  )
    fail('configuration', 'pass "path", "vfs" and the function "onOpen"');
  return { path: options.path, host: (setup) => new HostedSqlite(setup, sqlite3, options) };
}
