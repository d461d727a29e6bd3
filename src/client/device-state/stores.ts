/** What a device keeps between sessions, and how any store of texts keeps it. */

import { fromBase64url, type Id, Secret, toBase64url, utf8 } from '#protocol/base';
import { hash } from '#protocol/statements';
import { type ClientKey, clientKeyFrom, generateClientScalar } from '../login/client-key.ts';
import { inTurn } from '../vault/call-queue.ts';
import { type MemoStore, memosIn } from './pending-store.ts';
import { type KnownStore, knownIn } from './trust-store.ts';
import type { TextStorage } from './versioned-json.ts';

/** Everything that a device keeps. None of it opens a backup. */
export interface Stores {
  /** Returns the client key of this device. */
  readonly clientKey: () => Promise<ClientKey>;
  /** Returns the store for the fleet keys that were seen under this root. */
  readonly known: (root: string) => KnownStore;
  /** Returns the store for the unfinished operations at this fleet. */
  readonly memos: (fleet: Id) => MemoStore;
}

/** @param reset whether to replace a damaged client key */
export function storesIn(storage: TextStorage, reset = false): Stores {
  return {
    // An app that connects twice at once must get one key.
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
    known: (root) => knownIn(storage, `holdfast.known.${hash(utf8(root.trim()))}`),
    memos: (fleet) => memosIn(storage, `holdfast.memo.${fleet}.`),
  };
}
