/**
 * Separates the data of different services in a key store that all of a user's programs share, such as Node's
 * default.
 *
 * Each service has records of its own. No field of a profile identifies a service permanently, so a service is
 * recognised by its identifiers: the ids of its fleets, its root keys, and the ids of the account's recovery
 * methods. A backup key is no identifier, because a person can use one key with two services. For each identifier
 * that it has seen, the store holds the id of the service's records.
 *
 * An unreadable record is never treated as missing: the call fails, and the next one reads again.
 */
import { fail, HoldfastError, type Id, isId, utf8 } from '#protocol/base';
import { type FleetEntry, parseEntry } from '#protocol/fleet';
import { hash } from '#protocol/statements';
import { parseRoot } from '#protocol/trust';
import type { TextStorage } from '../../vault/device-state/versioned-json.ts';
import { lineOf, type Profile } from '../../vault/fleet-keys/profile.ts';
import type { AccountReading } from '../../vault/reading/reading.ts';
import {
  backupKeysIn,
  isCandidate,
  type KeyList,
  mergeKeyLists,
  publicKeyIn,
  type StoredKey,
} from './key-list.ts';
import { type DeviceRecords, KeyRecord, type Notes, NotesRecord, useKeyStore } from './records.ts';

/** A service's identifiers. They are unique only within its namespace. */
interface Identifiers {
  readonly namespace: string;
  readonly ids: readonly string[];
}

const identifiersOf = ({ namespace, fleets }: FleetEntry): Identifiers => ({
  namespace,
  ids: fleets.map(({ fleet }) => fleet.id),
});

function identifiersIn({ entry, root = '' }: Profile): Identifiers {
  try {
    if (entry !== undefined) return identifiersOf(parseEntry(lineOf(entry, 'entry')));
    const { namespace, keys } = parseRoot(lineOf(root, 'root'));
    return { namespace, ids: [...keys.keys()] };
  } catch {
    // Connecting reports the invalid profile later. Until the profile is fixed, treat it as a separate service.
    return { namespace: '', ids: [JSON.stringify([entry, root])] };
  }
}

export interface SharedStoreOptions {
  readonly profile: Profile;
  /** The hash of the tenant and the person. */
  readonly person: Id;
  readonly keyStore: TextStorage;
  readonly storage: TextStorage;
  /** False if the app has a storage of its own, whose notes need no separation. */
  readonly isStorageShared: boolean;
}

/** The records of one service. */
interface Service {
  readonly id: Id;
  readonly keys: KeyRecord;
  readonly notes: NotesRecord;
}

const requireNotes = async ({ notes }: DeviceRecords): Promise<Notes> =>
  (await notes.load()) ?? fail('device-storage', 'the storage of this device cannot be read');

