/**
 * Decides whether devices may write to a bucket. (Attack: with only a stolen login, somebody deletes or overwrites a
 * user's objects. Only the bucket's old versions bring them back.)
 */

import { URL_LIFETIME_MS } from '../../../history/storage/signing-api.ts';
import { isRetryable } from '../../../vault/transport/retryable.ts';
import type { Bucket, Versioning } from './bucket.ts';

export interface WritePolicy {
  /**
   * Whether deleted objects may remain as old versions. If unknown it is true, so that no device wrongly claims
   * that deleted data is gone.
   */
  readonly keepsDeleted: boolean;
  /** Why uploads and deletions are refused, in words for the developer. */
  readonly refusal?: string;
}

export const BUCKET_SILENT = 'the bucket does not answer';

/** How long a download waits for the bucket's versioning status, which downloads do not need. */
const DOWNLOAD_PATIENCE_MS = 3000;

const refusalFor = (cause: string, remedy: string): string =>
  `uploads and deletions are refused, because ${cause}, and without versions a stolen login can destroy the backups: ${remedy}, or accept that risk with "isVersioned: false" in the options of the bucket`;

const POLICIES: Readonly<Record<Versioning, WritePolicy>> = {
  on: { keepsDeleted: true },
  off: {
    keepsDeleted: false,
    refusal: refusalFor('the bucket keeps no old versions', 'turn on its versioning'),
  },
  suspended: {
    keepsDeleted: true,
    refusal: refusalFor(
      'the versioning of the bucket is suspended or excludes prefixes',
      'turn it on for all',
    ),
  },
  unknown: {
    keepsDeleted: true,
    refusal: refusalFor(
      'the access key may not ask whether the bucket keeps old versions',
      'allow s3:GetBucketVersioning, or set "isVersioned: true" if it keeps them',
    ),
  },
};

export class VersioningCheck {
  readonly #bucket: Bucket;
  readonly #isVersioned: boolean | undefined;
  #last: { readonly policy: WritePolicy; readonly atMs: number } | undefined;

  /** @param isVersioned the developer's setting. If it is given, the bucket is not asked. */
  constructor(bucket: Bucket, isVersioned: boolean | undefined) {
    this.#bucket = bucket;
    this.#isVersioned = isVersioned;
  }

  /**
   * Returns the policy for a batch of requests. It reuses the bucket's answer for ten minutes, but asks again
   * before it refuses a write, so that turning versioning on takes effect at once.
   * @throws `configuration` if the bucket refuses the server
   */
  async policy(prefix: string, isWrite: boolean): Promise<WritePolicy> {
    if (this.#isVersioned !== undefined) return { keepsDeleted: this.#isVersioned };
    const last = this.#last;
    const isFresh = last !== undefined && Math.abs(Date.now() - last.atMs) <= URL_LIFETIME_MS;
    if (isFresh && !(isWrite && last.policy.refusal)) return last.policy;
    const policy = await this.#ask(prefix, isWrite ? undefined : AbortSignal.timeout(DOWNLOAD_PATIENCE_MS));
    if (policy.refusal !== undefined && policy.refusal !== this.#last?.policy.refusal)
      // biome-ignore lint/suspicious/noConsole: only devices see the response, and their developer must learn why.
      console.error(`historyHandler: ${policy.refusal}`);
    this.#last = { policy, atMs: Date.now() };
    return policy;
  }

  async #ask(prefix: string, signal: AbortSignal | undefined): Promise<WritePolicy> {
    try {
      return POLICIES[await this.#bucket.versioning(prefix, signal)];
    } catch (error) {
      if (!isRetryable(error) && !signal?.aborted) throw error;
      return { keepsDeleted: true, refusal: BUCKET_SILENT };
    }
  }
}
