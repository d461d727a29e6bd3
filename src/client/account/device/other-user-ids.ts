/**
 * Finds the records that this device keeps for the same account under another `userId`, as after the person's e-mail
 * address has changed. Otherwise their keys would stay on the device after a sign-out.
 *
 * A record counts only if the account was read through it. A key alone does not show whose it is. (Attack: another
 * person on this device names the owner's public key in their own account, and gets the owner's key.)
 */
import { fail, HoldfastError, type Id, isId, utf8 } from '#protocol/base';
import type { FleetEntry } from '#protocol/fleet';
import * as v from '#protocol/schema';
import { hash } from '#protocol/statements';
import type { TextStorage } from '../../vault/device-state/versioned-json.ts';
import type { AccountReading } from '../../vault/reading/reading.ts';
import { isSameKey, type KeyList, publicKeyIn, type StoredKey } from './key-list.ts';
import { KEY_RECORD_PREFIX, KeyRecord, NotesRecord, useKeyStore } from './records.ts';

/** How long a sign-out waits for another record's lock. That record's own sign-out may be waiting for this one's. */
const LOCK_WAIT_MS = 20_000;

/** A key record: its id, and the hash of the person under whose lock it is. */
interface RecordName {
  readonly id: Id;
  readonly person: Id;
}

const id = v.custom<Id>((value) => typeof value === 'string' && isId(value));
const listSchema = v.array(v.object({ id, person: id }));

/** Returns the name of the key store item that lists the records of an account in one fleet. */
const listItemOf = (account: Id, fleet: Id): string =>
  `holdfast.records.${hash(utf8(`${account} ${fleet}`))}`;

export class OtherUserIds {
  readonly #keyStore: TextStorage;
  readonly #storage: TextStorage;
  readonly #person: Id;

  constructor(keyStore: TextStorage, storage: TextStorage, person: Id) {
    this.#keyStore = keyStore;
    this.#storage = storage;
    this.#person = person;
  }

  /**
   * Notes that the account was read through a record, and finds its keys in the others.
   * @param ownId the id of this `userId`'s record
   * @returns the keys that the reading shows to be the account's
   */
  async link(ownId: Id, entry: FleetEntry, reading: AccountReading): Promise<KeyList> {
    const found: StoredKey[] = [];
    for (const other of await this.#register(ownId, entry, reading)) {
      for (const stored of await this.#keysOf(other)) {
        const owner = publicKeyIn(stored);
        // Clear `hasEarlierKeys`, so that the earlier keys are fetched into this record too.
        if (owner === reading.owner) found.push({ ...stored, hasEarlierKeys: undefined });
        else if (reading.otherOwners.includes(owner)) found.push({ ...stored, status: 'earlier' });
      }
    }
    return found;
  }

  /** Tells whether the device has read this account under another `userId` too. It sends no request. */
  async existFor(ownId: Id, reading: AccountReading): Promise<boolean> {
    for (const other of await this.#othersOf(ownId, reading))
      if ((await this.#keysOf(other)).length > 0) return true;
    return false;
  }

  /**
   * Removes the copies of these keys from the account's other records. It sends no request.
   * @throws `device-storage`
   */
  async removeCopies(ownId: Id, keys: KeyList, reading: AccountReading): Promise<void> {
    const isCopy = (stored: StoredKey): boolean => keys.some((own) => isSameKey(own, stored));
    for (const other of await this.#othersOf(ownId, reading)) await this.#removeFrom(other, isCopy);
  }

  async #othersOf(ownId: Id, { account, home }: AccountReading): Promise<RecordName[]> {
    return (await this.#recordsOf(account, [home.fleet])).filter(
      ({ id, person }) => id !== ownId && person !== this.#person,
    );
  }

  /** Adds the own record to the account's list. @returns the other records */
  async #register(ownId: Id, entry: FleetEntry, { account, home }: AccountReading): Promise<RecordName[]> {
    const fleets = entry.fleets.map(({ fleet }) => fleet.id);
    const records = [...(await this.#recordsOf(account, fleets)), { id: ownId, person: this.#person }];
    const distinct = [...new Map(records.map((record) => [record.id, record])).values()];
    const item = listItemOf(account, home.fleet);
    const text = JSON.stringify(distinct);
    if (text !== JSON.stringify(await this.#readList(item)))
      await useKeyStore('written', () => this.#keyStore.setItem(item, text));
    return distinct.filter(({ person }) => person !== this.#person);
  }

  async #recordsOf(account: Id, fleets: readonly Id[]): Promise<RecordName[]> {
    const listed: RecordName[] = [];
    for (const fleet of fleets) listed.push(...(await this.#readList(listItemOf(account, fleet))));
    return listed.length > 0 ? listed : this.#unlistedRecords(account, fleets);
  }

  /** Finds the account's records from before release 0.10, which kept no list, by the last reading in their notes. */
  async #unlistedRecords(account: Id, fleets: readonly Id[]): Promise<RecordName[]> {
    const names = (await useKeyStore('read', () => this.#keyStore.names?.())) ?? [];
    const ids = names.map((name) => name.replace(KEY_RECORD_PREFIX, '')).filter(isId);
    const records: RecordName[] = [];
    for (const id of ids) {
      const reading = (await new NotesRecord(this.#storage, id).load())?.reading;
      if (reading?.account === account && fleets.includes(reading.home.fleet))
        records.push({ id, person: id });
    }
    return records;
  }

  /** Reads another record's keys. A damaged record has none, or it would block every sign-out. */
  async #keysOf(other: RecordName): Promise<KeyList> {
    try {
      return await this.#keyRecordOf(other).load();
    } catch (error) {
      if (error instanceof HoldfastError && error.code === 'device-storage-damaged') return [];
      throw error;
    }
  }

  async #removeFrom(other: RecordName, isCopy: (stored: StoredKey) => boolean): Promise<void> {
    const record = this.#keyRecordOf(other);
    const remove = async (): Promise<void> => {
      const keys = await this.#keysOf(other);
      const left = keys.filter((stored) => !isCopy(stored));
      if (left.length === keys.length) return;
      // Clear the notes first, as a sign-out does. They would report the keys as lost.
      if (left.length === 0) await new NotesRecord(this.#storage, other.id).save({});
      await record.save(left);
    };
    const timeout = new AbortController();
    const timer = setTimeout(() => timeout.abort(), LOCK_WAIT_MS);
    try {
      await record.inTurn(remove, timeout.signal);
    } catch (error) {
      if (timeout.signal.aborted) fail('device-storage', 'another program is using the key store', {}, error);
      throw error;
    } finally {
      clearTimeout(timer);
    }
  }

  /** Reads a list of records. A damaged one counts as empty, and is written again. */
  async #readList(item: string): Promise<RecordName[]> {
    const text = await useKeyStore('read', () => this.#keyStore.getItem(item));
    try {
      return v.parse(listSchema, JSON.parse(text ?? '[]'));
    } catch {
      return [];
    }
  }

  #keyRecordOf({ id, person }: RecordName): KeyRecord {
    return new KeyRecord(this.#keyStore, id, person);
  }
}
