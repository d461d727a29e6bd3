/** Connects a device to a real store through the handler, and counts the traffic. */
import { serverStorage } from '../../../src/client/history.ts';
import {
  type BucketOptions,
  type HistoryHandler,
  historyHandler,
} from '../../../src/client/platforms/backend/history/index.ts';
import type { ObjectStore } from '../../backup/s3/object-store.ts';

const SERVER = 'https://app.invalid/history';

export type Traffic = Record<
  | 'upBytes'
  | 'downBytes'
  | 'listingBytes'
  | 'packListings'
  | 'serverCalls'
  | 'puts'
  | 'gets'
  | 'listings'
  | 'deletes',
  number
>;

/** Makes a bucket, and returns the options that reach it. */
export async function makeBucket(store: ObjectStore, name: string): Promise<BucketOptions> {
  await store.request('PUT', `/${name}`);
  const { endpoint, secretAccessKey, ...settings } = store.settings;
  return { ...settings, url: `${endpoint.origin}/${name}`, secretAccessKey: secretAccessKey.reveal() };
}

export const setVersioning = (store: ObjectStore, name: string, status: 'Enabled' | 'Suspended') =>
  store.request(
    'PUT',
    `/${name}?versioning`,
    {},
    `<VersioningConfiguration><Status>${status}</Status></VersioningConfiguration>`,
  );

/** Makes a bucket without versions, and a handler that accepts that. */
export async function handlerFor(
  store: ObjectStore,
  name: string,
  quotaBytes: number,
): Promise<HistoryHandler> {
  return historyHandler({ bucket: { ...(await makeBucket(store, name)), isVersioned: false }, quotaBytes });
}

export function meteredStorage(handler: HistoryHandler, user: string) {
  const traffic: Traffic = {
    upBytes: 0,
    downBytes: 0,
    listingBytes: 0,
    packListings: 0,
    serverCalls: 0,
    puts: 0,
    gets: 0,
    listings: 0,
    deletes: 0,
  };
  async function send(url: string, init: RequestInit): Promise<Response> {
    const response = await (url === SERVER ? handler.handle(new Request(url, init), user) : fetch(url, init));
    const { byteLength } = await response.clone().arrayBuffer();
    const query = new URL(url).searchParams;
    traffic.upBytes += (init.body as string | Uint8Array | undefined)?.length ?? 0;
    traffic[query.has('prefix') ? 'listingBytes' : 'downBytes'] += byteLength;
    if (query.get('prefix')?.endsWith('packs/') && !query.has('continuation-token'))
      traffic.packListings += 1;
    if (url === SERVER) traffic.serverCalls += 1;
    else if (init.method === 'GET') traffic[query.has('prefix') ? 'listings' : 'gets'] += 1;
    else traffic[init.method === 'PUT' ? 'puts' : 'deletes'] += 1;
    return response;
  }
  return { traffic, storage: serverStorage({ url: SERVER, fetch: send }) };
}
