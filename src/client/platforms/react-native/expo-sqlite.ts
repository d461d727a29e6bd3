/** Makes an expo-sqlite database available to `Backups`. */
import { type AppDatabase, SECURE_DELETE } from '../../backups/options.ts';

/** The parts of expo-sqlite's `SQLiteDatabase` that the SDK uses. */
export interface ExpoConnection {
  /** Runs statements that have no rows. */
  execAsync(sql: string): Promise<void>;
  /** Runs one statement, and returns its rows. */
  getAllAsync(sql: string): Promise<object[]>;
  /** Closes the connection. */
  closeAsync(): Promise<void>;
}

/** The parts of expo-sqlite that the SDK uses. */
export interface ExpoSqlite<Connection extends ExpoConnection> {
  /** The folder of the app's databases. */
  readonly defaultDatabaseDirectory: string;
  /** Opens a database in that folder. */
  openDatabaseAsync(
    name: string,
    options: { useNewConnection: boolean; finalizeUnusedStatementsBeforeClosing: boolean },
  ): Promise<Connection>;
}

/** What `expoDatabase` needs from the app. */
export interface ExpoDatabaseOptions<Connection extends ExpoConnection> {
  /** Closes the app's connection, if it has one. The app's queries must then wait until `open`. */
  close(): unknown;
  /**
   * Opens the app's connection, and returns it, so that the adapter turns `secure_delete` on. `Backups.start` calls it,
   * and so does a restore. If your app cannot use the database, close the connection and throw: the restore is then undone.
   */
  open(): unknown;
  /** Sets up a new connection as the app does, for example with SQLCipher's key. */
  prepare?(connection: Connection): unknown;
}

/**
 * Makes the option `database` of `openBackups`. It gives the SDK a second connection, because on a shared one the
 * app's queries could end up inside the backup's transaction.
 * @param sqlite the module expo-sqlite
 * @param name the database's name in Expo's default folder
 * @param options how to close and open the app's connection for a restore
 * @returns the value for the option `database`
 * @throws nothing
 * @example
 * const database = expoDatabase(sqlite, 'messages.db', { close() {}, open() {} });
 */
export function expoDatabase<Connection extends ExpoConnection>(
  sqlite: ExpoSqlite<Connection>,
  name: string,
  options: ExpoDatabaseOptions<Connection>,
): AppDatabase {
  let isOpened = false;
  async function open(): Promise<void> {
    if (isOpened) return;
    const connection = (await options.open()) as Partial<ExpoConnection> | undefined;
    isOpened = true;
    await connection?.execAsync?.(SECURE_DELETE);
  }
  return {
    path: `${sqlite.defaultDatabaseDirectory}/${name}`,
    open,
    async withConnection(use) {
      const lent = await sqlite.openDatabaseAsync(name, {
        useNewConnection: true,
        // Without this, version 57 crashes when it closes a connection that has opened a search index.
        finalizeUnusedStatementsBeforeClosing: false,
      });
      try {
        await options.prepare?.(lent);
        await lent.execAsync('PRAGMA busy_timeout = 5000');
        await use((sql) => lent.getAllAsync(sql));
      } finally {
        await lent.closeAsync();
      }
    },
    async whileClosed(replace) {
      await options.close();
      isOpened = false;
      await replace();
      await open();
    },
  };
}
