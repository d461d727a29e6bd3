/** A storage in an S3-compatible store, through URLs that the app's server signs. */
import type { CallOptions } from '../../vault/results.ts';
import type { TransportOptions } from './exchange.ts';
import { presignedStorage, type StorageRequest } from './presigned.ts';
import type { HistoryStorage } from './storage.ts';

/** Options of `httpStorage`. */
export interface HttpStorageOptions extends TransportOptions {
  /** Asks the app's server for the URL of a request. */
  readonly sign: (request: StorageRequest, options: CallOptions) => Promise<string>;
}

/**
 * Keeps a history in an S3-compatible store. The device needs no credentials of that store.
 * @param options how to get signed URLs
 * @returns a storage for `openHistory`
 * @throws nothing; its calls throw `unreachable`, `disk-full`, or `configuration` if the store refuses a URL
 * @example
 * const storage = httpStorage({
 *   async sign(request) {
 *     const response = await fetch('/sign', { method: 'POST', body: JSON.stringify(request) });
 *     if (!response.ok) throw new Error(`HTTP ${response.status}`);
 *     return response.text();
 *   },
 * });
 */
export function httpStorage(options: HttpStorageOptions): HistoryStorage {
  return presignedStorage(
    async (request, { signal }) => ({ url: await options.sign(request, { signal }) }),
    options,
  );
}
