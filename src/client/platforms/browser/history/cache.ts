/** Keeps a history's cache in IndexedDB. */
import type { HistoryStorage } from '../../../history/storage/storage.ts';
import { Database } from '../stores.ts';

const database = new Database('holdfast-cache');

/** Stores blobs, of which a range can be read alone. @param history tells this history's objects from others' */
export function cacheOf(history: string): HistoryStorage {
  const keyOf = (name: string): string => `${history} ${name}`;
  const blobOf = (name: string): Promise<Blob | undefined> => database.getItem<Blob>(keyOf(name));
  return {
    copies: true,
    put: (name, bytes) => database.setItem(keyOf(name), new Blob([bytes as BufferSource])),
    async get(name, { offset, length }) {
      const range = (await blobOf(name))?.slice(offset, offset + length);
      return range && new Uint8Array(await range.arrayBuffer());
    },
    async list(prefix) {
      const keys = (await database.names()).filter((key) => key.startsWith(keyOf(prefix)));
      const names = keys.map((key) => key.slice(keyOf('').length));
      return Promise.all(names.map(async (name) => ({ name, bytes: (await blobOf(name))?.size ?? 0 })));
    },
    delete: (name) => database.change((table) => table.delete(keyOf(name))),
  };
}
