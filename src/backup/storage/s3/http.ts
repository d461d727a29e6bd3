/**
 * The AWS SDK's request handler in Node. Unlike the SDK's own, it reports the progress of an upload, uses the
 * proxy in HTTPS_PROXY or HTTP_PROXY, and limits the length of documents. It gives up if no data moves, but
 * the total time has no limit, because a part may be large and the line slow.
 */

import { Readable } from 'node:stream';
import { buildQueryString, type HttpRequest, HttpResponse } from '@smithy/core/protocols';
import type { Dispatcher } from 'undici';
import { readUpTo } from '#platform/http';
import { ProxyError, proxyFor } from '#protocol/proxy';
import type { RequestOptions } from './client.ts';

/**
 * Gives up after this time without a byte sent or received. It is enough for a slow line to empty its
 * buffers.
 */
const STALL_MS = 120_000;
/** Progress is noticed after each slice of this size. */
const SLICE_BYTES = 16_384;
/** The SDK reads documents whole. The longest is a listing: 1,000 keys of 1,024 bytes, with escapes. */
const DOCUMENT_BYTES_MAX = 8 << 20;

export interface RequestHandler {
  handle(request: HttpRequest, options?: object): Promise<{ response: HttpResponse }>;
}

/**
 * Creates the HTTP handler for the S3 client.
 * @param stallMs for tests
 */
export async function requestHandler(stallMs = STALL_MS): Promise<RequestHandler> {
  const { Agent, ProxyAgent } = await import('undici');
  // The handler limits the wait for headers, because undici's limit would count from the start of a long
  // upload. Idle connections do not keep the process alive.
  const limits = { connect: { timeout: stallMs }, headersTimeout: 0, bodyTimeout: stallMs };
  const agents = new Map<string | undefined, Dispatcher>();
  const agentFor = (uri: string | undefined): Dispatcher => {
    const agent = agents.get(uri) ?? (uri ? new ProxyAgent({ ...limits, uri }) : new Agent(limits));
    agents.set(uri, agent);
    return agent;
  };
  return {
    async handle(
      { protocol, hostname, port, path, query, method, headers, body },
      { sent, streams }: RequestOptions = {},
    ) {
      const origin = new URL(`${protocol}//${hostname}${port === undefined ? '' : `:${port}`}`);
      const proxy = proxyFor(origin, process.env);
      const stalled = new AbortController();
      using watch = setTimeout(() => stalled.abort(new Error('the transfer stalled')), stallMs);
      const moved = (bytes: number): void => {
        watch.refresh();
        sent?.(bytes);
      };
      try {
        const response = await agentFor(proxy?.url.href).request({
          origin,
          path: [path, buildQueryString(query)].filter((part) => part !== '').join('?'),
          method,
          headers,
          body: body instanceof Uint8Array ? Readable.from(slices(body, moved)) : (body ?? null),
          signal: stalled.signal,
        });
        // From here on undici watches. Amazon may send blanks for minutes while it completes an upload.
        clearTimeout(watch);
        const { statusCode } = response;
        const fields = Object.entries(response.headers).map(([name, value]) => [name, String(value)]);
        const stream =
          streams && statusCode < 300
            ? response.body
            : Readable.from(await readUpTo(response.body, DOCUMENT_BYTES_MAX, tooLong));
        return {
          response: new HttpResponse({ statusCode, headers: Object.fromEntries(fields), body: stream }),
        };
      } catch (error) {
        throw proxy ? new ProxyError(proxy, error as Error) : error;
      }
    },
  };
}

/**
 * Yields a request's body in slices.
 * @param moved called when the connection has taken a slice
 */
async function* slices(bytes: Uint8Array, moved: (bytes: number) => void): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += SLICE_BYTES) {
    yield bytes.subarray(at, at + SLICE_BYTES);
    moved(Math.min(at + SLICE_BYTES, bytes.length));
  }
}

const tooLong = (): Error => new Error('its response is longer than any document of S3');
