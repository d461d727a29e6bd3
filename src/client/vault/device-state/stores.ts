/** Defines the stores that a device keeps between sessions, and implements them on any store of strings. */

import { fromBase64url, type Id, Secret, toBase64url, utf8 } from '#protocol/base';
import { hash } from '#protocol/statements';
import { inTurn } from '../call-queue.ts';
import { type ClientKey, clientKeyFrom, generateClientScalar } from '../login/client-key.ts';
import { type PendingStore, pendingStoreIn } from './pending-store.ts';
import { type TrustStore, trustStoreIn } from './trust-store.ts';
import type { TextStorage } from './versioned-json.ts';

/** Everything that a device keeps. None of it opens a backup. */
export interface DeviceStores {
  /** Returns the client key of this device. */
  readonly clientKey: () => Promise<ClientKey>;
  /** Returns the store for the fleet keys that were seen under this root. */
  readonly trustStore: (root: string) => TrustStore;
  /** Returns the store for the unfinished operations at this fleet. */
  readonly pendingStore: (fleet: Id) => PendingStore;
  /** Caches which account belongs to each login. Without it, `connect` must contact the token exchange. */
  readonly accounts?: TextStorage | undefined;
}

/**
 * Returns the device's stores on top of a key-value storage of strings.
 * @param reset whether to replace a damaged client key
 */
export function storesIn(storage: TextStorage, reset = false): DeviceStores {
  return {
    // Serialise the calls, so that an app that connects twice at once gets the same key.
    clientKey: () =>
      inTurn('client key', async () => {
        const kept = (await storage.getItem('holdfast.key')) ?? undefined;
        try {
          if (kept !== undefined) return clientKeyFrom(new Secret(fromBase64url(kept)));
        } catch (error) {
          if (!reset) throw error;
        }
        const scalar = generateClientScalar();
        await storage.setItem('holdfast.key', toBase64url(scalar.reveal()));
        return clientKeyFrom(scalar);
      }),
    trustStore: (root) => trustStoreIn(storage, `holdfast.known.${hash(utf8(root.trim()))}`),
    pendingStore: (fleet) => pendingStoreIn(storage, `holdfast.memo.${fleet}.`),
    accounts: storage,
  };
}
