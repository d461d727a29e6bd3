/** Defines the interface of the storage that keeps a history. contract.ts tests an implementation. */
import type { CallOptions } from '../../vault/results.ts';

/** An object in a listing. */
export interface StoredObject {
  /** The full name, with its prefix. */
  readonly name: string;
  readonly bytes: number;
  /** A string that changes with the content. With this or `modifiedMs`, `Backups` notices an overwritten object. */
  readonly etag?: string | undefined;
  /** When the object was last written, in milliseconds since 1970. */
  readonly modifiedMs?: number | undefined;
}

/** A part of an object. Its length is at least 1. */
export interface ByteRange {
  readonly offset: number;
  readonly length: number;
}

/** Options of every call of a storage. */
export interface StorageCallOptions extends CallOptions {
  /** The history's retry delays, for a storage that retries requests itself. */
  readonly retryDelaysMs?: readonly number[];
}

/** Options of `HistoryStorage.put`. */
export interface PutOptions extends StorageCallOptions {
  /** This backup drops more than it adds, so a quota should admit the object if it can. */
  readonly freesSpace?: boolean;
}

/**
 * A store of objects. A name is a prefix such as `packs/`, followed by lower-case letters, digits, dots and
 * hyphens. A call that failed may still take effect, at any later time.
 */
export interface HistoryStorage {
  /**
   * Stores an object, which may be empty: durably, and completely or not at all. It must not repeat a request
   * that may still arrive, because that could bring back an object that was deleted meanwhile.
   */
  readonly put: (name: string, bytes: Uint8Array, options: PutOptions) => Promise<void>;
  /** Returns as much of the range as the object has, or undefined if there is no such object. */
  readonly get: (
    name: string,
    range: ByteRange,
    options: StorageCallOptions,
  ) => Promise<Uint8Array | undefined>;
  /** Lists, in any order, every object under a prefix that exists throughout the call, and none deleted before. */
  readonly list: (prefix: string, options: StorageCallOptions) => Promise<readonly StoredObject[]>;
  /** Deletes an object. It is no error if there is none. */
  readonly delete: (name: string, options: StorageCallOptions) => Promise<void>;
  /** Promises that `put` and `get` keep no reference to the bytes. The history then reuses or frees their memory. */
  readonly copies?: boolean;
  /** Says after a delete whether deleted objects still take space, as in a versioned bucket. */
  readonly keepsDeleted?: () => boolean;
}

/**
 * The folders of a history, in the order in which they are deleted: a record is deleted before its data, and
 * a pack before its markers.
 */
export const FOLDERS = [
  'snapshots',
  'checkpoints',
  'checks',
  'manifests',
  'packs',
  'intents',
  'damaged',
  'floors',
] as const;

export const isObjectName = (name: string): boolean => /^[a-z]+\/[a-z0-9][a-z0-9.-]*$/.test(name);
