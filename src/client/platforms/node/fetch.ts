/**
 * A `fetch` that trusts your own certification authority and uses proxies, which the global one cannot do for single
 * requests. It is built on node:http, because undici does not load in a bundled ES module.
 */
import type { IncomingMessage } from 'node:http';
import { pipeline, type Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { namesProxy } from '#protocol/proxy';
import { Connections, type Outgoing } from './connections.ts';

/** A `fetch` with its own connections. */
export interface Web {
  /** Makes a request, as the global `fetch` does. */
  readonly fetch: (url: string, init: RequestInit) => Promise<Response>;
  /**
   * Closes all connections.
   * @example
   * const status = await vault.status().finally(() => web.close());
   */
  close(): Promise<void>;
}

/**
 * Makes a `fetch` that trusts your own certification authority. It goes through the proxy that `HTTPS_PROXY`
 * and `HTTP_PROXY` name, except to loopback and the hosts in `NO_PROXY`.
 * @param ca certificates in PEM; by default the system's authorities
 * @returns `fetch` for the options of a client, and `close`, which you call when you are done
 * @throws nothing: it opens no connection before the first request
 * @example
 * const web = fetchWith(await readFile('ca.pem', 'utf8'));
 * await connect({ profile, login: () => login(), fetch: web.fetch });
 */
export function fetchWith(ca?: string): Web {
  const connections = new Connections(ca);
  return { fetch: (url, init) => fetchBy(connections, url, init), close: async () => connections.close() };
}

let proxied: Web | undefined;

/** The SDK's default in Node: the global `fetch`, which an app may have configured, unless there is a proxy to use. */
export function defaultFetch(url: string, init: RequestInit): Promise<Response> {
  if (!namesProxy(process.env)) return fetch(url, init);
  proxied ??= fetchWith();
  return proxied.fetch(url, init);
}

/** Some firewalls refuse requests without these headers. */
const DEFAULT_HEADERS = { 'user-agent': 'holdfast', accept: '*/*' };
const REDIRECTS = [301, 302, 303, 307, 308];
const REDIRECTS_MAX = 20;
const WITHOUT_BODY = [204, 205, 304];

/** Fails as `fetch` does: with the reason of the signal, or else with an error whose cause says why. */
async function fetchBy(connections: Connections, url: string, init: RequestInit = {}): Promise<Response> {
  const request = new Request(url, { ...init, signal: null });
  let outgoing: Outgoing = {
    url: new URL(url),
    method: request.method,
    headers: { ...DEFAULT_HEADERS, ...Object.fromEntries(request.headers) },
    body: request.body === null ? undefined : new Uint8Array(await request.arrayBuffer()),
    signal: init.signal ?? undefined,
  };
  try {
    for (let redirects = 0; ; redirects += 1) {
      const answer = await connections.send(outgoing);
      const { statusCode = 0, headers } = answer;
      if (!REDIRECTS.includes(statusCode) || request.redirect === 'manual') return responseOf(answer);
      answer.destroy();
      if (request.redirect === 'error' || headers.location === undefined || redirects === REDIRECTS_MAX)
        throw new Error('unexpected redirect');
      outgoing = redirected(outgoing, statusCode, new URL(headers.location, outgoing.url));
    }
  } catch (cause) {
    init.signal?.throwIfAborted();
    throw new TypeError('fetch failed', { cause });
  }
}

/** Returns the request that follows a redirect (Fetch Standard, section 4.4). Another origin gets no credentials. */
function redirected(before: Outgoing, status: number, url: URL): Outgoing {
  const becomesGet = status === 303 ? before.method !== 'HEAD' : status < 303 && before.method === 'POST';
  const isDropped = (name: string): boolean =>
    (becomesGet && name.startsWith('content-')) ||
    (url.origin !== before.url.origin && ['authorization', 'cookie'].includes(name));
  const headers = Object.fromEntries(Object.entries(before.headers).filter(([name]) => !isDropped(name)));
  return { ...before, url, headers, ...(becomesGet && { method: 'GET', body: undefined }) };
}

function responseOf(answer: IncomingMessage): Response {
  const { statusCode: status = 0 } = answer;
  const headers = Object.entries(answer.headers).map(([name, value]): [string, string] => [
    name,
    String(value),
  ]);
  if (WITHOUT_BODY.includes(status)) {
    answer.resume();
    return new Response(null, { status, headers });
  }
  // Decompress gzip, because static hosts of transparency logs send it even to a client that did not ask for it.
  const isCompressed = answer.headers['content-encoding'] === 'gzip';
  const body = isCompressed ? pipeline(answer, createGunzip(), () => undefined) : answer;
  return new Response(webStreamOf(body), { status, headers });
}

function webStreamOf(body: Readable): ReadableStream<Uint8Array> {
  const chunks = body[Symbol.asyncIterator]();
  return new ReadableStream({
    async pull(controller) {
      const { done, value } = await chunks.next();
      if (done) controller.close();
      else controller.enqueue(value);
    },
    cancel: () => void body.destroy(),
  });
}
