/** Pending operations as files. Each write is synced and renamed, so a crash leaves the old file or the new one. */
import { join } from 'node:path';
import { fail, HoldfastError } from '#protocol/base';
import { type PendingStore, parsePending, serialisePending } from '../../vault/device-state/pending-store.ts';
import { fileStorage } from './files.ts';

/**
 * Keeps pending operations as files that survive a power cut.
 * @param directory a folder that only the user can read; created if it is missing
 * @returns a store; its `load` throws `configuration` for a damaged file, and `unrecognised` for a file of a
 *   later release
 * @throws nothing: it touches no file before the first `load` or `save`
 */
export function filePendingStore(directory: string): PendingStore {
  const files = fileStorage(directory);
  return {
    async load(slot) {
      const file = join(directory, `${slot}.json`);
      const text = await files.getItem(`${slot}.json`);
      if (typeof text !== 'string') return {};
      try {
        return parsePending(text);
      } catch (cause) {
        if (cause instanceof HoldfastError && cause.code === 'unrecognised') throw cause;
        // Do not treat a damaged file as empty: it may hold an unfinished guess or change.
        return fail(
          'configuration',
          `${file} is damaged. If you remove it, this device forgets its unfinished deposit or guess`,
          {},
          cause,
        );
      }
    },
    save: async (slot, pending) => void (await files.setItem(`${slot}.json`, serialisePending(pending))),
  };
}
