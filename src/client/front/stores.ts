/** What a device keeps between sessions, and how any store of texts keeps it. */
import { fromBase64url, type Id, Secret, toBase64url, utf8 } from '#protocol/base';
import { hash } from '#protocol/formats';
import { type ClientKey, clientKeyFrom, generateClientScalar } from '../client-key.ts';
import { type KnownStore, parseKnown, spellKnown } from '../fleet-keys/known-store.ts';
import { type MemoStore, parseMemo, spellMemo } from '../memo-store.ts';

/** Everything that a device keeps. None of it opens a backup. */
export interface Stores {
  /** Returns the client key of this device. */
  readonly clientKey: () => Promise<ClientKey>;
  /** Returns the store for the fleet keys that were seen under this root. */
  readonly known: (root: string) => KnownStore;
  /** Returns the store for the unfinished operations at this fleet. */
  readonly memos: (fleet: Id) => MemoStore;
}

/** A store of texts, such as React Native's AsyncStorage. Names have letters, digits and dots. */
export interface TextStorage {
  /** Returns the text, or nothing if none was saved. */
  readonly getItem: (name: string) => Promise<string | null | undefined> | string | null | undefined;
  /** Saves the text. It must be durable when the result resolves. */
  readonly setItem: (name: string, text: string) => unknown;
}

export function storesIn(storage: TextStorage): Stores {
  const read = async (name: string) => (await storage.getItem(`holdfast.${name}`)) ?? undefined;
  const write = async (name: string, text: string) => void (await storage.setItem(`holdfast.${name}`, text));
  return {
    clientKey: async () => {
      const kept = await read('key');
      const scalar = kept === undefined ? generateClientScalar() : new Secret(fromBase64url(kept));
      if (kept === undefined) await write('key', toBase64url(scalar.reveal()));
      return clientKeyFrom(scalar);
    },
    known: (root) => {
      const name = `known.${hash(utf8(root.trim()))}`;
      return {
        load: async () => {
          const text = await read(name);
          return text === undefined ? undefined : parseKnown(text);
        },
        save: (known) => write(name, spellKnown(known)),
      };
    },
    memos: (fleet) => ({
      load: async (slot) => {
        const text = await read(`memo.${fleet}.${slot}`);
        return text === undefined ? {} : parseMemo(text);
      },
      save: (slot, memo) => write(`memo.${fleet}.${slot}`, spellMemo(memo)),
    }),
  };
}
