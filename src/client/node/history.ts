/** The Node entry point of `@holdfast/client/history`. Its storages honour the proxy environment variables. */
import * as portable from '../history/index.ts';
import { defaultFetch } from './fetch.ts';

export * from '../history/node/main.ts';

export function serverStorage(options: portable.ServerStorageOptions): portable.HistoryStorage {
  return portable.serverStorage({ ...options, fetch: options?.fetch ?? defaultFetch });
}

export function httpStorage(options: portable.HttpStorageOptions): portable.HistoryStorage {
  return portable.httpStorage({ ...options, fetch: options?.fetch ?? defaultFetch });
}
