/** Adds a mark (a lineage marker) to the app's database and copies its file, using the app's connections. */
import { fail } from '#protocol/base';
import { inBackground } from '../../history/concurrency.ts';
import { waitForNextTick } from '../../history/files/file-item.ts';
import type { FileSystem, ReadDatabase } from '../../history/files/file-system.ts';
import { parentOf } from '../../history/files/restore-files.ts';
import { requireRoomForCopy } from '../../history/files/room.ts';
import { withRetries } from '../../history/retry.ts';
import { throwIfAborted } from '../../vault/transport/abort.ts';
import { allEnded } from '../../vault/transport/all-settled.ts';
import { type AppDatabase, type Query, SECURE_DELETE } from '../options.ts';
import { unlessUnavailable } from '../state/problems.ts';
import { inAppCallback } from './app-callback.ts';
import { filesOpenedBy, onFile, refuseOtherFile } from './attached.ts';
import { ChangedChunks } from './changed-chunks.ts';
import { Connection, runSteps, type Steps } from './connection.ts';
import { checkIntegrity, checkWhole, type Integrity } from './integrity.ts';
import { type DatabaseFile, isSameFile } from './layout.ts';
import type { ListedDatabase } from './listed-databases.ts';
import { addMark, claim, type DatabaseMarks, hasRows, nameOwner, readMarks } from './marks.ts';
import { dropRowIdGuards, rebuild } from './rebuild.ts';

/**
 * How often to try a WAL checkpoint while the SDK holds the connection. Another connection may write between the
 * checkpoint and the lock.
 */
const CHECKPOINTS_MAX = 10;

/** A smaller database is checked and copied while the app waits, which takes less time than starting a thread. */
const LARGE_BYTES = 8 << 20;
const PIECE_BYTES = 1 << 20;

export interface MarkedData extends DatabaseMarks, Integrity {
  /** True if the database is encrypted with SQLCipher. Other encryption shows only in the file's header. */
  readonly hasCipher: boolean;
  /** True if it is the app's own export, and no SQLite file. */
  readonly isExport?: boolean;
  /** False if none of the app's tables has a row. */
  readonly hasRows: boolean;
}

/** A copy of the database. Its stamps (file size and times) show whether the app wrote to it between backups. */
export interface CopiedData extends Omit<MarkedData, keyof Integrity> {
  /** The result of the check, which may still be running. */
  readonly integrity: Promise<Integrity>;
  readonly stampBeforeMark: string;
  readonly stamp: string;
  /** Set if the copy has only the chunks that changed. */
  readonly changes?: ChangedChunks;
}

type DatabaseCopy = DatabaseMarks & Pick<CopiedData, 'stamp'>;
type BeforeMark = Pick<CopiedData, 'hasCipher' | 'hasRows' | 'stampBeforeMark'>;

/** The connections of `withReader`. */
interface Reader {
  readonly quick: Connection;
  readonly slow: Connection;
}

/** Begins a read transaction. If the write-ahead log is empty now, no checkpoint changes the file until it ends. */
function* beginReading(reader: Connection): Steps<void> {
  yield* reader.rows('BEGIN');
  yield* reader.rows('SELECT count(*) FROM main.sqlite_master');
}

/** Returns a string that changes if any connection writes. It does not depend on the times of files. */
function* writesSeenBy(connection: Connection): Steps<string> {
  const { schema } = connection;
  const counters = [
    'SELECT total_changes()',
    `PRAGMA ${schema}.data_version`,
    `PRAGMA ${schema}.schema_version`,
  ];
  const counts: number[] = [];
  for (const sql of counters) counts.push(yield* connection.number(sql));
  return counts.join();
}

export interface DatabaseEnvironment {
  readonly files: FileSystem;
  readonly signal: AbortSignal | undefined;
  readonly pausesMs: readonly number[];
  /** The account whose database it is. */
  readonly owner: string;
  /** Whether it is the first database, which alone gets marks. */
  readonly isMain: boolean;
}

/** What a call does with one of the app's databases. */
export interface LocalDatabase extends Omit<Database, 'stamp'> {
  stamp(): string | Promise<string>;
}

