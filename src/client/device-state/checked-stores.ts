/** Gives the errors of a device's storage a code, and keeps a full disk from spoiling what the nodes have done. */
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
 * @param instead is taken for what is damaged, if the app allows that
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
 * @param reset whether to replace what is damaged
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
 * A guess, a deposit or a note must be durable before it is sent. All else records what has happened, and waits
 * in memory if the storage fails. So the right passcode still gives the key, and the guess back.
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
