/** Counts what a user has stored, and what was signed and may still arrive. The bucket is the only database. */
import { inTurn } from '../../vault/call-queue.ts';
import { URL_LIFETIME_MS } from '../storage/signing-api.ts';
import type { Bucket } from './bucket.ts';

/** A prune writes an empty object for each one that it deletes, however full the quota is. So only their number is limited. */
const SPARE_MARKERS = 10_000;
/** No history has a smaller object that is not empty. */
const OBJECT_BYTES_MIN = 1024;
/** So long, uploads that another process has signed stay unnoticed. */
const RECOUNT_MS = 60_000;

interface Account {
  storedBytes: number;
  markersLeft: number;
  countedAtMs: number;
  readonly signed: Map<string, { readonly bytes: number; readonly atMs: number }>;
}

const charged = (bytes: number): number => bytes && Math.max(bytes, OBJECT_BYTES_MIN);

export class Quotas {
  readonly #bucket: Bucket;
  /** By prefix, in the order of their last count. */
  readonly #accounts = new Map<string, Account>();

  constructor(bucket: Bucket) {
    this.#bucket = bucket;
  }

  /** @returns whether the object fits */
  reserve(prefix: string, key: string, size: number, limitBytes: number): Promise<boolean> {
    return inTurn(`quota of ${prefix}`, async () => {
      let account = this.#accounts.get(prefix);
      // The URL of an earlier request for this name stays valid.
      const bytes = Math.max(charged(size), account?.signed.get(key)?.bytes ?? 0);
      const fits = ({ storedBytes, markersLeft, signed }: Account): boolean => {
        if (bytes === 0) return signed.size < markersLeft;
        let total = storedBytes + bytes;
        for (const [name, put] of signed) if (name !== key) total += put.bytes;
        return total <= limitBytes;
      };
      if (account === undefined || Date.now() - account.countedAtMs > RECOUNT_MS || !fits(account))
        account = await this.#count(prefix);
      if (!fits(account)) return false;
      account.signed.set(key, { bytes, atMs: Date.now() });
      return true;
    });
  }

  async #count(prefix: string): Promise<Account> {
    const nowMs = Date.now();
    const signed: Account['signed'] = new Map(this.#accounts.get(prefix)?.signed);
    const account = { storedBytes: 0, markersLeft: SPARE_MARKERS, countedAtMs: nowMs, signed };
    let settledAtMs = nowMs - URL_LIFETIME_MS;
    for (const { name, bytes } of await this.#bucket.list(prefix)) {
      account.storedBytes += charged(bytes);
      account.markersLeft += bytes === 0 ? -1 : 2;
      const put = signed.get(name);
      if (put?.bytes !== charged(bytes)) continue;
      signed.delete(name);
      // A record comes last. What was signed before it and is not listed has failed, or was deleted again.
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
