/**
 * Gives the SDK temporary access to the native app's database, called a loan (docs/spec/embedded.md). The host
 * fetches each statement with a separate call, so that all of them run on the thread that holds the app's
 * connection.
 */
import { systemRandom, toHex } from '#protocol/base';
import type { AppDatabase, Query } from '../../backups/options.ts';
import { abortable } from '../../vault/transport/abort.ts';
import type { HostDatabase, LoanKind } from './api/describe.ts';

type Rows = readonly (readonly (string | null)[])[];

/** The result of the last SQL statement. The first call of a loan has neither member. */
interface Outcome {
  readonly rows?: Rows;
  readonly error?: string;
}

const RETURNED = 'the app has ended the loan';

/** The open loans. Ids are random, because a host may still hold one from a JavaScript engine that failed. */
const loans = new Map<string, Loan>();

class Loan {
  readonly #use: (query: Query) => Promise<void>;
  #hasBegun = false;
  #hasEnded = false;
  /** Answers the host's pending call with the next statement. */
  #send: ((sql: string | null) => void) | undefined;
  /** Completes the pending statement with its outcome. */
  #settle: ((outcome: Outcome) => void) | undefined;

  constructor(use: (query: Query) => Promise<void>) {
    this.#use = use;
  }

  get hasBegun(): boolean {
    return this.#hasBegun;
  }

  /** Receives the outcome of a statement. @returns the next statement, or null once the work has ended */
  next(outcome: Outcome): Promise<string | null> {
    if (this.#hasEnded) return Promise.resolve(null);
    return new Promise((resolve) => {
      this.#send = resolve;
      if (this.#hasBegun) return this.#settle?.(outcome);
      this.#hasBegun = true;
      void this.#use((sql) => this.#query(sql)).then(() => {
        this.end();
        this.#send?.(null);
      });
    });
  }

  /** Fails the waiting statement, and all later ones. */
  end(): void {
    this.#hasEnded = true;
    this.#settle?.({ error: RETURNED });
  }

  #query(sql: string): Promise<Rows> {
    return new Promise((resolve, reject) => {
      if (this.#hasEnded) return reject(new Error(RETURNED));
      this.#settle = ({ rows = [], error }) =>
        error === undefined ? resolve(rows) : reject(new Error(error));
      this.#send?.(sql);
    });
  }
}

/** Returns a loan's next statement. An unknown loan has ended, and gets null: the host releases the database. */
export const continueLoan = async (id: string, outcome: Outcome): Promise<string | null> =>
  loans.get(id)?.next(outcome) ?? null;

/**
 * Returns an `AppDatabase` that borrows the host's database for each use.
 * @param closed aborts the wait for the app's lock. A loan that has started always runs to completion.
 */
export async function borrowFrom(database: HostDatabase, closed: AbortSignal): Promise<AppDatabase> {
  async function borrow(kind: LoanKind, use: (query: Query) => Promise<void>): Promise<void> {
    const id = toHex(systemRandom(12));
    const loan = new Loan(use);
    let returned: Promise<unknown> | undefined;
    loans.set(id, loan);
    try {
      await abortable(() => {
        returned = database.lend(kind, id);
        return returned;
      }, closed);
    } catch (error) {
      if (!loan.hasBegun) throw error;
      await returned;
    } finally {
      loans.delete(id);
      loan.end();
    }
  }
  return {
    path: await database.path(),
    withConnection: (use) => borrow('withConnection', use),
    whileClosed: (replace) => borrow('whileClosed', () => replace()),
  };
}
