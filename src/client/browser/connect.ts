/** `connect` with the defaults of a browser. */
import type { Id } from '#protocol/base';
import { type PendingStore, parsePending, serialisePending } from '../device-state/pending-store.ts';
import type { DeviceStores } from '../device-state/stores.ts';
import { type ConnectOptions, connectOn } from '../vault/connect.ts';
import type { Vault } from '../vault/vault.ts';
import { browserArgon2id } from './argon2id.ts';
import { type BrowserStores, openBrowserStores } from './stores.ts';

/**
 * Connects as `connect` of `@holdfast/client` does, which is this function in a browser. It runs Argon2id in a
 * worker. It keeps its state in IndexedDB, where the page cannot read the client key, and an unfinished guess
 * only in the tab.
 * @param options the profile and the login
 * @returns the vault; keep it while this person is logged in
 * @throws as `connect` of `@holdfast/client`; DOMException if the browser has no IndexedDB
 * @example
 * const vault = await connect({ profile, login: () => login() });
 */
export function connect(options: ConnectOptions): Promise<Vault> {
  return connectOn({ stores: browserStores(), argon2id: browserArgon2id }, options);
}

function browserStores(): DeviceStores {
  const shared = openedOnce('holdfast');
  return {
    clientKey: async () => (await shared()).clientKey(),
    trustStore: () => ({
      load: async () => (await shared()).trustStore.load(),
      save: async (state) => (await shared()).trustStore.save(state),
    }),
    pendingStore: (fleet) => {
      const own = openedOnce(`holdfast-${fleet}`);
      return keepingGuessesInTab({
        load: async (slot) => (await own()).pendingStore.load(slot),
        save: async (slot, pending) => (await own()).pendingStore.save(slot, pending),
      });
    },
  };
}

function openedOnce(name: string): () => Promise<BrowserStores> {
  let opened: Promise<BrowserStores> | undefined;
  return () => {
    opened ??= openBrowserStores(name);
    return opened;
  };
}

const nameOf = (slot: Id): string => `guess ${slot}`;

/**
 * Keeps unfinished guesses in the tab. After a reload the same passcode continues its guess, and is not
 * counted twice. When the tab is closed, the guess is forgotten. (Attack: on a shared computer, the blind of a
 * guess that stayed in the database tests passcodes offline.)
 */
const keepingGuessesInTab = (pendingStore: PendingStore): PendingStore => ({
  load: async (slot) => {
    const text = sessionStorage.getItem(nameOf(slot));
    return { ...(await pendingStore.load(slot)), ...(text !== null && parsePending(text)) };
  },
  save: async (slot, { attempt, ...rest }) => {
    if (attempt === undefined) sessionStorage.removeItem(nameOf(slot));
    else sessionStorage.setItem(nameOf(slot), serialisePending({ attempt }));
    await pendingStore.save(slot, rest);
  },
});
