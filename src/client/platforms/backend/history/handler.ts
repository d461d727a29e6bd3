/** Signs the requests of `serverStorage`, each for one user's prefix (docs/integrate/backup-details.md). */
import { decodeText } from '#protocol/api';
import { fail, fromUtf8, readAtMost, toHex, utf8 } from '#protocol/base';
import { MANIFEST_BYTES_MAX } from '../../../history/format/manifest.ts';
import { PACK_BYTES } from '../../../history/format/pack.ts';
import { METHODS } from '../../../history/storage/presigned.ts';
import {
  BATCH_MAX,
  batchSchema,
  CHECKSUM_HEADER,
  type SigningRequest,
} from '../../../history/storage/signing-api.ts';
import { isObjectName } from '../../../history/storage/storage.ts';
import { isRetryable } from '../../../vault/transport/retryable.ts';
import { Bucket, type BucketOptions, listQuery } from './bucket.ts';
import { ExpiryCheck } from './expiry.ts';
import { Quotas } from './quota.ts';
import { BUCKET_SILENT, VersioningCheck } from './versioning.ts';

/** Options of `historyHandler`. */
export interface HistoryHandlerOptions {
  readonly bucket: BucketOptions;
  /** How much a user may store. `Infinity` sets no limit. */
  readonly quotaBytes: number | ((user: string) => number | Promise<number>);
  /** Returns a user's folder in the bucket, if you already have a layout. It must not be inside another's. */
  readonly folderOf?: (user: string) => string;
}

/** The part of the app's server that keeps histories. */
export interface HistoryHandler {
  /**
   * Answers a request of `serverStorage`.
   * @param request the POST that `serverStorage` sent, with its body unread
   * @param user the id of the user that your login has authenticated. It must never change. Without one, the answer
   *   is 401.
   * @returns the response to send. Uploads and deletions get 503 unless the bucket keeps old versions.
   * @throws `configuration` if the bucket refuses the server; `malformed` for an id that is not a string, or
   *   too long
   */
  handle(request: Request, user: string | null | undefined): Promise<Response>;

  /**
   * Adds up a user's objects, without the earlier versions that a versioned bucket keeps.
   * @param user the user's id
   * @returns their size in bytes
   * @throws `unreachable`; otherwise as `handle`
   */
  usedBytes(user: string): Promise<number>;

  /**
   * Finds out when a user's newest object or earlier version was written.
   * @param user the user's id
   * @returns milliseconds since 1970 by the bucket's clock; 0 if the user has stored nothing
   * @throws `configuration` while uploads are refused, because a device in use would then look idle; otherwise as
   *   `usedBytes`
   */
  lastUploadMs(user: string): Promise<number>;

  /**
   * Tells whether a user has ever made a key without a fleet. Earlier versions of objects count too.
   * @param user the user's id
   * @returns true if a key that no fleet has may open the user's backups
   * @throws as `usedBytes`
   */
  hasKeyRecords(user: string): Promise<boolean>;

  /**
   * Immediately deletes everything that a user has stored, including earlier versions. This cannot be undone, so
   * never call it on the strength of a login alone. The top-level function `deleteAccount` calls it when it is
   * safe.
   * @param user the user's id
   * @param options with `lastUploadMs`, it stops when it finds a newer object, and throws `superseded`
   * @throws as `usedBytes`. It may then be called again.
   */
  deleteAccount(user: string, options?: { readonly lastUploadMs?: number }): Promise<void>;
}

const BODY_BYTES_MAX = 100_000;
/** The longest name, because MinIO stores each part of a key as a file name. */
const NAME_LENGTH_MAX = 255;
/**
 * The factor by which a backup that drops items may exceed the quota. Such a backup must be written before a prune
 * can delete those items.
 */
const RESERVE_FACTOR = 1.1;

/**
 * Turns a user's id into a unique folder name. Stores disagree about `+` and `%` in keys, so unsafe
 * characters become `~` and hex digits.
 */
function escapeId(user: string): string {
  const folder = user.replace(/^\.|[^\w.@-]/gu, (letter) => toHex(utf8(letter)).replace(/../g, '~$&'));
  if (folder.length > NAME_LENGTH_MAX)
    fail('malformed', "the user's id is too long for a folder: pass a hash of it");
  return folder;
}

/**
 * Makes the handler that lets each user's devices reach their own part of a bucket. It sees no key and no data.
 * @param options the bucket, and the quota
 * @returns the handler. Keep it for all requests.
 * @throws `configuration`
 * @example
 * const histories = historyHandler({ bucket: { url, accessKeyId: name, secretAccessKey: text }, quotaBytes: 5e9 });
 * const answer = (request: Request, user: string) => histories.handle(request, user);
 */
