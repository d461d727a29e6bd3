/** Defines the store for a client's unfinished operations, which must survive a crash: one record per slot. */

import type { Id } from '#protocol/base';
import { type PendingOperations, pendingSchema, unversionedPendingSchema } from '#protocol/client';
import { memoryTexts, parseRecord, serialiseRecord, type TextStorage } from './versioned-json.ts';

/** A store for the client's unfinished operations. The application provides it. */
export interface PendingStore {
  /**
   * Reads the pending operations of a slot.
   * @param slot the id of the slot
   * @returns what was saved last for this slot; `{}` if nothing was saved
   * @throws if the store cannot be read or is damaged; it must not return `{}` then
   */
  load(slot: Id): Promise<PendingOperations>;
  /**
   * Saves a slot's pending operations durably. Resolves only when they are on disk, because the client then acts on
   * them.
   * @param slot the id of the slot
   * @param pending the operations that replace the saved ones
   * @throws if the store cannot be written
   */
  save(slot: Id, pending: PendingOperations): Promise<void>;
}

/**
 * Parses pending operations that a store kept.
 * @param text the output of `serialisePending`, from this release or an earlier one
 * @returns the pending operations
 * @throws `malformed`; `unrecognised` if a later release wrote it. Do not treat either as an empty record.
 */
export function parsePending(text: string): PendingOperations {
  return parseRecord<PendingOperations>(
    pendingSchema,
    text,
    'what a client keeps of a slot',
    unversionedPendingSchema,
  );
}

/**
 * Serialises pending operations for a store that keeps text.
 * @param value what the client passed to `PendingStore.save`
 * @returns JSON. Keep it private: it holds the blind of an unfinished guess, with which passcodes can be
 *   tested offline.
 * @throws a plain `Error` if the value is not valid
 */
export function serialisePending(value: PendingOperations): string {
  return serialiseRecord<PendingOperations>(pendingSchema, value);
}

/**
 * Returns a store for pending operations on top of a key-value storage of strings.
 * @param prefix the start of each item's name, which is followed by the slot's id
 */
export function pendingStoreIn(storage: TextStorage, prefix: string): PendingStore {
  return {
    load: async (slot) => {
      const text = (await storage.getItem(prefix + slot)) ?? undefined;
      return text === undefined ? {} : parsePending(text);
    },
    save: async (slot, value) => void (await storage.setItem(prefix + slot, serialisePending(value))),
  };
}

/**
 * A store in memory, for tests and for pages that need no persistence. It loses interrupted guesses when the
 * program ends.
 * @returns an empty store
 */
export function memoryPendingStore(): PendingStore {
  return pendingStoreIn(memoryTexts(), '');
}
