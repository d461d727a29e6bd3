/**
 * A key store on expo-secure-store, written from its sources. It has never run on a device.
 *
 * A value there may have 2,048 bytes, and a record of 150 keys has more. So each record is committed by writing one
 * *head* item. A short record is stored in the head itself. A long one is first written in parts, under whichever
 * of two name prefixes (*banks*) is not in use. The head then names that bank and the number of parts.
 */
import { fail } from '#protocol/base';
import { inTurn } from '../../vault/call-queue.ts';
import type { TextStorage } from '../../vault/device-state/versioned-json.ts';

interface ItemOptions {
  readonly keychainService: string;
  readonly keychainAccessible: number;
}

/** What the SDK uses of expo-secure-store. */
export interface ExpoSecureStore {
  readonly AFTER_FIRST_UNLOCK_THIS_DEVICE_ONLY: number;
  getItemAsync(key: string, options: ItemOptions): Promise<string | null>;
  setItemAsync(key: string, value: string, options: ItemOptions): Promise<void>;
  deleteItemAsync(key: string, options: ItemOptions): Promise<void>;
}

/** Splits a record into parts of 500 code points. Each has at most four bytes, so a part fits into one value. */
const PART = /[\s\S]{1,500}/gu;
const INLINE = '=';
const IN_BANK = /^([ab]) (\d+)$/;
/** The limit for the search for old parts, which would never end in a store whose reads all fail. */
const UNREADABLE_PARTS_MAX = 100;

class SecureRecord {
  readonly #store: ExpoSecureStore;
  readonly #options: ItemOptions;
  readonly #name: string;

  constructor(store: ExpoSecureStore, name: string) {
    this.#store = store;
    this.#options = {
      keychainService: 'holdfast',
      keychainAccessible: store.AFTER_FIRST_UNLOCK_THIS_DEVICE_ONLY,
    };
    this.#name = name;
  }

  async read(): Promise<string | null> {
    const head = await this.#get('head');
    if (head === null) return null;
    if (head.startsWith(INLINE)) return head.slice(INLINE.length);
    const damaged = (): never =>
      fail('device-storage-damaged', 'the record in the secure store is incomplete');
    const [, bank, count] = IN_BANK.exec(head) ?? damaged();
    let text = '';
    for (let at = 0; at < Number(count); at += 1) text += (await this.#get(`${bank}.${at}`)) ?? damaged();
    return text;
  }

  async write(text: string): Promise<void> {
    const parts = text.match(PART) ?? [];
    // A short record needs no read, so a sign-out can overwrite a head that no longer decrypts.
    const bank = parts.length > 1 ? await this.#writeParts(parts) : undefined;
    await this.#set('head', bank ? `${bank} ${parts.length}` : INLINE + text);
    // Force a checked flush. On Android, Expo ignores a write that fails to reach the disk, whereas a deletion
    // saves all items and reports a failure.
    await this.#set('sync', '1');
    await this.#delete('sync');
    for (const each of ['a', 'b']) await this.#deleteParts(each, each === bank ? parts.length : 0);
  }

  /**
   * Writes the parts of a record into the bank that is not in use.
   * @returns the bank that has them
   */
  async #writeParts(parts: readonly string[]): Promise<string> {
    const bank = (await this.#get('head'))?.startsWith('a') ? 'b' : 'a';
    for (const [at, part] of parts.entries()) await this.#set(`${bank}.${at}`, part);
    return bank;
  }

  /**
   * Deletes the parts from index `from` on. The last goes first, so that the next call finds any that an
   * interruption left.
   */
  async #deleteParts(bank: string, from: number): Promise<void> {
    const mayExist = (at: number): Promise<boolean> =>
      this.#get(`${bank}.${at}`).then(
        (part) => part !== null,
        () => at < UNREADABLE_PARTS_MAX,
      );
    let end = from;
    while (await mayExist(end)) end += 1;
    for (let at = end - 1; at >= from; at -= 1) await this.#delete(`${bank}.${at}`);
  }

  #get(item: string): Promise<string | null> {
    return this.#store.getItemAsync(`${this.#name}.${item}`, this.#options);
  }

  #set(item: string, value: string): Promise<void> {
    return this.#store.setItemAsync(`${this.#name}.${item}`, value, this.#options);
  }

  #delete(item: string): Promise<void> {
    return this.#store.deleteItemAsync(`${this.#name}.${item}`, this.#options);
  }
}

/** Returns the key store. Calls run one at a time, because a write deletes parts that a read may still need. */
export function secureKeyStore(store: ExpoSecureStore): TextStorage {
  return {
    getItem: (name) => inTurn(`secure store ${name}`, () => new SecureRecord(store, name).read()),
    setItem: (name, text) => inTurn(`secure store ${name}`, () => new SecureRecord(store, name).write(text)),
  };
}
