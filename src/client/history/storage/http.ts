/** A storage in an S3-compatible store, through URLs that the app's server signs. */
import { fail, fromUtf8, HoldfastError, readAtMost, whyFetchFailed } from '#protocol/base';
import { abortable, sleep } from '../../abort.ts';
import type { CallOptions } from '../../front/results.ts';
import type { HistoryStorage, StoredObject } from './storage.ts';

/** A request for the app's server to sign. `list` is S3's ListObjectsV2, and its `name` is the prefix. */
export type StorageRequest =
  | { readonly operation: 'get' | 'delete'; readonly name: string }
  | { readonly operation: 'put'; readonly name: string; readonly bytes: number }
  | { readonly operation: 'list'; readonly name: string; readonly continuationToken: string | undefined };

/** Options of `httpStorage`. */
export interface HttpStorageOptions {
  /** Asks the app's server for the URL of a request. */
  readonly sign: (request: StorageRequest, options: CallOptions) => Promise<string>;
  /** Replaces the global `fetch`. */
  readonly fetch?: (url: string, init: RequestInit) => Promise<Response>;
  /** How long one request may take: five minutes by default. */
  readonly timeoutMs?: number;
}

const METHODS = { get: 'GET', list: 'GET', put: 'PUT', delete: 'DELETE' };
const PAUSES_MS = [250, 1000, 4000];
/** With these the store says that it did nothing. */
const TURNED_AWAY = [429, 503];
const DOCUMENT_BYTES_MAX = 8 << 20;
const PAGES_MAX = 10_000;
const ENTITIES: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" };

interface Answer {
  readonly status: number;
  readonly body: Uint8Array;
}

interface Sending extends CallOptions {
  readonly init?: RequestInit;
  readonly bytesMax?: number;
  /** Statuses that are no failure, apart from those of success. */
  readonly expected?: readonly number[];
}

/**
 * Keeps a history in an S3-compatible store. The device needs no credentials of that store.
 * @param options how to get signed URLs
 * @returns a storage for `openHistory`
 * @throws nothing; its calls throw `unreachable`, or `configuration` if the store refuses a URL
 * @example
 * const storage = httpStorage({
 *   sign: async (request) => (await fetch('/sign', { method: 'POST', body: JSON.stringify(request) })).text(),
 * });
 */
export function httpStorage(options: HttpStorageOptions): HistoryStorage {
  return {
    copies: true,
    async put(name, bytes, { signal }) {
      const init = { body: bytes as Uint8Array<ArrayBuffer> };
      await send(options, { operation: 'put', name, bytes: bytes.length }, { signal, init });
    },
    async get(name, { offset, length }, { signal }) {
      const init = { headers: { range: `bytes=${offset}-${offset + length - 1}` } };
      const sending = { signal, init, bytesMax: length, expected: [404, 416] };
      const { status, body } = await send(options, { operation: 'get', name }, sending);
      if (status === 404) return undefined;
      if (status === 416) return new Uint8Array();
      // A server may ignore the range.
      return status === 206 ? body : body.subarray(offset, offset + length);
    },
    list: (prefix, call) => list(options, prefix, call),
    async delete(name, { signal }) {
      await send(options, { operation: 'delete', name }, { signal, expected: [404] });
    },
  };
}

/** Workers and React Native have no XML parser, and S3's elements are flat. */
function element(xml: string, name: string): string | undefined {
  const text = new RegExp(`<${name}>([^<]*)</${name}>`).exec(xml)?.[1];
  return text?.replace(/&(\w+);/g, (whole, entity: string) => ENTITIES[entity] ?? whole);
}

async function list(options: HttpStorageOptions, prefix: string, call: CallOptions): Promise<StoredObject[]> {
  const objects: StoredObject[] = [];
  let continuationToken: string | undefined;
  for (let page = 0; page < PAGES_MAX; page += 1) {
    const { body } = await send(options, { operation: 'list', name: prefix, continuationToken }, call);
    const xml = fromUtf8(body);
    // A login page or half a listing must not pass for a storage with fewer objects.
    if (!xml.includes('</ListBucketResult>')) break;
    for (const entry of xml.split('<Contents>').slice(1)) {
      const name = (element(entry, 'Key') ?? '').split('/').slice(-2).join('/');
      if (name.startsWith(prefix)) objects.push({ name, bytes: Number(element(entry, 'Size')) });
    }
    if (element(xml, 'IsTruncated') === 'false') return objects;
    const next = element(xml, 'NextContinuationToken');
    if (next === undefined || next === continuationToken) break;
    continuationToken = next;
  }
  return fail('configuration', `the URL to list ${prefix} gives no complete ListObjectsV2 result`);
}

/** Errors never quote the URL, which is a credential. */
async function send(options: HttpStorageOptions, request: StorageRequest, sending: Sending): Promise<Answer> {
  const { operation, name } = request;
  const { signal, expected = [] } = sending;
  for (let tries = 0; ; tries += 1) {
    const url = await options.sign(request, { signal });
    const answer = await exchange(options, url, METHODS[operation], sending).catch((error: unknown) =>
      error instanceof HoldfastError ? 'no answer in time' : whyFetchFailed(error).replace(url, 'its URL'),
    );
    const status = typeof answer === 'string' ? undefined : answer.status;
    if (typeof answer !== 'string' && (isSuccess(answer) || expected.includes(answer.status))) return answer;
    const isTurnedAway = status !== undefined && TURNED_AWAY.includes(status);
    const isTransient = status === undefined || status >= 500 || isTurnedAway;
    const pauseMs = PAUSES_MS[tries];
    if (pauseMs === undefined || !(operation === 'put' ? isTurnedAway : isTransient))
      fail(
        isTransient ? 'unreachable' : 'configuration',
        `the storage did not ${operation} ${name}: ${explain(answer)}`,
      );
    await sleep(pauseMs, signal);
  }
}

const isSuccess = ({ status }: Answer): boolean => status >= 200 && status < 300;

function explain(answer: Answer | string): string {
  if (typeof answer === 'string') return answer;
  const code = /<Code>(\w+)</.exec(String.fromCharCode(...answer.body.subarray(0, 512)))?.[1];
  return `HTTP ${answer.status}${code === undefined ? '' : ` (${code})`}`;
}

async function exchange(
  { fetch = globalThis.fetch, timeoutMs = 300_000 }: HttpStorageOptions,
  url: string,
  method: string,
  { signal, init, bytesMax = 0 }: Sending,
): Promise<Answer> {
  const controller = new AbortController();
  const abort = (): void => controller.abort();
  const timer = setTimeout(abort, timeoutMs);
  signal?.addEventListener('abort', abort);
  if (signal?.aborted) abort();
  // React Native imitates this option with a query parameter, which would break the signature.
  const hasCache = typeof Request !== 'undefined' && 'cache' in Request.prototype;
  const request: RequestInit = {
    ...init,
    method,
    signal: controller.signal,
    ...(hasCache && { cache: 'no-store' }),
  };
  try {
    return await abortable(async () => {
      const response = await fetch(url, request);
      const body =
        response.body === undefined
          ? new Uint8Array(await response.arrayBuffer())
          : await readAtMost(response, Math.max(bytesMax, DOCUMENT_BYTES_MAX));
      return { status: response.status, body };
    }, controller.signal);
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener('abort', abort);
  }
}
