/** Keeps backup keys out of the key store, on a device that saves only owner keys or a cancel key. */
import { needsOwnerKey } from './cancel-key.ts';
import { isSameKey, type KeyList, publicKeyIn, type StoredKey, scalarOf } from './key-list.ts';
import type { Notes } from './records.ts';

export class KeyMemory {
  /** Whether the device also keeps private owner keys out of the key store, where it can (cancel-key.ts). */
  readonly usesCancelKey: boolean;
  /** The fields of each key that stay in memory only, indexed by its public owner key. */
  readonly #unsaved = new Map<string, Pick<StoredKey, 'key' | 'hasEarlierKeys'>>();

  constructor(usesCancelKey: boolean) {
    this.usesCancelKey = usesCancelKey;
  }

  /** Adds the backup keys that are in memory to the saved list. */
  attach(saved: KeyList): KeyList {
    if (this.#unsaved.size === 0) return saved;
    return saved.map((stored) => {
      const unsaved = stored.key === undefined && this.#unsaved.get(publicKeyIn(stored));
      return unsaved ? { ...stored, ...unsaved, isInMemory: true } : stored;
    });
  }

  /**
   * Moves the backup keys of a list into memory.
   * @param saved the list in the key store. Its backup keys stay there, because they may be the only copies.
   * @returns the list to save
   */
  detach(keys: KeyList, saved: KeyList, notes: Notes): KeyList {
    return keys.map((stored) => {
      const { key, hasEarlierKeys } = stored;
      if (key === undefined || saved.some((known) => known.key && isSameKey(known, stored))) return stored;
      this.#unsaved.set(publicKeyIn(stored), { key, hasEarlierKeys });
      return withoutBackupKey(stored, notes, this.usesCancelKey);
    });
  }

  /** Forgets all backup keys but this one. */
  clear(kept?: StoredKey): void {
    const keptOwner = kept && publicKeyIn(kept);
    for (const owner of this.#unsaved.keys()) if (owner !== keptOwner) this.#unsaved.delete(owner);
  }
}

/** Returns the entry that stands for a backup key in the key store. An entry without that key stays as it is. */
export function withoutBackupKey(stored: StoredKey, notes: Notes, usesCancelKey: boolean): StoredKey {
  const { key, hasEarlierKeys, isInMemory, ...rest } = stored;
  if (key === undefined) return stored;
  if (usesCancelKey && !needsOwnerKey(stored, notes))
    return { ...rest, owner: publicKeyIn(stored), ownerScalar: undefined };
  return { ...rest, owner: undefined, ownerScalar: scalarOf(stored) };
}
