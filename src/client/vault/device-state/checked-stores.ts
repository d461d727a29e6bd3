/**
 * Wraps a device's stores, so that their errors get a code, and a full disk cannot fail an operation that the nodes
 * have completed.
 */
import { fail, HoldfastError, type Id } from '#protocol/base';
import type { PendingOperations } from '#protocol/client';
import type { PendingStore } from './pending-store.ts';
import type { DeviceStores } from './stores.ts';

/**
 * Runs a storage call, and converts its errors.
 * @throws `device-storage`, with the evidence `errno` for the error of a file
 */
export async function inStorage<T>(use: () => T): Promise<Awaited<T>> {
  try {
    return await use();
  } catch (error) {
    if (error instanceof HoldfastError) throw error;
    const errno = (error as { code?: unknown } | undefined)?.code;
    const evidence = typeof errno === 'string' ? { errno } : {};
    return fail('device-storage', `the storage of this device fails: ${error}`, evidence, error);
  }
}

/**
 * Runs a storage call, and handles a damaged record.
 * @param instead supplies the value to use in place of a damaged record, if the app allows that
 */
async function typed<T>(use: () => Promise<T>, instead?: () => Promise<T>): Promise<T> {
  try {
    return await inStorage(use);
  } catch (error) {
    if (!(error instanceof HoldfastError) || (error.code !== 'malformed' && error.code !== 'too-large'))
      throw error;
    if (instead !== undefined) return typed(instead);
    const message = `what this device has stored is damaged (${error.message}): connect with "resetStorage"`;
    return fail('device-storage-damaged', message, {}, error);
  }
}

/**
 * Wraps the stores so that their failures have error codes.
 * @param reset whether to replace damaged records
 */
export function checkedStores(stores: DeviceStores, reset: boolean): DeviceStores {
  const ifReset = <T>(instead: () => Promise<T>) => (reset ? instead : undefined);
  return {
    ...stores,
    clientKey: () => typed(stores.clientKey),
    trustStore: (root) => {
      const trustStore = stores.trustStore(root);
      return {
        load: () =>
          typed(
            () => trustStore.load(),
            ifReset(async () => undefined),
          ),
        save: (value) => typed(() => trustStore.save(value)),
      };
    },
    pendingStore: (fleet) => {
      const pendingStore = stores.pendingStore(fleet);
      const emptied = (slot: Id) =>
        ifReset(() => pendingStore.save(slot, {}).then((): PendingOperations => ({})));
      return lenient({
        load: (slot) => typed(() => pendingStore.load(slot), emptied(slot)),
        save: (slot, pending) => typed(() => pendingStore.save(slot, pending)),
      });
    },
  };
}

/**
 * Wraps a store to tolerate some failed writes. A guess, a deposit or a note must be durable before its request is
 * sent. All other records describe past events, and stay in memory if the storage fails. So the right passcode
 * still recovers the key, and restores the guess.
 */
function lenient(pendingStore: PendingStore): PendingStore {
  const unsaved = new Map<Id, PendingOperations>();
  return {
    load: async (slot) => unsaved.get(slot) ?? pendingStore.load(slot),
    save: async (slot, pending) => {
      try {
        for (const [other, waiting] of [...unsaved]) {
          await pendingStore.save(other, waiting);
          unsaved.delete(other);
        }
        await pendingStore.save(slot, pending);
      } catch (error) {
        if (
          pending.attempt ||
          (pending.begun && !pending.begun.owners) ||
          (pending.deposit && !pending.deposit.told)
        )
          throw error;
        unsaved.set(slot, pending);
      }
    },
  };
}
