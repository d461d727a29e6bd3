/** Defines the messages between `serverStorage` and `historyHandler` (docs/integrate/backup-details.md). */
import * as v from '#protocol/schema';

export const BATCH_MAX = 256;
export const URL_LIFETIME_MS = 600_000;
export const CHECKSUM_HEADER = 'x-amz-checksum-sha256';

export interface SigningRequest {
  readonly operation: string;
  readonly name: string;
  readonly continuationToken?: string;
  readonly bytes?: number;
  /** The checksum of an upload, in base64. */
  readonly sha256?: string;
  readonly freesSpace?: boolean;
}

export interface SignedBatch {
  /** The signed URLs, in the order of the requests. An empty string stands for a refused request. */
  readonly urls: readonly string[];
  /** Why the server refuses all uploads and deletions. Without it, a refused upload exceeds the quota. */
  readonly error?: string;
  readonly versioned: boolean;
  /** The user's part of the bucket. */
  readonly prefix: string;
}

export const batchSchema: v.Schema<{ readonly requests: readonly SigningRequest[] }> = v.looseObject({
  requests: v.array(
    v.looseObject({
      operation: v.string(),
      name: v.string(),
      continuationToken: v.exactOptional(v.string()),
      bytes: v.exactOptional(v.int(0)),
      sha256: v.exactOptional(v.string()),
      freesSpace: v.exactOptional(v.boolean()),
    }),
  ),
});

export const signedSchema: v.Schema<SignedBatch> = v.looseObject({
  urls: v.array(v.string()),
  error: v.exactOptional(v.string()),
  versioned: v.boolean(),
  prefix: v.string(),
});
