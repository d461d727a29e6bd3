/**
 * Provides `Session`, which sends the storage requests of one history call, with its abort signal and its
 * progress.
 */
import { fail, HoldfastError, type Secret } from '#protocol/base';
import { abortable, throwIfAborted } from '../vault/transport/abort.ts';
import type { Cache } from './cache.ts';
import type { Activity, DeviceState, Remembered } from './device-state.ts';
import { ObjectCipher } from './format/cipher.ts';
import { type Epoch, ID_LENGTH, isObjectId, type Keyring } from './format/epoch.ts';
import { free } from './memory.ts';
import type { Primitives } from './primitives.ts';
import { withRetries } from './retry.ts';
import {
  type ByteRange,
  type FOLDERS,
  type HistoryStorage,
  isObjectName,
  type StorageCallOptions,
} from './storage/storage.ts';
import type { HistoryCallOptions, HistoryOptions, HistoryProgress } from './types.ts';

export type Folder = (typeof FOLDERS)[number];

/** The sizes of a folder's objects, by their names in it. */
export type Listing = ReadonlyMap<string, number>;

/** The options and state that all calls of a history share. */
export interface Setup {
  readonly storage: HistoryStorage;
  readonly vault: HistoryOptions['vault'];
  readonly backupKey: Secret<Uint8Array>;
  /** The keys that the app passed. */
  readonly keys: Keyring;
  readonly primitives: Primitives;
  readonly state: DeviceState<Remembered>;
  readonly activity: DeviceState<Activity>;
  /** Whether `state` and `activity` outlast the process. */
  readonly hasState: boolean;
  readonly device: string | undefined;
  readonly cache: Cache;
  /**
   * Whether the snapshots of earlier days may be read from the cache. A listing or a check must not, because
   * it has to see their damage.
   */
  readonly trustsCache: boolean;
  readonly retryDelaysMs: readonly number[];
  readonly clock: () => number;
  /** Whether the caller has checked the key already. */
  readonly isKeyChecked: boolean;
  /** When this history last asked the fleet about its key, if the answer was `current`. */
  readonly confirmation: { askedMs: number | undefined };
}

/** Returns the id of the object that a marker is about. The marker's name begins with it. */
export const subjectOf = (name: string): string => name.slice(0, ID_LENGTH);

export const isDamage = (error: unknown): error is HoldfastError =>
  error instanceof HoldfastError && error.code === 'storage-unfaithful';

/** Turns a damage error into undefined, and rethrows all others. Pass it to `catch`. */
export function unlessDamaged(error: unknown): undefined {
  if (!isDamage(error)) throw error;
}

/**
 * Ignores the failure of an optional request, and rethrows only an abort or the app's own errors. Pass it to
 * `catch`.
 */
export function unlessFailed(error: unknown): undefined {
  if (!(error instanceof HoldfastError) || error.code === 'aborted') throw error;
}

export class Session {
  readonly setup: Setup;
  readonly signal: AbortSignal | undefined;
  readonly progress = { done: 0, total: 0, bytes: 0, totalBytes: 0, uploadedBytes: 0, downloadedBytes: 0 };
  /** The bytes that a prune can free once this backup has finished. */
  droppedBytes = 0;
  /** True if the last request to the vault failed with a transient error. */
  isVaultUnavailable = false;
  readonly #onProgress: HistoryCallOptions['onProgress'];

  constructor(setup: Setup, { signal, onProgress }: HistoryCallOptions) {
    this.setup = setup;
    this.signal = signal;
    this.#onProgress = onProgress;
  }

  /**
   * Adds to a progress counter, and reports the progress.
   * @throws `aborted`
   */
  advance(what: keyof HistoryProgress, by: number): void {
    throwIfAborted(this.signal);
    this.progress[what] += by;
    this.progress.totalBytes = Math.max(this.progress.totalBytes, this.progress.bytes);
    this.#onProgress?.({ ...this.progress });
  }

  /** Sets how many bytes of items are still to come. The next `advance` reports it. */
  expectBytes(left: number): void {
    this.progress.totalBytes = this.progress.bytes + left;
  }

