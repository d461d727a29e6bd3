/** Reads and writes the account's objects in the app's storage. A damaged object counts as absent. */
import { fail, fromBase64url, HoldfastError } from '#protocol/base';
import {
  epochOf,
  isMarker,
  KEY_OBJECT_BYTES_MAX,
  KEYS_PREFIX,
  type KeyObject,
  type KeyRecord,
  type MarkerKind,
  newName,
  openLabel,
  openRecord,
  parsePasskey,
  type RecordKind,
  sealRecord,
  type WrappedKey,
} from '../../history/format/key-objects.ts';
import { RETRY_DELAYS_MS, withRetries } from '../../history/retry.ts';
import type { HistoryStorage, StorageCallOptions } from '../../history/storage/storage.ts';
import { forgetPasskey } from '../../vault/passkeys/webauthn.ts';
import { abortable } from '../../vault/transport/abort.ts';
import { allOnceEnded } from '../../vault/transport/all-settled.ts';
import { KeyListing } from './key-listing.ts';

/** How many records of one key are read. Only somebody with that key can add more. */
export const RECORDS_MAX = 8;

/** Turns any failure of the storage into one that becomes a result. A spending cap can cause a refusal at any time. */
function explainFailure(error: unknown): never {
  if (!(error instanceof HoldfastError))
    fail('unreachable', `the storage fails: ${String(error)}`, {}, error);
  if (error.code === 'configuration') fail('storage-refused', error.message, error.evidence, error);
  throw error;
}

export class AccountStorage {
  readonly #remote: HistoryStorage;
  readonly #signal: AbortSignal | undefined;
  readonly #isKeyFolderOptional: boolean;

  /** @param isKeyFolderOptional set for an app without `remote`, whose server may refuse `keys/` */
  constructor(remote: HistoryStorage, signal: AbortSignal | undefined, isKeyFolderOptional = false) {
    this.#remote = remote;
    this.#signal = signal;
    this.#isKeyFolderOptional = isKeyFolderOptional;
  }

  /** @param withFloors also finds a key that has replaced another, and has no backup yet */
  async list(withFloors = false): Promise<KeyListing> {
    const names = await allOnceEnded([
      this.#names(KEYS_PREFIX).catch((error: HoldfastError) => {
        if (this.#isKeyFolderOptional && error.code === 'storage-refused') return [];
        throw error;
      }),
      this.#names('snapshots/'),
      ...(withFloors ? [this.#names('floors/')] : []),
    ]);
    return new KeyListing(names.flat());
  }

  /** Returns the records of a key that are intact. */
  async readRecords(key: string, records: readonly KeyObject[]): Promise<KeyRecord[]> {
    const read = async ({ name }: KeyObject) => openRecord(epochOf(key), name, await this.#get(name)) ?? [];
    return (await allOnceEnded(records.slice(0, RECORDS_MAX).map(read))).flat();
  }

  async readPasskey({ name }: KeyObject): Promise<WrappedKey | undefined> {
    return parsePasskey(await this.#get(name));
  }

  /** Reads a passkey of this key. @returns undefined if any part of it was changed */
  async readOwnPasskey(key: string, object: KeyObject): Promise<WrappedKey | undefined> {
    const passkey = await this.readPasskey(object);
    const label = passkey && openLabel(epochOf(key), object.name, passkey);
    return passkey && label !== undefined ? { ...passkey, label } : undefined;
  }

  putRecord(key: string, kind: RecordKind, record: KeyRecord): Promise<void> {
    const epoch = epochOf(key);
    const name = newName(epoch, kind);
    return this.put(name, sealRecord(epoch, name, record));
  }

  mark(key: string, kind: MarkerKind): Promise<void> {
    return this.put(newName(epochOf(key), kind), new Uint8Array());
  }

  /** Stores an object even beyond the quota, because a full storage must not block a rotation. */
  put(name: string, bytes: Uint8Array): Promise<void> {
    return this.#request((call) => this.#remote.put(name, bytes, { ...call, freesSpace: true }));
  }

  /** Deletes passkeys of this key, and asks the browser to remove them from their authenticators. */
  async removePasskeys(key: string, objects: readonly KeyObject[]): Promise<void> {
    for (const object of objects) {
      const passkey = await this.readOwnPasskey(key, object);
      await this.#delete(object);
      if (passkey !== undefined)
        await forgetPasskey(passkey.relyingParty, fromBase64url(passkey.credentialId));
    }
  }

  /** Deletes the records and passkeys of keys whose backups are gone. Markers are never deleted. */
  async removeKeys(listing: KeyListing, isDeleted: (keyId: string) => boolean): Promise<void> {
    for (const object of listing.objects)
      if (!isMarker(object.kind) && isDeleted(object.keyId)) await this.#delete(object);
  }

  #delete({ name }: KeyObject): Promise<void> {
    return this.#request((call) => this.#remote.delete(name, call));
  }

  async #names(prefix: string): Promise<string[]> {
    return (await this.#request((call) => this.#remote.list(prefix, call))).map(({ name }) => name);
  }

  async #get(name: string): Promise<Uint8Array> {
    const range = { offset: 0, length: KEY_OBJECT_BYTES_MAX };
    return (await this.#request((call) => this.#remote.get(name, range, call))) ?? new Uint8Array();
  }

  #request<T>(send: (call: StorageCallOptions) => Promise<T>): Promise<T> {
    const signal = this.#signal;
    const attempt = (): Promise<T> => abortable(async () => send({ signal }), signal);
    return withRetries(attempt, RETRY_DELAYS_MS, signal).catch(explainFailure);
  }
}
