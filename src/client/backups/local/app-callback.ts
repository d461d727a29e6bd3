/** Runs work inside one of the app's callbacks that give the SDK temporary access to the database. */
import { fail, HoldfastError } from '#protocol/base';
import { inBackground } from '../../history/concurrency.ts';
import type { BackupsOptions } from '../options.ts';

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

/** Runs the work while the app has closed its database, if it has one. */
export function whileDatabaseClosed<T>(
  { options: { database } }: { readonly options: BackupsOptions },
  work: () => Promise<T>,
): Promise<T> {
  if (database === undefined) return work();
  return inAppCallback<void, T>('whileClosed', (use) => database.whileClosed(use), work);
}
