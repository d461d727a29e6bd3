/**
 * The stores of a page: one IndexedDB database with the pending operations, the trust store, and the client
 * key. The browser never shows the private key to the page.
 */

import { requireGlobal } from '#protocol/base';
import { type PendingStore, pendingStoreIn } from '../../vault/device-state/pending-store.ts';
import { type TrustStore, trustStoreIn } from '../../vault/device-state/trust-store.ts';
import { type ClientKey, clientKeyOf, generateClientKeyPair } from '../../vault/login/client-key.ts';

/** The stores of one account. */
export interface BrowserStores {
  /** This device's unfinished operations, for each recovery method. */
  readonly pendingStore: PendingStore;
  /** The fleet keys that this device has seen. */
  readonly trustStore: TrustStore;
  /**
   * Reads the client key of this device. The first call makes it.
   * @returns the key, for the options of a client
   * @throws DOMException if IndexedDB cannot be read
   */
  clientKey(): Promise<ClientKey>;
  /**
   * Reads the same key as `clientKey`, for a login that binds its tokens to it (DPoP, RFC 9449).
   * @returns the key as a pair of WebCrypto
   * @throws DOMException if IndexedDB cannot be read
   */
  clientKeyPair(): Promise<CryptoKeyPair>;
}

const TABLE = 'holdfast';

/**
 * Opens the stores of one account, and creates them the first time.
 * @param name name of the database: use another one for each account of this origin
 * @returns the pending operations, the trust store, and the client key, all in IndexedDB
 * @throws `configuration` without IndexedDB; DOMException if it cannot be opened, or has no space
 */
export async function openBrowserStores(name: string): Promise<BrowserStores> {
  const database = new Database(name);
  await database.open();
  return storesInDatabase(database);
}

/** An IndexedDB database. It opens on first use and after any failure, as a browser may close it at any time. */
export class Database {
  readonly #name: string;
  #opened: Promise<IDBDatabase> | undefined;

  constructor(name: string) {
    this.#name = name;
  }

  open(): Promise<void> {
    return this.#use(async () => undefined);
  }

  getItem<T = string>(key: string): Promise<T | undefined> {
    return this.#use((database) => resultOf(database.transaction(TABLE).objectStore(TABLE).get(key)));
  }

  async names(): Promise<string[]> {
    const keys = await this.#use((database) =>
      resultOf(database.transaction(TABLE).objectStore(TABLE).getAllKeys()),
    );
    return keys.map(String);
  }

  setItem(key: string, value: unknown): Promise<void> {
    return this.change((table) => table.put(value, key));
  }

  change(change: (table: IDBObjectStore) => IDBRequest): Promise<void> {
    return this.#use((database) => committed(database, change));
  }

  async #use<T>(work: (database: IDBDatabase) => Promise<T>): Promise<T> {
    this.#opened ??= openDatabase(this.#name);
    try {
      return await work(await this.#opened);
    } catch (error) {
      this.#opened = undefined;
      throw error;
    }
  }
}

async function openDatabase(name: string): Promise<IDBDatabase> {
  requireGlobal('indexedDB', 'pass `storage` to connect');
  const opening = indexedDB.open(name, 1);
  opening.onupgradeneeded = () => opening.result.createObjectStore(TABLE);
  const database = await resultOf(opening);
  // Close on a version change, or an open page would keep a later release from opening its stores.
  database.onversionchange = () => database.close();
  return database;
}

export function storesInDatabase(database: Database): BrowserStores {
  const clientKeyPair = async () => {
    const stored = await database.getItem<CryptoKeyPair>('client key');
    if (stored !== undefined) return stored;
    const pair = await generateClientKeyPair();
    // Two tabs may start at once. `add` fails in the second one, so both use the key that was written first.
    await database.change((table) => table.add(pair, 'client key')).catch(() => undefined);
    return (await database.getItem<CryptoKeyPair>('client key')) ?? pair;
  };
  const pendingStore = pendingStoreIn(database, 'memo ');
  const trustStore = trustStoreIn(database, 'known');
  return {
    pendingStore,
    trustStore,
    clientKey: async () => clientKeyOf(await clientKeyPair()),
    clientKeyPair,
  };
}

function resultOf<T>(request: IDBRequest<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    request.onsuccess = () => resolve(request.result);
    request.onerror = () => reject(request.error);
  });
}

/** Resolves when the change is on disk, because the client must save before it acts. */
function committed(database: IDBDatabase, change: (table: IDBObjectStore) => IDBRequest): Promise<void> {
  return new Promise((resolve, reject) => {
    const transaction = database.transaction(TABLE, 'readwrite', { durability: 'strict' });
    transaction.oncomplete = () => resolve();
    transaction.onabort = () => reject(transaction.error);
    change(transaction.objectStore(TABLE));
  });
}
