/** Runs work inside one of the app's callbacks that give the SDK temporary access to the database. */
import { fail, HoldfastError } from '#protocol/base';
import { inBackground } from '../../history/concurrency.ts';
import { inTurn } from '../../vault/call-queue.ts';
import type { AppDatabase } from '../options.ts';
import { hasCode } from '../state/problems.ts';
import type { ListedDatabase } from './listed-databases.ts';

/**
 * Runs the work once the app's callback provides the database. An error of the work is not passed through the app's
 * code, so that the callback always completes normally and takes the database back.
 * @param name the callback's name, for error messages
 * @throws what the work throws; `store-unavailable` if the callback does
 */
export async function inAppCallback<Access, T>(
  name: string,
  callback: (use: (lent: Access) => Promise<void>) => unknown,
  work: (lent: Access) => Promise<T>,
): Promise<T> {
  let result: Promise<T> | undefined;
  let hasEnded = false;
  async function use(lent: Access): Promise<void> {
    if (hasEnded || result !== undefined) return;
    result = inBackground(work(lent));
    await result.catch(() => undefined);
  }
  try {
    await callback(use);
  } catch (error) {
    await result;
    if (error instanceof HoldfastError && error.code === 'aborted') throw error;
    fail('store-unavailable', `the app's "${name}" has failed: ${String(error)}`, {}, error);
  } finally {
    hasEnded = true;
  }
  return result ?? fail('configuration', `"${name}" must call its argument, and await it`);
}

/** Runs an adapter's `open` or `whileClosed`. They take turns, so that nothing opens a database during its replacement. */
const inTurnOf = <T>({ path }: ListedDatabase, work: () => Promise<T>): Promise<T> =>
  inTurn(`connection to ${path}`, work);

/** Lets the adapters open the app's databases. @throws the app's own error */
export async function openDatabases(listed: readonly ListedDatabase[]): Promise<void> {
  for (const database of listed) await inTurnOf(database, async () => database.adapter.open?.());
}

/** The part of `BackupsContext` that closing the databases needs. */
interface Closable {
  readonly listed: readonly ListedDatabase[];
  readonly unopened: Set<AppDatabase>;
}

export interface Reopened<T> {
  readonly result: T;
  /** Why the app could not open a database again after the work. */
  readonly reopenError: HoldfastError | undefined;
}

/** Calls one adapter's `whileClosed`. If that fails because there is no connection to close, it does without. */
async function lendClosed(
  adapter: AppDatabase,
  unopened: Set<AppDatabase>,
  use: () => Promise<void>,
): Promise<void> {
  let hasClosed = false;
  try {
    await adapter.whileClosed(() => {
      hasClosed = true;
      unopened.add(adapter);
      return use();
    });
  } catch (error) {
    if (hasClosed || !unopened.has(adapter)) throw error;
    await use();
    if (adapter.open === undefined) return;
    await adapter.open();
  }
  unopened.delete(adapter);
}

/**
 * Runs the work while the app has closed all its databases.
 * @throws what the work throws; `store-unavailable` if the app cannot close one
 */
export async function whileDatabasesClosed<T>(
  { listed, unopened }: Closable,
  work: () => Promise<T>,
): Promise<Reopened<T>> {
  const results: T[] = [];
  async function closeFrom(at: number): Promise<void> {
    const database = listed[at];
    if (database === undefined) return void results.push(await work());
    const lend = (use: () => Promise<void>): Promise<void> => lendClosed(database.adapter, unopened, use);
    await inTurnOf(database, () => inAppCallback<void, void>('whileClosed', lend, () => closeFrom(at + 1)));
  }
  const reopenError = await closeFrom(0).then(
    () => undefined,
    (error) => (results.length > 0 && hasCode(error, 'store-unavailable') ? error : Promise.reject(error)),
  );
  return { result: results[0] as T, reopenError };
}