export class SharedStore implements DeviceRecords {
  readonly keys: DeviceRecords['keys'] = {
    load: () => this.#loadKeys(),
    save: async (keys) => (await this.#own()).keys.save(keys),
    inTurn: (work, signal) => this.#unassigned.keys.inTurn(work, signal),
  };
  readonly notes: DeviceRecords['notes'];
  /** The records of release 0.8, which all services shared. Their lock guards the records of every service. */
  readonly #unassigned: Service;
  readonly #options: SharedStoreOptions;
  /** The names of the key store items that map the profile's identifiers to the service's id. */
  readonly #profileItems: readonly string[];
  /** The service's records. Undefined until `#profileItems` have been read. */
  #service: Service | undefined;
  /** Why the last `link` has failed. Other records may then have keys of this service. */
  #linkError: unknown;

  constructor(options: SharedStoreOptions) {
    const { profile, person, keyStore, storage, isStorageShared } = options;
    this.#options = options;
    const notes = new NotesRecord(storage, person);
    this.#unassigned = { id: person, keys: new KeyRecord(keyStore, person), notes };
    this.#profileItems = this.#itemsOf(identifiersIn(profile));
    const ownNotes: DeviceRecords['notes'] = {
      load: async () => (await this.#own().catch(() => undefined))?.notes.load(),
      save: (changed) =>
        this.#own().then(
          (own) => own.notes.save(changed),
          (error: HoldfastError) => error,
        ),
    };
    this.notes = isStorageShared ? ownNotes : notes;
  }

  /**
   * Migrates the key that release 0.8 last used with exactly this profile. It sends no request.
   * @param profile the hash of the profile, as stored in the notes
   */
  async open(profile: Id): Promise<void> {
    const areOwn = (notes: Notes): boolean => notes.profile === profile;
    const notes = await requireNotes(this.#unassigned);
    if (!areOwn(notes)) return;
    const owner = notes.reading?.owner;
    if (this.#options.isStorageShared || (await this.#unassignedKeyOf(owner)))
      await this.keys.inTurn(() => this.#takeOver(owner, areOwn), undefined);
  }

  /**
   * Records the service's identifiers from a read of the account, and migrates the keys that belong to this
   * service. Call it while holding the key store's lock (`inTurn`).
   * @returns whether the keys or the notes have changed
   */
  async link(entry: FleetEntry, reading: AccountReading): Promise<boolean> {
    const hasFailed = this.#linkError !== undefined;
    this.#linkError = undefined;
    try {
      const hasMoved = await this.#linkIdentifiers(entry, reading);
      return (await this.#takeKeysOf(reading)) || hasMoved || hasFailed;
    } catch (error) {
      this.#linkError = error;
      throw error;
    }
  }

  /**
   * Returns the keys in release 0.8's shared list that no service has claimed. Use them only to open backups.
   * @throws if the list cannot be read. A damaged one gives no key, and `keys` reports it.
   */
  unassignedKeys(): Promise<KeyList> {
    return this.#unassigned.keys.load().catch((error: unknown) => {
      if (error instanceof HoldfastError && error.code === 'device-storage-damaged') return [];
      throw error;
    });
  }

  /** Removes this account's keys from release 0.8's shared list. Call it once the service's own record has them. */
  async release(keys: readonly string[]): Promise<void> {
    const listed = await this.unassignedKeys();
    const left = listed.filter(({ key }) => !keys.some((released) => released === key));
    if (left.length < listed.length) await this.#unassigned.keys.save(left);
  }

  /** Returns the id of the service's records. @throws `device-storage` */
  async recordId(): Promise<Id> {
    return (await this.#own()).id;
  }

  /** Finds the service's records by the profile. @throws `device-storage` */
  async #own(): Promise<Service> {
    if (this.#service !== undefined) return this.#service;
    const known = (await this.#servicesAt(this.#profileItems)).find((id) => id !== undefined);
    this.#service ??= this.#serviceOf(known ?? hash(utf8(this.#profileItems.join())));
    return this.#service;
  }

  /** Loads the service's keys. It throws if the current one may be in a record that could not be read. */
  async #loadKeys(): Promise<KeyList> {
    const own = await this.#own();
    const keys = await own.keys.load();
    if (keys.some(isCandidate)) return keys;
    if (this.#linkError !== undefined) throw this.#linkError;
    // Damage to 0.8's list is reported only until this service has a record of its own, as after a sign-out.
    await ((await own.keys.exists()) ? this.unassignedKeys() : this.#unassigned.keys.load());
    return keys;
  }

  /**
   * Merges the records stored under any of the service's identifiers, and points all identifiers at the result.
   * @returns whether any identifier pointed at other records than this store's
   */
  async #linkIdentifiers(entry: FleetEntry, { methods }: AccountReading): Promise<boolean> {
    const { namespace, ids } = identifiersOf(entry);
    const items = [
      ...this.#profileItems,
      ...this.#itemsOf({ namespace, ids: [...ids, ...methods.map(({ id }) => id)] }),
    ];
    const services = await this.#servicesAt(items);
    const before = await this.#own();
    const others = [...new Set(services)].filter((id): id is Id => id !== undefined && id !== before.id);
    for (const other of others) await this.#moveTo(this.#serviceOf(other));
    const { id } = await this.#own();
    for (const [index, item] of items.entries()) if (services[index] !== id) await this.#point(item, id);
    return others.length > 0;
  }

  /**
   * Migrates the keys in release 0.8's shared list that own any part of this account.
   * @returns whether it has changed anything
   */
  async #takeKeysOf({ owner, otherOwners }: AccountReading): Promise<boolean> {
    const areOwn = (notes: Notes): boolean => owner !== undefined && notes.reading?.owner === owner;
    const hasTakenOver = await this.#takeOver(owner, areOwn);
    const hasCopied = owner !== undefined && (await this.#copyTakenKey(owner));
    // A key that still owns a recovery method here belongs to this account too, and a rotation needs it.
    const leftovers = (await this.unassignedKeys()).filter((stored) =>
      otherOwners.includes(publicKeyIn(stored)),
    );
    await this.#assign(leftovers.map((stored) => ({ ...stored, status: 'earlier' })));
    return hasTakenOver || hasCopied || leftovers.length > 0;
  }

  /** Moves keys from 0.8's list to this service's. They are copied before they are removed. */
  async #assign(keys: KeyList): Promise<void> {
    if (keys.length === 0) return;
    const own = await this.#own();
    await own.keys.save(mergeKeyLists(await own.keys.load(), keys));
    for (const stored of keys.filter(isCandidate))
      await this.#point(this.#takerItemOf(publicKeyIn(stored)), own.id);
    await this.release(backupKeysIn(keys));
  }

  /**
   * Copies this owner's key from another service that already took it from release 0.8's list. This happens if the
   * person used one key with both. A service that has ever saved keys copies nothing, so that a sign-out is not
   * undone.
   * @returns whether it has copied the key
   */
  async #copyTakenKey(owner: string): Promise<boolean> {
    const own = await this.#own();
    const [taker] = await this.#servicesAt([this.#takerItemOf(owner)]);
    if (taker === undefined || (await own.keys.exists())) return false;
    const copies = (await this.#serviceOf(taker).keys.load()).filter(
      (stored) => publicKeyIn(stored) === owner,
    );
    const [key] = backupKeysIn(copies);
    if (key !== undefined) await own.keys.save([{ key, status: 'pending', isExposed: copies[0]?.isExposed }]);
    return key !== undefined;
  }

  async #unassignedKeyOf(owner: string | undefined): Promise<StoredKey | undefined> {
    return (await this.unassignedKeys()).find((stored) => publicKeyIn(stored) === owner);
  }

  /**
   * Moves this owner's key out of 0.8's list, and 0.8's notes if they are this service's. The notes go first,
   * because they may say that the key must not be used.
   * @returns whether it has moved anything
   */
  async #takeOver(owner: string | undefined, areOwn: (notes: Notes) => boolean): Promise<boolean> {
    const stored = await this.#unassignedKeyOf(owner);
    const hasMovedNotes = this.#options.isStorageShared && (await this.#takeOverNotes(areOwn));
    // Clear `hasEarlierKeys`, so that the earlier keys are fetched again. That shows which ones are this account's.
    await this.#assign(stored ? [{ ...stored, hasEarlierKeys: undefined }] : []);
    return hasMovedNotes || stored !== undefined;
  }

  async #takeOverNotes(areOwn: (notes: Notes) => boolean): Promise<boolean> {
    const notes = await requireNotes(this.#unassigned);
    if (!areOwn(notes)) return false;
    const own = await this.#own();
    const failure = await own.notes.save({ ...notes, ...(await requireNotes(own)) });
    if (failure === undefined) await this.#unassigned.notes.save({});
    return true;
  }

  /**
   * Merges this store's records into those that the service had under another profile, and switches to them. Keys
   * are copied before they are removed.
   */
  async #moveTo(to: Service): Promise<void> {
    const from = await this.#own();
    const keys = await from.keys.load();
    await to.notes.save({ ...(await requireNotes(from)), ...(await requireNotes(to)) });
    if (keys.length > 0) {
      await to.keys.save(mergeKeyLists(await to.keys.load(), keys));
      await from.keys.save([]);
    }
    this.#service = to;
  }

