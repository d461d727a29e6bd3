/** Runs statements on the app's connection, whether its driver is synchronous or not. */
import { fail, HoldfastError } from '#protocol/base';
import type { Query } from '../options.ts';

/** SQLite's error messages for SQLITE_CORRUPT. A wrong SQLCipher key gives different messages. */
const CORRUPTION = /database disk image is malformed|malformed database schema/i;

/** A generator that yields values or promises, and is resumed with their results. */
export type Steps<T> = Generator<unknown, T, unknown>;

/**
 * Runs the steps, and awaits only real promises. So with a synchronous driver, no code of the app runs
 * between two statements.
 */
export async function runSteps<T>(steps: Steps<T>): Promise<T> {
  let step = steps.next();
  while (!step.done) {
    const { value } = step;
    step =
      typeof (value as PromiseLike<unknown> | undefined)?.then === 'function'
        ? await (value as PromiseLike<unknown>).then(
            (result) => steps.next(result),
            (error) => steps.throw(error),
          )
        : steps.next(value);
  }
  return step.value;
}

export const asIdentifier = (name: string): string => `"${name.replace(/"/g, '""')}"`;
export const asLiteral = (text: string): string => `'${text.replace(/'/g, "''")}'`;

export class Connection {
  /** The name of the database that the SDK works on: `main`, or that of an attached one. */
  readonly schemaName: string;
  /** The same, as it stands in a statement. */
  readonly schema: string;
  readonly #query: Query;

  constructor(query: Query, schemaName = 'main') {
    this.#query = query;
    this.schemaName = schemaName;
    this.schema = schemaName === 'main' ? schemaName : asIdentifier(schemaName);
  }

  /** Returns the same connection, for work on an attached database. */
  forSchema(name: string): Connection {
    return new Connection(this.#query, name);
  }

  *rows(sql: string): Steps<string[][]> {
    let rows: unknown;
    try {
      rows = yield this.#query(sql);
    } catch (error) {
      if (error instanceof HoldfastError && error.code === 'aborted') throw error;
      const code = CORRUPTION.test(String(error)) ? 'store-damaged' : 'store-unavailable';
      fail(code, `the app's database refuses "${sql}": ${String(error)}`, {}, error);
    }
    if (!Array.isArray(rows) || rows.some((row) => typeof row !== 'object' || row === null))
      return fail('configuration', '"query" must return a list of rows, also for a statement that has none');
    return rows.map((row) => Object.values(row).map(String));
  }

  *column(sql: string, index = 0): Steps<string[]> {
    return (yield* this.rows(sql)).map((row) => row[index] ?? '');
  }

  *number(sql: string): Steps<number> {
    return Number((yield* this.column(sql))[0]);
  }

  /**
   * Runs the work in a transaction. It commits even after a failure, so that it discards no write that the
   * app made on the lent connection.
   */
  *transaction<T>(work: Steps<T>): Steps<T> {
    // Keep this outside the `try`: if it fails, the open transaction may be the app's, and must not be committed.
    yield* this.rows('BEGIN IMMEDIATE');
    try {
      return yield* work;
    } finally {
      yield* this.#commit();
    }
  }

  *#commit(): Steps<void> {
    try {
      yield* this.rows('COMMIT');
    } catch (error) {
      // Roll back, or the app's next writes would join a transaction that nobody commits.
      try {
        yield* this.rows('ROLLBACK');
      } catch {
        // SQLite has ended the transaction itself.
      }
      throw error;
    }
  }
}
