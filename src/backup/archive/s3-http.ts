/**
 * Exchanges requests with an S3-compatible store from Node, for s3-request.ts. It gives up if no data moves. (Attack,
 * or just a broken cable: a store accepts a connection and never answers, and the backup hangs.) The total time has no
 * limit, because a part may be large and the line slow. It uses the proxy in HTTPS_PROXY or HTTP_PROXY.
 */
import { Readable } from 'node:stream';
import type { Body, Exchange } from './s3-request.ts';

/** Gives up after this time without a byte sent or received. It is enough for a slow line to empty its buffers. */
const STALL_MS = 120_000;
/** Progress is noticed after each slice of this size. */
const SLICE_BYTES = 16_384;

/** @param stallMs for tests */
export function overHttp(stallMs = STALL_MS): Exchange {
  let opened: ReturnType<typeof open> | undefined;
  return async (url, { method, headers, body }) => {
    opened ??= open(stallMs);
    const { request, dispatcher } = await opened;
    const stalled = new AbortController();
    const watch = setTimeout(() => stalled.abort(new Error('the transfer stalled')), stallMs);
    try {
      const answer = await request(url, {
        method,
        headers: { ...headers, ...(body !== undefined && { 'content-length': String(body.bytes.length) }) },
        body: body === undefined ? null : Readable.from(slices(body, () => watch.refresh())),
        dispatcher,
        signal: stalled.signal,
      });
      return { statusCode: answer.statusCode, headers: answer.headers, body: answer.body, drain: () => answer.body.dump() };
    } finally {
      clearTimeout(watch);
    }
  };
}

/** Loads undici with the first request. A backup to a folder does not need it. */
async function open(stallMs: number) {
  const { EnvHttpProxyAgent, request } = await import('undici');
  // The exchange limits the wait for headers, because undici's limit would count from the start of a long upload. Idle
  // connections do not keep the process alive.
  return { request, dispatcher: new EnvHttpProxyAgent({ connect: { timeout: stallMs }, headersTimeout: 0, bodyTimeout: stallMs }) };
}

/** @param moved called when the connection has taken the previous slice */
async function* slices({ bytes, sent }: Body, moved: () => void): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += SLICE_BYTES) {
    yield bytes.subarray(at, at + SLICE_BYTES);
    moved();
    sent?.(Math.min(at + SLICE_BYTES, bytes.length));
  }
}
