/** Reads and adds the SDK's rows in the app's database: the lineage markers, and the owner. */
import { MARK_LENGTH } from '../../history/format/record.ts';
import { hasCode, unlessUnavailable } from '../state/problems.ts';
import { asIdentifier, type Connection, type Steps } from './connection.ts';

const OWN_TABLE = 'holdfast_marks';
/**
 * The table in which the sample apps of release 0.7 kept their marks. Devices with that release read only this
 * table.
 */
const OLD_TABLE = 'marks';
const OWNER_TABLE = 'holdfast_owner';

export interface DatabaseMarks {
  /** The data's marks, oldest first. */
  readonly marks: readonly string[];
  /** The size of the pages in use. */
  readonly usedBytes: number;
}

const isMark = (text: string): boolean => text.length >= MARK_LENGTH.min && text.length <= MARK_LENGTH.max;

/** Reads the marks in a table. It returns none if the app has a table of its own with this name. */
function* marksIn(connection: Connection, table: string): Steps<string[]> {
  if (String(yield* connection.column(`PRAGMA ${connection.schema}.table_info(${table})`, 1)) !== 'id,mark')
    return [];
  const marks = yield* connection.column(`SELECT mark FROM ${connection.schema}.${table} ORDER BY id`);
  return marks.every(isMark) ? marks : [];
}

export function* addMark(connection: Connection): Steps<void> {
  const table = (yield* marksIn(connection, OLD_TABLE)).length > 0 ? OLD_TABLE : OWN_TABLE;
  yield* connection.rows(
    `CREATE TABLE IF NOT EXISTS ${connection.schema}.${table} (id INTEGER PRIMARY KEY, mark TEXT NOT NULL)`,
  );
  yield* connection.rows(`INSERT INTO ${connection.schema}.${table} (mark) VALUES (hex(randomblob(12)))`);
}

function* ownerIn(connection: Connection): Steps<string | undefined> {
  const hasTable =
    (yield* connection.rows(`PRAGMA ${connection.schema}.table_info(${OWNER_TABLE})`)).length > 0;
  return hasTable
    ? (yield* connection.column(`SELECT owner FROM ${connection.schema}.${OWNER_TABLE}`))[0]
    : undefined;
}

/**
 * Records the database's owner, unless another owner is already recorded.
 * @param owner in hex
 * @param takesOver whether to replace another owner
 * @returns whether it names this owner afterwards
 */
export function* claim(connection: Connection, owner: string, takesOver: boolean): Steps<boolean> {
  const found = yield* ownerIn(connection);
  if (found === owner) return true;
  if (found !== undefined && !takesOver) return false;
  yield* connection.transaction(writeOwner(connection, owner));
  return true;
}

/** Names the owner, so that a restore carries it to the next device. A damaged table must not stop the backup. */
export function* nameOwner(connection: Connection, owner: string): Steps<void> {
  try {
    yield* claim(connection, owner, true);
  } catch (error) {
    if (!hasCode(error, 'store-damaged')) throw error;
  }
}

function* writeOwner(connection: Connection, owner: string): Steps<void> {
  yield* connection.rows(
    `CREATE TABLE IF NOT EXISTS ${connection.schema}.${OWNER_TABLE} (id INTEGER PRIMARY KEY, owner TEXT NOT NULL)`,
  );
  yield* connection.rows(`INSERT OR REPLACE INTO ${connection.schema}.${OWNER_TABLE} VALUES (1, '${owner}')`);
}

/**
 * Lists the tables with pages, without those in which SQLite, its indexes, Android, a tool for migrations or the SDK keep
 * their own state.
 */
const listAppTables = ({ schema }: Connection): string =>
  `SELECT name FROM ${schema}.sqlite_master AS own WHERE type = 'table' AND rootpage > 0
  AND name NOT GLOB 'sqlite_*' AND name NOT LIKE '%migration%'
  AND name NOT IN ('${OWN_TABLE}', '${OWNER_TABLE}', 'android_metadata', 'room_master_table')
  AND NOT EXISTS (SELECT 1 FROM ${schema}.sqlite_master WHERE type = 'table' AND rootpage = 0
    AND own.name IN (name || '_config', name || '_data', name || '_node'))`;

/** Call it outside a transaction, which a damaged table would end. */
export function* hasRows(connection: Connection): Steps<boolean> {
  try {
    for (const table of yield* connection.column(listAppTables(connection)))
      if (
        (yield* connection.rows(`SELECT 1 FROM ${connection.schema}.${asIdentifier(table)} LIMIT 1`)).length >
        0
      )
        return true;
    return false;
  } catch (error) {
    // A damaged table may have rows.
    return unlessUnavailable(error) ?? true;
  }
}

export function* readMarks(connection: Connection): Steps<DatabaseMarks> {
  const marks = [...(yield* marksIn(connection, OWN_TABLE)), ...(yield* marksIn(connection, OLD_TABLE))];
  const pages = yield* connection.number(`PRAGMA ${connection.schema}.page_count`);
  const freePages = yield* connection.number(`PRAGMA ${connection.schema}.freelist_count`);
  const pageBytes = yield* connection.number(`PRAGMA ${connection.schema}.page_size`);
  return { marks: [...new Set(marks)], usedBytes: (pages - freePages) * pageBytes };
}
