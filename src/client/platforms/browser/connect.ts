/** `connect` with the defaults of a browser. */
import { type Id, requireGlobal } from '#protocol/base';
import { fetchUnder } from '../../vault/authority.ts';
import { type ConnectOptions, connectOn } from '../../vault/connect.ts';
import { type PendingStore, parsePending, serialisePending } from '../../vault/device-state/pending-store.ts';
import type { DeviceStores } from '../../vault/device-state/stores.ts';
import type { Vault } from '../../vault/vault.ts';
import { browserArgon2id } from './argon2id.ts';
import { namingRefusedOrigin } from './refused-origin.ts';
import { Database, storesInDatabase } from './stores.ts';

/**
 * Connects with a browser's defaults. In a browser, `@holdfast/client` exports this function as `connect`. It runs
 * Argon2id in a worker. It keeps its state in IndexedDB, where the page cannot read the client key. An unfinished
 * guess is kept only in the tab, or in the worker that calls it.
 * @param options the profile and the login
 * @returns the vault; keep it while this person is logged in
 * @throws as `connect` of `@holdfast/client`
 * @example
 * const vault = await connect({ profile, login: () => login() });
 */
export function connect(options: ConnectOptions): Promise<Vault> {
  // Keep `connect` a plain function, as released: it has a `prototype`, which an async function lacks.
  return connectInBrowser(options);
}

async function connectInBrowser(options: ConnectOptions): Promise<Vault> {
  const send = namingRefusedOrigin(fetchUnder(options.profile, (url, init) => fetch(url, init)));
  if (!options.fetch) requireGlobal('fetch');
  return connectOn({ stores: browserStores(), argon2id: browserArgon2id }, { fetch: send, ...options });
}

function browserStores(): DeviceStores {
  const shared = new Database('holdfast');
  const { clientKey, trustStore } = storesInDatabase(shared);
  return {
    clientKey,
    trustStore: () => trustStore,
    pendingStore: (fleet) =>
      keepingGuessesInTab(storesInDatabase(new Database(`holdfast-${fleet}`)).pendingStore),
    accounts: shared,
  };
}

const guessesOfWorker = new Map<string, string>();

/** A worker has no `sessionStorage`, so its unfinished guesses stay in memory, and end with the worker. */
const guesses = (): Pick<Storage, 'getItem' | 'setItem' | 'removeItem'> =>
  globalThis.sessionStorage ?? {
    getItem: (name) => guessesOfWorker.get(name) ?? null,
    setItem: (name, text) => void guessesOfWorker.set(name, text),
    removeItem: (name) => void guessesOfWorker.delete(name),
  };

const nameOf = (slot: Id): string => `guess ${slot}`;

/**
 * Keeps unfinished guesses in the tab. After a reload the same passcode continues its guess, and is not counted
 * twice. When the tab is closed, the guess is forgotten. (Attack: on a shared computer, the next user finds a
 * guess's OPRF blind in the database, and uses it to test passcodes offline.)
 */
const keepingGuessesInTab = (pendingStore: PendingStore): PendingStore => ({
  load: async (slot) => {
    const text = guesses().getItem(nameOf(slot));
    return { ...(await pendingStore.load(slot)), ...(text !== null && parsePending(text)) };
  },
  save: async (slot, { attempt, ...rest }) => {
    if (attempt === undefined) guesses().removeItem(nameOf(slot));
    else guesses().setItem(nameOf(slot), serialisePending({ attempt }));
    await pendingStore.save(slot, rest);
  },
});
