/** Reads and writes the objects that are encrypted in one piece: all but packs and markers. */
import { fail, HoldfastError, type Id, idFromBytes } from '#protocol/base';
import type { Keyring } from './format/epoch.ts';
import { decodeManifest, MANIFEST_BYTES_MAX } from './format/manifest.ts';
import { decodeRoot } from './format/parts.ts';
import { decodeRecord, RECORD_BYTES_MAX } from './format/record.ts';
import { free } from './memory.ts';
import type { Folder, Listing, Session } from './session.ts';

interface Kind<T> {
  readonly folder: Folder;
  readonly bytesMax: number;
  readonly decode: (plain: Uint8Array) => T;
  /** Objects of at least this size are cached. */
  readonly cachedFromBytes?: number;
}

export const RECORD = { folder: 'snapshots', bytesMax: RECORD_BYTES_MAX, decode: decodeRecord } as const;
export const MANIFEST = {
  folder: 'manifests',
  bytesMax: MANIFEST_BYTES_MAX,
  decode: decodeRoot,
  // Cache only manifests of at least this size. A smaller one is cheap to download, and downloading shows
  // that it is intact.
  cachedFromBytes: 32 << 10,
} as const;
/**
 * The manifest of a snapshot that has lineage markers and a descendant. Its size threshold for caching is lower,
 * because each scheduled backup would otherwise download `keep` such manifests.
 */
export const CONTINUED_MANIFEST = { ...MANIFEST, cachedFromBytes: 8 << 10 } as const;
export const CHECKPOINT = {
  ...MANIFEST,
  folder: 'checkpoints',
  decode: decodeManifest,
  cachedFromBytes: 0,
} as const;

/**
 * Caches a kind of object whatever its size. Each scheduled backup would otherwise download all the snapshots
 * that only `keepDays` keeps.
 */
export const alwaysCached = <T>(kind: Kind<T>): Kind<T> => ({ ...kind, cachedFromBytes: 0 });

export interface Opened<T> {
  readonly content: T;
  /**
   * The keyed hash of the stored bytes. Unlike their authentication tag, it also detects a change by somebody who
   * has the key.
   */
  readonly digest: Id;
}

/**
 * Encrypts and stores an object, and frees `plain`.
 * @returns the digest of the stored bytes
 */
export async function writeDocument(
  session: Session,
  { folder, cachedFromBytes = Number.POSITIVE_INFINITY }: Kind<unknown>,
  id: string,
  plain: Uint8Array,
): Promise<Id> {
  const epoch = session.setup.keys.current;
  const sealed = await session.cipher(epoch, folder, id).seal(0, plain);
  free(plain);
  const digest = idFromBytes(await session.hash(epoch, sealed));
  await session.put(folder, id, sealed);
  if (sealed.length >= cachedFromBytes) await session.setup.cache.put(folder, id, sealed);
  free(sealed);
  return digest;
}

/**
 * Downloads, decrypts and decodes an object.
 * @returns undefined if it is not there
 * @throws `storage-unfaithful`; `unrecognised` if a later release wrote it under the current key
 */
export async function readDocument<T>(
  session: Session,
  keys: Keyring,
  { folder, bytesMax, decode, cachedFromBytes = Number.POSITIVE_INFINITY }: Kind<T>,
  listing: Listing,
  id: string,
  mayUseCache = false,
): Promise<Opened<T> | undefined> {
  const refuse = (why: string): never => fail('storage-unfaithful', `${folder}/${id} ${why}`);
  const length = listing.get(id);
  if (length === undefined) return undefined;
  if (length < 1 || length > bytesMax) refuse(`has ${length} bytes, and must have 1 to ${bytesMax}`);
  const epoch = keys.epochOf(id) ?? refuse('has an unknown key');
  const { cache } = session.setup;
  const cipher = session.cipher(epoch, folder, id);
  const range = { offset: 0, length };
  const usesCache = mayUseCache && length >= cachedFromBytes;
  let sealed = usesCache ? await cache.get(folder, id, range) : undefined;
  let plain = sealed && (await cipher.open(0, sealed));
  if (sealed === undefined || plain === undefined) {
    sealed = await session.get(folder, id, range);
    if (sealed === undefined) return undefined;
    plain = await cipher.open(0, sealed);
    if (plain === undefined) return cache.evict(folder, id).then(() => refuse('is damaged'));
    if (usesCache) await cache.put(folder, id, sealed);
  }
  const digest = idFromBytes(await session.hash(epoch, sealed));
  session.release(sealed);
  try {
    return { content: decode(plain), digest };
  } catch (error) {
    // Pass on `unrecognised` ("a later release wrote this") only for objects under the current key. Otherwise
    // a thief with an earlier key could use that error to stop every call.
    if (!(error instanceof HoldfastError) || (error.code === 'unrecognised' && keys.isCurrent(id)))
      throw error;
    return refuse(`is invalid: ${error.message}`);
  }
}