  #serviceOf(id: Id): Service {
    const { person, keyStore, storage, isStorageShared } = this.#options;
    return {
      id,
      keys: new KeyRecord(keyStore, id, person),
      notes: isStorageShared ? new NotesRecord(storage, id) : this.#unassigned.notes,
    };
  }

  #itemsOf({ namespace, ids }: Identifiers): readonly string[] {
    const { person } = this.#options;
    return ids.map((id) => `holdfast.service.${hash(utf8(JSON.stringify([person, namespace, id])))}`);
  }

  /** Returns the name of the item that says which service has taken this owner's key out of 0.8's list. */
  #takerItemOf(owner: string): string {
    return `holdfast.taken.${hash(utf8(JSON.stringify([this.#options.person, owner])))}`;
  }

  async #point(item: string, service: Id): Promise<void> {
    await useKeyStore('written', () => this.#options.keyStore.setItem(item, service));
  }

  /** Reads which service each item names. A damaged item counts as missing, and is written again. */
  #servicesAt(items: readonly string[]): Promise<readonly (Id | undefined)[]> {
    return Promise.all(
      items.map(async (item) => {
        const text = await useKeyStore('read', () => this.#options.keyStore.getItem(item));
        return text && isId(text) ? text : undefined;
      }),
    );
  }
}
