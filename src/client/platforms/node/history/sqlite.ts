/** Makes a node:sqlite or better-sqlite3 connection available to `Backups`. */
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { fail } from '#protocol/base';
import { type AppDatabase, SECURE_DELETE } from '../../../backups/options.ts';
import { queryInThread } from './query-in-thread.ts';

/** What node:sqlite's `DatabaseSync` and better-sqlite3's `Database` have in common. */
export interface SqliteConnection {
  /** Compiles one statement. */
  prepare(sql: string): {
    /** Whether the statement returns rows. Only better-sqlite3 has it, and refuses `all` if it is false. */
    readonly reader?: boolean;
    /** Runs the statement, and returns its rows. */
    all(): unknown[];
    /** Runs a statement that has no rows. */
    run(): unknown;
  };
  /** Closes the connection. */
  close(): unknown;
}

/** Options of `sqliteDatabase`. */
export interface SqliteOptions {
  /**
   * For better-sqlite3: `import.meta.resolve('better-sqlite3')`, or the path of that module. A large database in WAL mode is
   * then read on a second connection. It must be the module of the app's connection, because two copies of SQLite break
   * each other's locks.
   */
  readonly library?: string | undefined;
}

/** The option for a read-only connection, which each library spells differently. */
const READ_ONLY = { node: { readOnly: true }, better: { readonly: true, timeout: 0 } };

type Use = Parameters<NonNullable<AppDatabase['withReader']>>[0];
type Constructor = new (path: string, options: object) => SqliteConnection;

/** Loads better-sqlite3. @throws `configuration` unless the connection has the same copy of SQLite */
function loadLibrary(library: string, own: SqliteConnection): Constructor {
  const Connection: Constructor = process.getBuiltinModule('node:module').createRequire(library)(library);
  // Each copy of the native module has its own class of statements.
  const statementClassOf = (connection: SqliteConnection) => connection.prepare('SELECT 1').constructor;
  const probe = new Connection(':memory:', {});
  const isSame = statementClassOf(probe) === statementClassOf(own);
  probe.close();
  return isSame
    ? Connection
    : fail('configuration', '"library" has another copy of SQLite than the connection');
}

/** @throws `store-unavailable` unless the connection is node:sqlite's. The database is then copied whole. */
function loadNodeSqlite(own: SqliteConnection): Constructor {
  // Load node:sqlite only now, because it prints a warning in Node 22.
  const { DatabaseSync } = process.getBuiltinModule('node:sqlite');
  return own instanceof DatabaseSync
    ? DatabaseSync
    : fail('store-unavailable', 'a second connection needs the option "library"');
}

async function lendReader(
  Connection: Constructor,
  path: string,
  library: string | undefined,
  use: Use,
): Promise<void> {
  const options = library ? READ_ONLY.better : READ_ONLY.node;
  const reader = new Connection(path, options);
  try {
    await use(
      (sql) => query(reader, sql),
      (sql) => queryInThread({ library, path, options, sql }),
    );
  } finally {
    reader.close();
  }
}

function query(connection: SqliteConnection, sql: string): object[] {
  const statement = connection.prepare(sql);
  if (statement.reader !== false) return statement.all() as object[];
  statement.run();
  return [];
}

function pathOf(connection: SqliteConnection): string {
  const [main] = query(connection, 'PRAGMA database_list') as { readonly file: string }[];
  return main?.file || fail('configuration', 'a database in memory cannot be backed up');
}

/**
 * Makes the option `database` of `openBackups`. A restore closes the connection for a moment, so the app must have
 * no other connection.
 * @param database the database's path. Or the app's open connection, but then the app cannot start if it is killed
 *   while it refuses a restored database.
 * @param open opens the database, and returns the connection that the app uses from then on. `Backups.start` calls it, and
 *   so does a restore. If your app cannot use the database, close the connection and throw: the restore is then undone.
 * @param options the module path that better-sqlite3 needs
 * @returns the value for the option `database`
 * @throws `configuration` if the database is in memory, or `library` is not that of the connection
 * @example
 * import { DatabaseSync } from 'node:sqlite';
 * let db: DatabaseSync;
 * const database = sqliteDatabase('messages.db', () => (db = new DatabaseSync('messages.db')));
 */
export function sqliteDatabase(
  database: string | SqliteConnection,
  open: () => SqliteConnection | Promise<SqliteConnection>,
  { library }: SqliteOptions = {},
): AppDatabase {
  const path = typeof database === 'string' ? resolve(database) : pathOf(database);
  const libraryPath = library?.startsWith('file:') ? fileURLToPath(library) : library;
  let current = typeof database === 'string' ? undefined : database;
  let Library = libraryPath && current ? loadLibrary(libraryPath, current) : undefined;
  let opening: Promise<SqliteConnection> | undefined;
  if (current !== undefined) query(current, SECURE_DELETE);

  /** Opens the connection unless it is open. Concurrent calls share one. */
  async function connect(): Promise<SqliteConnection> {
    if (current !== undefined) return current;
    opening ??= Promise.resolve().then(open);
    try {
      current = await opening;
      query(current, SECURE_DELETE);
      return current;
    } finally {
      opening = undefined;
    }
  }

  return {
    path,
    open: connect,
    async withReader(use) {
      const own = await connect();
      Library ??= libraryPath ? loadLibrary(libraryPath, own) : loadNodeSqlite(own);
      await lendReader(Library, path, libraryPath, use);
    },
    async withConnection(use) {
      const lent = current ?? (await connect());
      await use((sql) => query(lent, sql));
    },
    async whileClosed(replace) {
      current?.close();
      current = undefined;
      await replace();
      await connect();
    },
  };
}