  get reportsProgress(): boolean {
    return this.#onProgress !== undefined;
  }

  cipher(epoch: Epoch, folder: Folder, id: string): ObjectCipher {
    return new ObjectCipher(this.setup.primitives, epoch, `${folder}/${id}`);
  }

  async hash(epoch: Epoch, content: Uint8Array): Promise<Uint8Array> {
    return this.setup.primitives.hmac(epoch.hashKey.reveal(), content);
  }

  withRetries<T>(work: (isRetry: boolean) => Promise<T>): Promise<T> {
    return withRetries(work, this.setup.retryDelaysMs, this.signal);
  }

  /** Stores a marker, which is an empty object. It does no harm if one arrives twice, or late. */
  mark(folder: Folder, name: string): Promise<void> {
    return this.withRetries(() => this.put(folder, name, new Uint8Array()));
  }

  /** Stores an object, without retries. The caller may reuse the bytes after a success. */
  async put(folder: Folder, name: string, bytes: Uint8Array): Promise<void> {
    const freesSpace = this.progress.uploadedBytes + bytes.length < this.droppedBytes;
    const given = this.setup.storage.copies ? bytes : new Uint8Array(bytes);
    await this.#request('put', `${folder}/${name}`, (path, call) =>
      this.setup.storage.put(path, given, { ...call, freesSpace }),
    );
    this.advance('uploadedBytes', bytes.length);
  }

  /**
   * Downloads a range of an object.
   * @returns undefined if the object is missing; empty bytes if the adapter reports it as damaged
   */
  async get(folder: Folder, name: string, range: ByteRange): Promise<Uint8Array | undefined> {
    const bytes = await this.#request('get', `${folder}/${name}`, (path, call) =>
      this.setup.storage.get(path, range, call),
    ).catch((error) => unlessDamaged(error) ?? new Uint8Array());
    this.advance('downloadedBytes', bytes?.length ?? 0);
    return bytes;
  }

  /** Frees a buffer that `get` returned. */
  release(bytes: Uint8Array | undefined): void {
    if (bytes !== undefined && this.setup.storage.copies) free(bytes);
  }

  /** Lists a folder. It omits files that no history wrote, such as those of a file manager. */
  async list(folder: Folder): Promise<Listing> {
    const prefix = `${folder}/`;
    const hasSuffix = folder === 'intents' || folder === 'floors';
    const objects = await this.#request('list', prefix, (path, call) => this.setup.storage.list(path, call));
    const listing = new Map<string, number>();
    for (const { name, bytes } of objects) {
      const rest = name.slice(prefix.length);
      if (isObjectName(name) && name.startsWith(prefix) && isObjectId(hasSuffix ? subjectOf(rest) : rest))
        listing.set(rest, Number.isSafeInteger(bytes) ? bytes : 0);
    }
    return listing;
  }

  delete(folder: Folder, name: string): Promise<void> {
    return this.#request('delete', `${folder}/${name}`, (path, call) =>
      this.setup.storage.delete(path, call),
    );
  }

  /**
   * Tries to delete an object, and ignores failures. A later prune deletes it anyway, so a backup needs no
   * permission to delete.
   */
  discard(folder: Folder, name: string): Promise<void> {
    return this.#request('discard', `${folder}/${name}`, (path, call) =>
      this.setup.storage.delete(path, call),
    ).catch(() => undefined);
  }

  async #request<T>(
    verb: string,
    path: string,
    send: (path: string, call: StorageCallOptions) => Promise<T>,
  ): Promise<T> {
    const { retryDelaysMs } = this.setup;
    const once = async (): Promise<T> => {
      try {
        return await abortable(() => send(path, { signal: this.signal, retryDelaysMs }), this.signal);
      } catch (error) {
        if (error instanceof HoldfastError) throw error;
        return fail('unreachable', `the storage did not ${verb} ${path}: ${String(error)}`, {}, error);
      }
    };
    return verb === 'put' || verb === 'discard' ? once() : this.withRetries(once);
  }
}