export class Database {
  readonly file: DatabaseFile;
  readonly #app: AppDatabase;
  readonly #isAttached: boolean;
  readonly #isMain: boolean;
  readonly #files: FileSystem;
  readonly #signal: AbortSignal | undefined;
  readonly #pausesMs: readonly number[];
  readonly #owner: string;
  #checking: Promise<unknown> = Promise.resolve();
  /** The files that the app's connection had open when it was last asked. */
  #openedPaths: readonly string[] | undefined;

  constructor({ adapter, isAttached }: ListedDatabase, file: DatabaseFile, environment: DatabaseEnvironment) {
    this.file = file;
    this.#app = adapter;
    this.#isAttached = isAttached;
    this.#isMain = environment.isMain;
    this.#files = environment.files;
    this.#signal = environment.signal;
    this.#pausesMs = environment.pausesMs;
    this.#owner = environment.owner;
  }

  /**
   * Checks the database, adds a mark, and copies its file page for page. So the copy needs no key,
   * collation or function of the app. Await `whenChecked` before you remove it.
   * @throws `store-damaged` if it is too corrupt for a mark; `store-unavailable` if it stays busy, or a statement fails
   */
  async markAndCopy(): Promise<CopiedData> {
    const { readDatabase, queryCopy } = this.#files;
    if (!readDatabase || !queryCopy || this.#files.stat(this.file.path).bytes < LARGE_BYTES) {
      const { damage, findings, ...beforeMark } = await this.#whenFree((lent) => this.#checkAndMark(lent));
      return {
        ...beforeMark,
        ...(await this.#copyUnderLock()),
        integrity: Promise.resolve({ damage, findings }),
      };
    }
    if (await this.#hasReader())
      return this.#markAndCopyChanges(new ChangedChunks(this.#files, readDatabase, this.file, this.#signal));
    const beforeMark = await this.#whenFree((connection) => this.#mark(connection));
    const copied = (await this.#copyUnlessWritten(readDatabase)) ?? (await this.#copyUnderLock());
    const integrity = inBackground(this.#checkCopy(new Connection((sql) => queryCopy(this.file.copy, sql))));
    this.#checking = integrity;
    return { ...beforeMark, ...copied, integrity };
  }

  /** Waits until no check uses the copy or the app's connection. */
  async whenChecked(): Promise<void> {
    await allEnded([this.#checking]);
  }

  /**
   * Checks the database, and adds a mark.
   * @throws as `markAndCopy`
   */
  async mark(): Promise<MarkedData> {
    const checked = await this.#whenFree((connection) => this.#checkAndMark(connection));
    return { ...checked, ...(await this.#whenFree(readMarks)) };
  }

  /** Notes the owner in the database, as `claim` does. @throws as `markAndCopy` */
  claim(takesOver: boolean): Promise<boolean> {
    return this.#whenFree((connection) => claim(connection, this.#owner, takesOver));
  }

  /** @throws `store-unavailable` or `store-damaged` unless the app can read its database */
  async requireReadable(): Promise<void> {
    await this.#whenFree((connection) =>
      connection.rows(`SELECT count(*) FROM ${connection.schema}.sqlite_master`),
    );
  }

  /** Lists the files that the app's connection has open, or none if it cannot be used. */
  async openedPaths(): Promise<readonly string[]> {
    this.#openedPaths ??=
      (await this.#borrow(filesOpenedBy).catch(unlessUnavailable))?.map(({ path }) => path) ?? [];
    return this.#openedPaths;
  }

  /** Returns a string that changes with each write to the database. */
  stamp(): string {
    return this.#stampWith(this.#files.find(`${this.file.path}-wal`)?.bytes ?? 0);
  }

  #stampWith(logBytes: number): string {
    return `${this.#files.stat(this.file.path).stamp} ${logBytes}`;
  }

  /**
   * Rebuilds the database file, so that nothing of deleted rows remains.
   * @returns the pages in use afterwards, as a fraction of those before
   */
  vacuum(): Promise<number> {
    this.#files.remove(this.file.chunkList);
    return this.#whenFree(function* (connection) {
      const before = yield* readMarks(connection);
      yield* rebuild(connection);
      return (yield* readMarks(connection)).usedBytes / before.usedBytes;
    });
  }

  /** Borrows the connection for the work, and retries while the database is unavailable. */
  #whenFree<T>(work: (connection: Connection) => Steps<T>): Promise<T> {
    return withRetries(() => this.#borrow(work), this.#pausesMs, this.#signal);
  }

  #borrow<T>(work: (connection: Connection) => Steps<T>): Promise<T> {
    return inAppCallback(
      'withConnection',
      (use) => this.#app.withConnection(use),
      (query: Query) => {
        const connection = new Connection(query);
        const target = { files: this.#files, path: this.file.path, mayAttach: this.#isAttached };
        return runSteps(this.#isMain ? work(connection) : onFile(connection, target, work));
      },
    );
  }

  #borrowReader<T>(work: (reader: Reader) => Promise<T>): Promise<T> {
    return inAppCallback<Reader, T>(
      'withReader',
      (use) =>
        this.#app.withReader?.((query, slowQuery = query) =>
          use({ quick: new Connection(query), slow: new Connection(slowQuery) }),
        ),
      work,
    );
  }

  /** Tells whether the database is in WAL mode, and a second connection can read it. */
  async #hasReader(): Promise<boolean> {
    if (!this.#app.withReader) return false;
    const mode = await this.#borrowReader(async ({ quick }) => {
      await runSteps(this.#requireOwnFile(quick));
      return runSteps(quick.column('PRAGMA main.journal_mode'));
    }).catch(unlessUnavailable);
    return String(mode) === 'wal';
  }

  async #markAndCopyChanges(changes: ChangedChunks): Promise<CopiedData> {
    const beforeMark = await this.#whenFree((connection) => this.#mark(connection));
    const read = () => this.#borrowReader((reader) => this.#copyChanges(reader, changes));
    const { integrity, ...copied } = await withRetries(read, this.#pausesMs, this.#signal);
    // Fall back to the app's connection: the reader lacks the app's functions, collations and tokenizers, which the
    // check may need.
    const found = integrity ?? (await this.#whenFree(checkIntegrity));
    return { ...beforeMark, ...copied, integrity: Promise.resolve(found), changes };
  }

  /** Copies the changed chunks and checks the database, while the app goes on writing to the log. */
  async #copyChanges(
    { quick, slow }: Reader,
    changes: ChangedChunks,
  ): Promise<DatabaseCopy & { integrity: Integrity | undefined }> {
    const copied = await this.#borrow((connection) => this.#withEmptyLog(connection, beginReading(quick)));
    const checked = inBackground(runSteps(checkWhole(slow)).catch(unlessUnavailable));
    try {
      await changes.copy();
      // The reader's lock does not stop an app that replaces the file, or opens it with another copy of SQLite.
      if (copied.stamp !== this.#stampWith(0))
        fail('store-unavailable', `${this.file.path} has changed during a read transaction`);
      // Do not keep the transaction during the check. It runs on the app's thread, so a checkpoint of the app that waits
      // for it would wait in vain.
      await runSteps(quick.rows('COMMIT'));
    } finally {
      await allEnded([checked]);
    }
    return { ...copied, integrity: await checked };
  }

  *#requireOwnFile(connection: Connection): Steps<void> {
    const opened = yield* filesOpenedBy(connection);
    if (!isSameFile(this.#files, this.file.path, opened[0]?.path ?? ''))
      refuseOtherFile(opened, this.file.path);
    this.#openedPaths = opened.map(({ path }) => path);
  }

  *#checkAndMark(connection: Connection): Steps<Integrity & BeforeMark> {
    const integrity = yield* checkIntegrity(connection);
    return { ...integrity, ...(yield* this.#mark(connection)) };
  }

  *#mark(connection: Connection): Steps<BeforeMark> {
    if (connection.schemaName === 'main') yield* this.#requireOwnFile(connection);
    const hasCipher = (yield* connection.rows('PRAGMA cipher_provider')).length > 0;
    const stampBeforeMark = this.stamp();
    if (this.#isMain) yield* connection.transaction(addMark(connection));
    yield* nameOwner(connection, this.#owner);
    yield* dropRowIdGuards(connection);
    yield* connection.rows(SECURE_DELETE);
    return { hasCipher, hasRows: yield* hasRows(connection), stampBeforeMark };
  }

  /**
   * Checks the copy, because the app's later repairs to the database do not affect it. Falls back to the app's
   * connection only if this gives no result, because the platform's SQLite lacks the app's key, functions and
   * extensions.
   */
  async #checkCopy(copy: Connection): Promise<Integrity> {
    const found = await runSteps(checkWhole(copy)).catch(unlessUnavailable);
    return found ?? this.#whenFree(checkIntegrity);
  }

  /**
   * Copies the file while the app keeps running. Without a read transaction, nothing keeps the file from changing.
   * @returns undefined if the app has written meanwhile
   */
  async #copyUnlessWritten(read: ReadDatabase): Promise<DatabaseCopy | undefined> {
    const before = await this.#whenFree((connection) =>
      this.#withEmptyLog(connection, writesSeenBy(connection)),
    );
    await waitForNextTick(this.#files.stat(this.file.path).changedMs);
    await this.#files.removeLarge(this.file.copy);
    this.#requireRoomForCopy();
    await this.#files.write(this.file.copy, 0, this.#piecesWhile(before.stamp, read));
    const { result: writes, ...copied } = before;
    const isUnchanged = writes === (await this.#whenFree(writesSeenBy)) && this.stamp() === copied.stamp;
    if (isUnchanged && this.#files.stat(this.file.copy).bytes === this.#files.stat(this.file.path).bytes)
      return copied;
    await this.#files.removeLarge(this.file.copy);
    return undefined;
  }

  async *#piecesWhile(stamp: string, read: ReadDatabase): AsyncGenerator<Uint8Array> {
    const { bytes } = this.#files.stat(this.file.path);
    for (let offset = 0; offset < bytes && this.stamp() === stamp; offset += PIECE_BYTES) {
      throwIfAborted(this.#signal);
      yield read(this.file.path, offset, new Uint8Array(PIECE_BYTES));
    }
  }

  #copyUnderLock(): Promise<DatabaseCopy> {
    return this.#whenFree((connection) => this.#withEmptyLog(connection, this.#copyFile()));
  }

  *#copyFile(): Steps<void> {
    this.#files.remove(this.file.copy);
    this.#requireRoomForCopy();
    yield this.#files.copy(this.file.path, this.file.copy);
  }

  #requireRoomForCopy(): void {
    requireRoomForCopy(this.#files, parentOf(this.file.copy), this.#files.stat(this.file.path).bytes);
  }

  /**
   * Runs the work while the write lock is held and the write-ahead log is empty, so that the file has the whole
   * database.
   */
  *#withEmptyLog<T>(connection: Connection, work: Steps<T>): Steps<DatabaseCopy & { result: T }> {
    for (let tries = 0; tries < CHECKPOINTS_MAX; tries += 1) {
      const isBlocked =
        (yield* connection.number(`PRAGMA ${connection.schema}.wal_checkpoint(TRUNCATE)`)) === 1;
      if (isBlocked) break;
      const copied = yield* connection.transaction(this.#locked(connection, work));
      if (copied !== undefined) return copied;
    }
    return fail('store-unavailable', 'a transaction on another connection keeps the write-ahead log in use');
  }

  /** @returns undefined if the write-ahead log is not empty, and the work has not begun */
  *#locked<T>(connection: Connection, work: Steps<T>): Steps<(DatabaseCopy & { result: T }) | undefined> {
    if (this.#files.find(`${this.file.path}-wal`)?.bytes) return undefined;
    const stamp = this.stamp();
    const changes = yield* connection.number('SELECT total_changes()');
    const data = yield* readMarks(connection);
    const result = yield* work;
    if (changes !== (yield* connection.number('SELECT total_changes()')) || stamp !== this.stamp())
      fail(
        'store-unavailable',
        'the app has written to the connection while it was lent: lock it in "withConnection"',
      );
    return { ...data, stamp, result };
  }
}
