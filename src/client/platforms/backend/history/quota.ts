/**
 * Tracks each user's quota: the stored objects, plus signed uploads that may still arrive. It needs no database
 * besides the bucket.
 */
import { URL_LIFETIME_MS } from '../../../history/storage/signing-api.ts';
import type { StoredObject } from '../../../history/storage/storage.ts';
import type { Bucket } from './bucket.ts';

/**
 * How many empty markers a user may store beyond two for each other object. A prune must write one for each
 * object that it deletes, even with a full quota, so only their number is limited.
 */
const SPARE_MARKERS = 10_000;
/** The minimum size charged for an object. No history has a smaller non-empty object. */
const OBJECT_BYTES_MIN = 1024;
/**
 * How much of `keys/` is admitted whatever the quota says. Otherwise a lowered quota, or a thief who fills it, would
 * keep the owner from replacing a stolen key.
 */
const KEY_FOLDER_BYTES = 262_144;
/** How long a count is reused. For that long, uploads that another process has signed stay unnoticed. */
const RECOUNT_MS = 60_000;

interface Account {
  /** The prefix of the user's objects in `keys/`. */
  readonly keyFolder: string;
  storedBytes: number;
  keyFolderBytes: number;
  markersLeft: number;
  countedAtMs: number;
  readonly signed: Map<string, { readonly bytes: number; readonly atMs: number }>;
}

const charged = (bytes: number): number => bytes && Math.max(bytes, OBJECT_BYTES_MIN);

interface Upload {
  readonly key: string;
  readonly size: number;
  readonly limitBytes: number;
}

function fitsKeyFolder({ keyFolder, keyFolderBytes, signed }: Account, key: string, bytes: number): boolean {
  if (!key.startsWith(keyFolder)) return false;
  let total = keyFolderBytes + bytes;
  for (const [name, put] of signed) if (name !== key && name.startsWith(keyFolder)) total += put.bytes;
  return total <= KEY_FOLDER_BYTES;
}

/** Charges an upload to the account if it fits, and tells whether it did. */
function admit(account: Account, { key, size, limitBytes }: Upload): boolean {
  const { storedBytes, markersLeft, signed } = account;
  // Charge the larger size, because the URL of an earlier request for this name stays valid.
  const bytes = Math.max(charged(size), signed.get(key)?.bytes ?? 0);
  let total = storedBytes + bytes;
  for (const [name, put] of signed) if (name !== key) total += put.bytes;
  const fits =
    bytes === 0 ? signed.size < markersLeft : total <= limitBytes || fitsKeyFolder(account, key, bytes);
  if (fits) signed.set(key, { bytes, atMs: Date.now() });
  return fits;
}

export class Quotas {
  readonly #bucket: Bucket;
  /** The accounts by prefix, in the order of their last count. */
  readonly #accounts = new Map<string, Account>();

  constructor(bucket: Bucket) {
    this.#bucket = bucket;
  }

  /**
   * Reserves quota for uploads. It lists the folder at most once. It never waits for another request, because
   * Cloudflare Workers never settle the promises of a request that has lost its connection.
   * @returns the uploads that do not fit
   */
  async reserve<U extends Upload>(prefix: string, uploads: readonly U[]): Promise<U[]> {
    const known = this.#accounts.get(prefix);
    const nowMs = Date.now();
    const isFresh = known !== undefined && nowMs - known.countedAtMs <= RECOUNT_MS;
    const left = isFresh ? uploads.filter((upload) => !admit(known, upload)) : uploads;
    if (left.length === 0) return [];
    const objects = await this.#bucket.list(prefix);
    // If another request has counted meanwhile, keep its count. This listing may lack an upload that the other one
    // has seen, and no longer charges as signed.
    const latest = this.#accounts.get(prefix);
    const account = latest !== undefined && latest !== known ? latest : this.#count(prefix, objects, nowMs);
    return left.filter((upload) => !admit(account, upload));
  }

  /** @param nowMs when the listing began */
  #count(prefix: string, objects: readonly StoredObject[], nowMs: number): Account {
    const signed: Account['signed'] = new Map(this.#accounts.get(prefix)?.signed);
    const keyFolder = `${prefix}keys/`;
    const account = {
      keyFolder,
      storedBytes: 0,
      keyFolderBytes: 0,
      markersLeft: SPARE_MARKERS,
      countedAtMs: nowMs,
      signed,
    };
    let settledAtMs = nowMs - URL_LIFETIME_MS;
    for (const { name, bytes } of objects) {
      account.storedBytes += charged(bytes);
      if (name.startsWith(keyFolder)) account.keyFolderBytes += charged(bytes);
      account.markersLeft += bytes === 0 ? -1 : 2;
      const put = signed.get(name);
      if (put?.bytes !== charged(bytes)) continue;
      signed.delete(name);
      // Stop charging for unlisted uploads that were signed before a listed record. A backup writes its
      // record last, so those uploads have failed, or were deleted again.
      if (name.startsWith(`${prefix}snapshots/`)) settledAtMs = Math.max(settledAtMs, put.atMs);
    }
    for (const [name, { atMs }] of signed) if (atMs < settledAtMs) signed.delete(name);
    for (const [other, { countedAtMs }] of this.#accounts) {
      if (nowMs - countedAtMs < RECOUNT_MS + URL_LIFETIME_MS) break;
      this.#accounts.delete(other);
    }
    this.#accounts.delete(prefix);
    this.#accounts.set(prefix, account);
    return account;
  }
}
