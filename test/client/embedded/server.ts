/** The app's server for backups, with a real store. The header `user` is its login. */
import { afterAll, beforeAll } from 'vitest';
import type { Fetch } from '../../../src/client/index.ts';
import type { HistoryHandler } from '../../../src/client/platforms/backend/history/index.ts';
import { type ObjectStore, startStore } from '../../backup/s3/object-store.ts';
import { handlerFor } from '../history/metered.ts';

export const SERVER = 'https://app.invalid/history';
let store: ObjectStore;
let handler: HistoryHandler;

beforeAll(async () => {
  store = await startStore('minio');
  handler = await handlerFor(store, 'histories', Number.POSITIVE_INFINITY);
});
afterAll(() => store?.[Symbol.asyncDispose]());

/** Returns a `fetch` that reaches the server and its store, and passes all other requests to the fleet. */
export function withServer(toFleet: Fetch): (url: string, init: RequestInit) => Promise<Response> {
  return async (url, init) => {
    if (url === SERVER) return handler.handle(new Request(url, init), new Headers(init.headers).get('user'));
    if (url.startsWith(store.settings.endpoint.origin)) return fetch(url, init);
    return (await toFleet(url, { ...init, body: init.body ? String(init.body) : null })) as Response;
  };
}