export function historyHandler(options: HistoryHandlerOptions): HistoryHandler {
  const bucket = new Bucket(options?.bucket);
  const quotas = new Quotas(bucket);
  const { quotaBytes, folderOf = escapeId } = options;
  if (typeof quotaBytes !== 'function') checkQuota(quotaBytes);
  const versioning = new VersioningCheck(bucket, options.bucket.isVersioned);
  const expiry = new ExpiryCheck(bucket);

  function prefixOf(user: string): string {
    if (typeof user !== 'string' || user === '') fail('malformed', "the user's id must be a string");
    const folder = folderOf(user);
    if (typeof folder !== 'string' || folder.split('/').some((part) => /^\.{0,2}$/.test(part)))
      fail('configuration', '"folderOf" must give a path without empty parts, "." or ".."');
    return `${folder}/`;
  }

  /**
   * Reserves quota for the puts among the requests.
   * @returns the puts for which the quota has no room
   */
  async function reserve(user: string, requests: readonly SigningRequest[]): Promise<SigningRequest[]> {
    const prefix = prefixOf(user);
    const puts = requests.filter(({ operation }) => operation === 'put');
    if (puts.length === 0) return [];
    const quota = typeof quotaBytes === 'function' ? checkQuota(await quotaBytes(user)) : quotaBytes;
    if (!Number.isFinite(quota)) return [];
    const uploads = puts.map((put) => ({
      put,
      key: prefix + put.name,
      size: put.bytes ?? 0,
      limitBytes: put.freesSpace ? quota * RESERVE_FACTOR : quota,
    }));
    return (await quotas.reserve(prefix, uploads)).map(({ put }) => put);
  }

  async function sign(user: string, request: SigningRequest): Promise<string> {
    const { operation, name, bytes = 0, sha256, continuationToken } = request;
    const prefix = prefixOf(user);
    const key = prefix + name;
    if (operation === 'list') return bucket.presign('GET', '', listQuery(key, continuationToken));
    if (operation !== 'put') return bucket.presign(operation.toUpperCase(), key);
    return bucket.presign(
      'PUT',
      key,
      {},
      { 'content-length': String(bytes), ...(sha256 && { [CHECKSUM_HEADER]: sha256 }) },
    );
  }

  async function answer(user: string, requests: readonly SigningRequest[]): Promise<Response> {
    const prefix = prefixOf(user);
    const writes = requests.filter(({ operation }) => operation === 'put' || operation === 'delete');
    // Devices append requests that they may need later, including deletions. Those must not make a download fail,
    // so a deletion counts as a write only if it is the first request.
    const isWrite = writes.some((write) => write.operation === 'put' || write === requests[0]);
    const { keepsDeleted, refusal } = await versioning.policy(prefix, isWrite);
    // Without URLs in the answer, the device retries.
    if (isWrite && refusal === BUCKET_SILENT) return respond(503, { error: refusal });
    if (isWrite && keepsDeleted && refusal === undefined) await expiry.warnOnce(prefix);
    const refused = refusal === undefined ? await reserve(user, requests) : writes;
    const urls = await Promise.all(
      requests.map(async (wanted) => (refused.includes(wanted) ? '' : sign(user, wanted))),
    );
    const status = isWrite && refusal !== undefined ? 503 : 200;
    const error = writes.length > 0 ? refusal : undefined;
    return respond(status, { error, urls, versioned: keepsDeleted, prefix });
  }

  return {
    async handle(request, user) {
      if (request.method !== 'POST') return respond(405, { error: 'expected a POST' });
      if (!user) return respond(401, { error: 'nobody is logged in' });
      const requests = await readBatch(request).catch((error: Error) => error.message);
      if (typeof requests === 'string') return respond(400, { error: requests });
      try {
        return await answer(user, requests);
      } catch (error) {
        if (!isRetryable(error)) throw error;
        return respond(503, { error: BUCKET_SILENT });
      }
    },
    usedBytes: async (user) => (await bucket.list(prefixOf(user))).reduce((sum, { bytes }) => sum + bytes, 0),
    async lastUploadMs(user) {
      const { refusal } = await versioning.policy(prefixOf(user), true);
      if (refusal !== undefined) fail(refusal === BUCKET_SILENT ? 'unreachable' : 'configuration', refusal);
      return bucket.lastUploadMs(prefixOf(user));
    },
    hasKeyRecords: async (user) => bucket.hasAnyVersion(`${prefixOf(user)}keys/`, '.key.'),
    deleteAccount: async (user, limit) => bucket.deleteAll(prefixOf(user), limit?.lastUploadMs),
  };
}

const respond = (status: number, body: object): Response =>
  Response.json(body, { status, headers: { 'cache-control': 'no-store', allow: 'POST' } });

const checkQuota = (bytes: number): number =>
  typeof bytes === 'number' && bytes >= 0
    ? bytes
    : fail('configuration', '"quotaBytes" must be a number of bytes, or Infinity');

async function readBatch(request: Request): Promise<readonly SigningRequest[]> {
  const { requests } = decodeText(
    batchSchema,
    fromUtf8(await readAtMost(request, BODY_BYTES_MAX)),
    'the body',
  );
  if (requests.length > BATCH_MAX) fail('too-large', `a batch has at most ${BATCH_MAX} requests`);
  for (const { operation, name, bytes, sha256 } of requests) {
    if (!Object.hasOwn(METHODS, operation)) fail('malformed', 'an operation is get, put, list or delete');
    if (
      name.length > NAME_LENGTH_MAX ||
      !(operation === 'list' ? /^[a-z]+\/$/.test(name) : isObjectName(name))
    )
      fail('malformed', 'no history has an object or a prefix of this name');
    const bytesMax = name.startsWith('manifests/') ? MANIFEST_BYTES_MAX : PACK_BYTES;
    if (operation === 'put' && (bytes === undefined || bytes > bytesMax))
      fail('too-large', `a put of ${name} must give its size, of at most ${bytesMax} bytes`);
    if (sha256 !== undefined && !/^[A-Za-z0-9+/]{43}=$/.test(sha256))
      fail('malformed', 'a checksum is SHA-256 in base64');
  }
  return requests;
}
