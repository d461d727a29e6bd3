/** Sends one HTTP request to a storage, and maps its failure to an error code. */
import { type Code, fail, HoldfastError, isBytes, readAtMost, whyFetchFailed } from '#protocol/base';
import type { CallOptions } from '../../vault/results.ts';
import { abortable } from '../../vault/transport/abort.ts';
import { fetchOf } from '../../vault/transport/platform-fetch.ts';
import { SilenceWatch, Traffic } from './silence.ts';
import { element } from './xml.ts';

/** How a storage sends its requests. */
export interface TransportOptions {
  /** Replaces the global `fetch`. */
  readonly fetch?: (url: string, init: RequestInit) => Promise<Response>;
  /** How long one request may take: five minutes by default. */
  readonly timeoutMs?: number;
  /**
   * How long a request may go without receiving data: 20 seconds by default. Pass `Infinity` if your `fetch`
   * returns only complete downloads.
   */
  readonly idleMs?: number;
}

export interface Answer {
  readonly status: number;
  readonly body: Uint8Array;
  header(name: string): string;
}

export interface Sending extends CallOptions {
  readonly init: RequestInit;
  /** The start of each error message. */
  readonly failure: string;
  readonly bytesMax?: number;
  /** Further statuses that count as success, besides 2xx. */
  readonly expected?: readonly number[];
  readonly traffic?: Traffic;
  readonly isRetry?: boolean;
}

const DOCUMENT_BYTES_MAX = 8 << 20;
/**
 * Matches the messages of stores for an expired URL, as after the system has suspended the app. Each store
 * words it differently.
 */
const EXPIRED = /expired|too old|TooSkewed|TokenRefreshRequired/i;
const BROKEN_TRANSFER = /RequestTimeout|IncompleteBody|(Bad|Invalid)Digest|ChecksumMismatch|OperationAborted/;
const NO_ROOM = /QuotaExceeded|quota is reached|StorageFull/;

/**
 * Sends a request, and throws unless it succeeds. Errors never quote the URL, which is a credential. The evidence
 * `mayArrive` means that the request may still take effect.
 */
export async function exchange(options: TransportOptions, url: string, sending: Sending): Promise<Answer> {
  const { failure, expected = [], signal } = sending;
  const lost = (why: string): never => fail('unreachable', `${failure}: ${why}`, { mayArrive: true });
  const fetch = fetchOf(options.fetch);
  const send = () =>
    transfer({ ...options, fetch }, url, sending).catch((error: unknown) =>
      lost(
        error instanceof HoldfastError ? 'no answer in time' : whyFetchFailed(error).replace(url, 'its URL'),
      ),
    );
  const answer = await abortable(send, signal);
  const { status, body } = answer;
  if ((status >= 200 && status < 300) || expected.includes(status)) return answer;

  const text = startOf(body);
  const name = /^\w+$/.exec(element(text, 'Code') ?? '');
  const why = `HTTP ${status}${name === null ? '' : ` (${name[0]})`}`;
  const refused = (code: Code): never => fail(code, `${failure}: ${why}`, { status });
  if (status === 507 || NO_ROOM.test(text)) refused('disk-full');
  // Only these answers prove that the request had no effect. A 503 does not: a proxy may have passed the
  // request on.
  if (status === 429 || name?.[0] === 'SlowDown' || (status < 500 && EXPIRED.test(text)))
    refused('unreachable');
  if (status >= 500 || status === 408 || BROKEN_TRANSFER.test(text)) lost(why);
  return refused('configuration');
}

/** Returns the start of a body as a string. The body need not be UTF-8. */
export const startOf = (body: Uint8Array): string => String.fromCharCode(...body.subarray(0, 512));

async function transfer(
  {
    fetch,
    timeoutMs = 300_000,
    idleMs = 20_000,
  }: TransportOptions & Required<Pick<TransportOptions, 'fetch'>>,
  url: string,
  { signal, init, bytesMax = 0, traffic = new Traffic(), isRetry = false }: Sending,
): Promise<Answer> {
  const controller = new AbortController();
  const abort = (): void => controller.abort();
  const timer = setTimeout(abort, timeoutMs);
  const uploadBytes = isBytes(init.body) ? init.body.length : 0;
  const watch = new SilenceWatch({ traffic, idleMs, uploadBytes, isRetry }, abort);
  const noteArrival = (): void => {
    if (!controller.signal.aborted) watch.noteArrival();
  };
  signal?.addEventListener('abort', abort);
  // Set `cache` only where it is native. React Native imitates it with a query parameter, which would break
  // the signature.
  const hasCache = typeof Request !== 'undefined' && 'cache' in Request.prototype;
  const request: RequestInit = { ...init, signal: controller.signal, ...(hasCache && { cache: 'no-store' }) };
  try {
    return await abortable(async () => {
      const response = await fetch(url, request);
      traffic.showsProgress = response.body !== undefined;
      noteArrival();
      const body =
        response.body === undefined
          ? new Uint8Array(await response.arrayBuffer())
          : await readAtMost(response, Math.max(bytesMax, DOCUMENT_BYTES_MAX), noteArrival);
      // Read the headers optionally, because an app's own `fetch` may return none.
      return { status: response.status, body, header: (name) => response.headers?.get(name) ?? '' };
    }, controller.signal);
  } finally {
    clearTimeout(timer);
    watch.stop();
    signal?.removeEventListener('abort', abort);
  }
}
