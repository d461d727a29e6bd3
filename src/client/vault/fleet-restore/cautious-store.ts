/**
 * Keeps unreadable records from being overwritten. They count as absent, because a failing store must not keep a
 * person from their key, but they may still exist.
 */
import { type Code, fail, HoldfastError } from '#protocol/base';
import type { PendingStore } from '../device-state/pending-store.ts';

/** The error codes of a damaged record. Such a record never becomes readable, so it may be overwritten. */
const DAMAGED: readonly Code[] = ['malformed', 'too-large', 'device-storage-damaged'];

/** Returns a view of the store for one operation. Once a read has failed it refuses to save, and so overwrites nothing unseen. */
export function cautious(store: PendingStore): PendingStore {
  let hasFailed = false;
  return {
    async load(slot) {
      try {
        return await store.load(slot);
      } catch (error) {
        hasFailed ||= !(error instanceof HoldfastError && DAMAGED.includes(error.code));
        throw error;
      }
    },
    async save(slot, pending) {
      if (hasFailed) fail('device-storage', 'the storage of this device could not be read');
      await store.save(slot, pending);
    },
  };
}
