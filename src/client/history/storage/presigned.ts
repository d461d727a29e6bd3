/**
 * Implements the four calls of a storage as presigned requests to an S3-compatible store. The caller supplies
 * the signer.
 */
import { fail, fromUtf8, HoldfastError } from '#protocol/base';
import { RETRY_DELAYS_MS, withRetries } from '../retry.ts';
import { type Answer, exchange, startOf, type TransportOptions } from './exchange.ts';
import { Traffic } from './silence.ts';
import type { ByteRange, HistoryStorage, PutOptions, StoredObject } from './storage.ts';
import { element } from './xml.ts';

/** A request for the app's server to sign. `list` is S3's ListObjectsV2, and its `name` is the prefix. */
export type StorageRequest =
  | { readonly operation: 'get' | 'delete'; readonly name: string }
  | { readonly operation: 'put'; readonly name: string; readonly bytes: number }
  | { readonly operation: 'list'; readonly name: string; readonly continuationToken: string | undefined };

interface Call extends PutOptions {
  readonly body?: Uint8Array;
  readonly range?: ByteRange;
}

export type Signer = (
  request: StorageRequest,
  call: Call & { readonly isRetry: boolean },
) => Promise<{ readonly url: string; readonly headers?: Readonly<Record<string, string>> }>;

export const METHODS = { get: 'GET', list: 'GET', put: 'PUT', delete: 'DELETE' };
const EXPECTED = { get: [404, 416], list: [], put: [], delete: [404] };
export const PAGES_MAX = 10_000;

export function presignedStorage(sign: Signer, transport: TransportOptions): Required<HistoryStorage> {
  const traffic = new Traffic();
  /** The size of each object, as it was last listed or stored. */
  const sizes = new Map<string, number>();
  let keepsDeleted = false;

  async function list(prefix: string, call: Call): Promise<StoredObject[]> {
    const pages = await listPages(prefix, async (continuationToken) =>
      fromUtf8((await send({ operation: 'list', name: prefix, continuationToken }, call)).body),
    );
    const objects = pages
      .map((object) => ({ ...object, name: object.name.split('/').slice(-2).join('/') }))
      .filter(({ name }) => name.startsWith(prefix));
    for (const name of sizes.keys()) if (name.startsWith(prefix)) sizes.delete(name);
    for (const { name, bytes } of objects) sizes.set(name, bytes);
    return objects;
  }

  /**
   * Checks a suspicious response against the store's listing. A whole object, or a 404 without S3's error code,
   * could have come from any web server.
   */
  async function isFromStore({ operation, name }: StorageRequest, answer: Answer, call: Call) {
    const { status, body } = answer;
    const isBare404 = status === 404 && element(startOf(body), 'Code') !== 'NoSuchKey';
    const isWhole = operation === 'get' && status < 300 && status !== 206;
    if (!isBare404 && (!isWhole || sizes.get(name) === body.length)) return true;
    await list(`${name.split('/')[0]}/`, { signal: call.signal, retryDelaysMs: [] });
    return sizes.get(name) === (isWhole ? body.length : undefined);
  }

  function send(request: StorageRequest, call: Call): Promise<Answer> {
    const { operation, name } = request;
    const { signal, body, range, retryDelaysMs = RETRY_DELAYS_MS } = call;
    const failure = `the storage did not ${operation} ${name}`;
    const once = async (isRetry: boolean): Promise<Answer> => {
      const { url, headers } = await sign(request, { ...call, isRetry }).catch((error) => {
        if (error instanceof HoldfastError) throw error;
        return fail('unreachable', `${failure}: ${String(error)}`, {}, error);
      });
      const init = {
        method: METHODS[operation],
        headers: {
          ...headers,
          ...(range && { range: `bytes=${range.offset}-${range.offset + range.length - 1}` }),
        },
        ...(body && { body: body as Uint8Array<ArrayBuffer> }),
      };
      const bytesMax = range?.length ?? 0;
      const answer = await exchange(transport, url, {
        init,
        signal,
        failure,
        bytesMax,
        expected: EXPECTED[operation],
        traffic,
        isRetry,
      });
      const flaw =
        flawOf(request, answer) ??
        ((await isFromStore(request, answer, call)) ? undefined : 'something other than the store answered');
      return flaw === undefined ? answer : fail('unreachable', `${failure}: ${flaw}`, { mayArrive: true });
    };
    return withRetries(once, retryDelaysMs, signal, ({ evidence }) => !(body && evidence['mayArrive']));
  }

  return {
    copies: true,
    keepsDeleted: () => keepsDeleted,

    async put(name, body, call) {
      await send({ operation: 'put', name, bytes: body.length }, { ...call, body });
      sizes.set(name, body.length);
    },

    async get(name, range, call) {
      const { status, body } = await send({ operation: 'get', name }, { ...call, range });
      if (status === 404) return undefined;
      if (status === 416) return new Uint8Array();
      // Cut out the range here if the server has ignored it, and sent the whole object.
      return status === 206 ? body : body.subarray(range.offset, range.offset + range.length);
    },

    list,

    async delete(name, call) {
      const { header } = await send({ operation: 'delete', name }, call);
      keepsDeleted ||= header('x-amz-delete-marker') === 'true';
    },
  };
}

/**
 * Detects an answer that is a network's login page, or is truncated. Neither may be mistaken for damage, or
 * for a storage with fewer objects.
 */
function flawOf({ operation }: StorageRequest, { status, body, header }: Answer): string | undefined {
  if (operation === 'list')
    return startOf(body.subarray(-512)).includes('</ListBucketResult>')
      ? undefined
      : 'its URL gives no complete ListObjectsV2 result';
  // A store answers an upload or a deletion without HTML or XML.
  if (operation !== 'get' && status < 300 && /^[\s\xef\xbb\xbf]*</.test(startOf(body)))
    return 'a web page answered';
  const [, first, last] = /(\d+)-(\d+)/.exec(header('content-range')) ?? [];
  return status === 206 && body.length <= Number(last) - Number(first) ? 'the answer ends early' : undefined;
}

function objectIn(entry: string): StoredObject {
  return {
    name: element(entry, 'Key') ?? '',
    bytes: Number(element(entry, 'Size')),
    etag: element(entry, 'ETag'),
    modifiedMs: Date.parse(element(entry, 'LastModified') ?? '') || undefined,
  };
}

/**
 * Reads all pages of a ListObjectsV2.
 * @returns the objects, with their full keys
 */
export async function listPages(
  prefix: string,
  readPage: (continuationToken: string | undefined) => Promise<string>,
): Promise<StoredObject[]> {
  const objects: StoredObject[] = [];
  let continuationToken: string | undefined;
  for (let page = 0; page < PAGES_MAX; page += 1) {
    const xml = await readPage(continuationToken);
    for (const entry of xml.split('<Contents>').slice(1)) objects.push(objectIn(entry));
    if (element(xml, 'IsTruncated') === 'false') return objects;
    const next = element(xml, 'NextContinuationToken');
    if (next === undefined || next === continuationToken) break;
    continuationToken = next;
  }
  return fail('configuration', `the URL to list ${prefix} gives no complete ListObjectsV2 result`);
}
