/**
 * The Node entry point of `@holdfast/client/history`. Its `openHistory` uses Node's cryptography and compression,
 * and its storages honour the proxy environment variables.
 */
import * as portable from '../../../history.ts';
import { defaultFetch } from '../fetch.ts';

export * from '../../../history.ts';
export { openHistory } from './primitives.ts';

export function serverStorage(options: portable.ServerStorageOptions): portable.HistoryStorage {
  return portable.serverStorage({ ...options, fetch: options?.fetch ?? defaultFetch });
}

export function httpStorage(options: portable.HttpStorageOptions): portable.HistoryStorage {
  return portable.httpStorage({ ...options, fetch: options?.fetch ?? defaultFetch });
}
