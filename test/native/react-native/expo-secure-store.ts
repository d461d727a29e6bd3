/** A double of expo-secure-store, written from its sources for JavaScript and Android. It refuses what they warn of. */
import type { ExpoSecureStore } from '../../../src/client/platforms/react-native/secure-store.ts';

type Options = Parameters<ExpoSecureStore['getItemAsync']>[1];

const SPOILT = '\0spoilt';

export class SecureStore implements ExpoSecureStore {
  readonly AFTER_FIRST_UNLOCK_THIS_DEVICE_ONLY = 1;
  /** Android's shared preferences are a map in memory, which each change saves whole. */
  memory = new Map<string, string>();
  disk = new Map<string, string>();
  isDiskFull = false;
  /** Sees each call first, and may throw. */
  onCall: () => void = () => undefined;

  restart(): void {
    this.memory = new Map(this.disk);
  }

  /** As if the Keystore could no longer decrypt any item. */
  spoil(): void {
    for (const name of this.memory.keys()) this.memory.set(name, SPOILT);
  }

  async getItemAsync(key: string, options: Options): Promise<string | null> {
    const value = this.memory.get(this.#nameOf(key, options));
    if (value === SPOILT) throw new Error('Could not decrypt the value');
    return value ?? null;
  }

  async setItemAsync(key: string, value: string, options: Options): Promise<void> {
    const name = this.#nameOf(key, options);
    if (unescape(encodeURIComponent(value)).length > 2048)
      throw new Error('the value is larger than 2048 bytes');
    if (options.keychainAccessible !== this.AFTER_FIRST_UNLOCK_THIS_DEVICE_ONLY)
      throw new Error('a background task cannot read this item, or it can reach another device');
    this.memory.set(name, value);
    // The module ignores the result.
    this.#commit();
  }

  async deleteItemAsync(key: string, options: Options): Promise<void> {
    if (this.memory.delete(this.#nameOf(key, options)) && !this.#commit())
      throw new Error('Could not delete the item from SecureStore');
  }

  #nameOf(key: string, { keychainService }: Options): string {
    this.onCall();
    if (!/^[\w.-]+$/.test(key)) throw new Error('Invalid key provided to SecureStore');
    return `${keychainService}-${key}`;
  }

  #commit(): boolean {
    if (!this.isDiskFull) this.disk = new Map(this.memory);
    return !this.isDiskFull;
  }
}
