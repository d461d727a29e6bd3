/** Rebuilds a database so that nothing of its deleted rows remains, and every query returns what it did before. */
import { hasCode } from '../state/problems.ts';
import { asIdentifier, asLiteral, type Connection, type Steps } from './connection.ts';

const GUARD_PREFIX = 'holdfast_rowids_';

function* namesWhere(connection: Connection, condition: string): Steps<string[]> {
  return yield* connection.column(
    `SELECT name FROM ${connection.schema}.sqlite_master AS own WHERE ${condition}`,
  );
}

/** Merges the segments of each full-text index, which drops the words of deleted rows. */
function* optimizeSearchIndexes(connection: Connection): Steps<void> {
  const virtual = yield* connection.rows(
    `SELECT name, sql FROM ${connection.schema}.sqlite_master WHERE type = 'table' AND rootpage = 0`,
  );
  for (const [name = '', sql = ''] of virtual) {
    const table = asIdentifier(name);
    if (/\bUSING\s+["'`[]?fts[345]\b/i.test(sql))
      yield* connection.rows(`INSERT INTO ${connection.schema}.${table} (${table}) VALUES ('optimize')`);
  }
}

/** `VACUUM` renumbers a table that has neither a key nor an index. So each such table gets an empty index. */
function* addRowIdGuards(connection: Connection): Steps<void> {
  const { schema } = connection;
  const tables = yield* namesWhere(
    connection,
    `type = 'table' AND rootpage > 0 AND name NOT GLOB 'sqlite_*'
    AND NOT EXISTS (SELECT 1 FROM ${schema}.sqlite_master WHERE type = 'index' AND tbl_name = own.name)`,
  );
  for (const [at, table] of tables.entries()) {
    const columns = yield* connection.rows(`PRAGMA ${schema}.table_info(${asLiteral(table)})`);
    if (columns.some((column) => column[5] !== '0')) continue;
    const target = `${asIdentifier(table)} (${asIdentifier(columns[0]?.[1] ?? '')})`;
    yield* connection.rows(`CREATE INDEX ${schema}.${GUARD_PREFIX}${at} ON ${target} WHERE 0`);
  }
}

/** Each backup calls this too, in case the app was killed during a rebuild. Damage must not stop that backup. */
export function* dropRowIdGuards(connection: Connection): Steps<void> {
  try {
    for (const name of yield* namesWhere(connection, `type = 'index' AND name GLOB '${GUARD_PREFIX}*'`))
      yield* connection.rows(`DROP INDEX ${connection.schema}.${asIdentifier(name)}`);
  } catch (error) {
    if (!hasCode(error, 'store-damaged')) throw error;
  }
}

export function* rebuild(connection: Connection): Steps<void> {
  yield* optimizeSearchIndexes(connection);
  // These statistics hold samples of index entries.
  if ((yield* namesWhere(connection, "name = 'sqlite_stat4'")).length > 0)
    yield* connection.rows(`ANALYZE ${connection.schema}`);
  yield* dropRowIdGuards(connection);
  try {
    yield* connection.transaction(addRowIdGuards(connection));
    yield* connection.rows(`VACUUM ${connection.schema}`);
  } finally {
    yield* dropRowIdGuards(connection);
  }
}
