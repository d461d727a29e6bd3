/** Checks the app's database, and separates file corruption from findings that only concern its developer. */
import { hasCode } from '../state/problems.ts';
import { asLiteral, type Connection, type Steps } from './connection.ts';

/** Asks for all findings, because thousands of harmless ones may come before one of damage. */
const ALL_FINDINGS = 2 ** 31 - 1;
const REPORTED_MAX = 100;

/** How SQLite's findings about a search index, a spatial index or a constraint begin. */
const HARMLESS = [
  /^(malformed|unable to validate the) inverted index for FTS/,
  /^fts5: /,
  /^In RTree /,
  /^(NULL|TEXT|NUMERIC|non-\w+) value in /,
  /^CHECK constraint failed in /,
];

export interface Integrity {
  /** The number of findings about damaged pages. */
  readonly damage: number;
  /** SQLite's first findings, with those about damaged pages first. */
  readonly findings: readonly string[];
}

/** @returns undefined if the statement fails on damaged pages */
function* findingsOf(connection: Connection, argument: string | number): Steps<string[] | undefined> {
  try {
    return (yield* connection.column(`PRAGMA ${connection.schema}.quick_check(${argument})`)).filter(
      (row) => row !== 'ok',
    );
  } catch (error) {
    if (hasCode(error, 'store-damaged')) return undefined;
    throw error;
  }
}

/** Reads only the check's first row, which names the damaged pages. Reading further would fail on those pages. */
function* damagedPagesOf(connection: Connection, table: string): Steps<string[]> {
  try {
    const schema = asLiteral(connection.schemaName);
    return yield* connection.column(`SELECT * FROM pragma_quick_check(${table}, ${schema}) LIMIT 1`);
  } catch (error) {
    if (!hasCode(error, 'store-damaged', 'store-unavailable')) throw error;
    return [];
  }
}

/** Checks each table that has pages of its own. That leaves out the virtual tables, which may be why the whole check fails. */
function* findingsOfTables(connection: Connection): Steps<string[]> {
  const tables = yield* connection.column(
    `SELECT name FROM ${connection.schema}.sqlite_master WHERE type = 'table' AND rootpage > 0`,
  );
  let findings: string[] = [];
  for (const table of ['sqlite_master', ...tables]) {
    const quoted = asLiteral(table);
    const found = yield* findingsOf(connection, quoted);
    findings = findings.concat(
      found ?? [`the table ${table} is malformed`, ...(yield* damagedPagesOf(connection, quoted))],
    );
  }
  return findings;
}

/** @throws `store-damaged` if not even the schema can be read; `store-unavailable` */
export function* checkIntegrity(connection: Connection): Steps<Integrity> {
  let all: string[] | undefined;
  const failures: string[] = [];
  try {
    all = yield* findingsOf(connection, ALL_FINDINGS);
  } catch (error) {
    // A tokenizer that this connection lacks fails the check.
    if (!hasCode(error, 'store-unavailable')) throw error;
    failures.push(error.message);
  }
  return integrityOf(all ?? (yield* findingsOfTables(connection)), failures);
}

/**
 * Checks the database with one statement, and never table by table.
 * @returns undefined if the statement fails on damaged pages
 * @throws `store-unavailable` if it fails otherwise
 */
export function* checkWhole(connection: Connection): Steps<Integrity | undefined> {
  const all = yield* findingsOf(connection, ALL_FINDINGS);
  return all && integrityOf(all, []);
}

function integrityOf(all: readonly string[], failures: readonly string[]): Integrity {
  const isHarmless = (finding: string): boolean => HARMLESS.some((start) => start.test(finding));
  const damage = all.filter((finding) => !isHarmless(finding));
  const findings = damage.concat(failures, all.filter(isHarmless)).slice(0, REPORTED_MAX);
  // SQLite puts several findings into one row.
  return { damage: damage.flatMap((row) => row.split('\n')).length, findings };
}
