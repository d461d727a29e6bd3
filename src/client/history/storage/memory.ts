/** A storage in memory. */
import type { HistoryStorage } from './storage.ts';

/**
 * Keeps a history in memory, for tests.
 * @param objects the content, which a test may read and change
 * @returns a storage for `openHistory`
 * @example
 * const history = openHistory({ vault, key, storage: memoryStorage() });
 */
export function memoryStorage(objects: Map<string, Uint8Array> = new Map()): HistoryStorage {
  return {
    copies: true,
    put: async (name, bytes) => void objects.set(name, new Uint8Array(bytes)),
    async get(name, { offset, length }) {
      const found = objects.get(name);
      return found && new Uint8Array(found.subarray(offset, offset + length));
    },
    list: async (prefix) =>
      [...objects]
        .filter(([name]) => name.startsWith(prefix))
        .map(([name, { length }]) => ({ name, bytes: length })),
    delete: async (name) => void objects.delete(name),
  };
}
