/** Keeps backup keys out of the key store, on a device that saves only their owner keys. */
import { isSameKey, type KeyList, type StoredKey, scalarOf } from './key-list.ts';

export class KeyMemory {
  /** The fields of each key that stay in memory only, indexed by its private owner key. */
  readonly #unsaved = new Map<string, Pick<StoredKey, 'key' | 'hasEarlierKeys'>>();

  /** Adds the backup keys that are in memory to the saved list. */
  attach(saved: KeyList): KeyList {
    return saved.map((stored) => {
      const unsaved = stored.key === undefined && this.#unsaved.get(scalarOf(stored));
      return unsaved ? { ...stored, ...unsaved, isInMemory: true } : stored;
    });
  }

  /**
   * Moves the backup keys of a list into memory.
   * @param saved the list in the key store. Its backup keys stay there, because they may be the only copies.
   * @returns the list to save
   */
  detach(keys: KeyList, saved: KeyList): KeyList {
    return keys.map((stored) => {
      const { key, hasEarlierKeys, isInMemory: _, ...rest } = stored;
      if (key === undefined || saved.some((known) => known.key && isSameKey(known, stored))) return stored;
      const ownerScalar = scalarOf(stored);
      this.#unsaved.set(ownerScalar, { key, hasEarlierKeys });
      return { ...rest, ownerScalar };
    });
  }

  /** Forgets all backup keys but this one. */
  clear(kept?: StoredKey): void {
    for (const scalar of this.#unsaved.keys()) if (scalar !== kept?.ownerScalar) this.#unsaved.delete(scalar);
  }
}
