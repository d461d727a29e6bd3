/** Gives the errors of a device's storage a code, and keeps a full disk from spoiling what the nodes have done. */
import { fail, HoldfastError, type Id } from '#protocol/base';
import type { Memo } from '#protocol/client';
import type { MemoStore } from './pending-store.ts';
import type { Stores } from './stores.ts';

/** @param instead is taken for what is damaged, if the app allows that */
async function typed<T>(use: () => Promise<T>, instead?: () => Promise<T>): Promise<T> {
  try {
    return await use();
  } catch (error) {
    if (!(error instanceof HoldfastError))
      return fail('device-storage', `the storage of this device fails: ${error}`, {}, error);
    if (error.code !== 'malformed' && error.code !== 'too-large') throw error;
    if (instead !== undefined) return typed(instead);
    const message = `what this device has stored is damaged (${error.message}): connect with "resetStorage"`;
    return fail('device-storage-damaged', message, {}, error);
  }
}

/** @param reset whether to replace what is damaged */
export function checkedStores(stores: Stores, reset: boolean): Stores {
  const ifReset = <T>(instead: () => Promise<T>) => (reset ? instead : undefined);
  return {
    clientKey: () => typed(stores.clientKey),
    known: (root) => {
      const known = stores.known(root);
      return {
        load: () =>
          typed(
            () => known.load(),
            ifReset(async () => undefined),
          ),
        save: (value) => typed(() => known.save(value)),
      };
    },
    memos: (fleet) => {
      const memos = stores.memos(fleet);
      const emptied = (slot: Id) => ifReset(() => memos.save(slot, {}).then((): Memo => ({})));
      return lenient({
        load: (slot) => typed(() => memos.load(slot), emptied(slot)),
        save: (slot, memo) => typed(() => memos.save(slot, memo)),
      });
    },
  };
}

/**
 * A guess, a deposit or a note must be durable before it is sent. All else records what has happened, and waits
 * in memory if the storage fails. So the right passcode still gives the key, and the guess back.
 */
function lenient(memos: MemoStore): MemoStore {
  const unsaved = new Map<Id, Memo>();
  return {
    load: async (slot) => unsaved.get(slot) ?? memos.load(slot),
    save: async (slot, memo) => {
      try {
        for (const [other, waiting] of [...unsaved]) {
          await memos.save(other, waiting);
          unsaved.delete(other);
        }
        await memos.save(slot, memo);
      } catch (error) {
        if (memo.attempt || (memo.begun && !memo.begun.owners) || (memo.deposit && !memo.deposit.told))
          throw error;
        unsaved.set(slot, memo);
      }
    },
  };
}
