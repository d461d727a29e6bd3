/** The part of `fetch` that a person's commands need: a body of text, a signal, no redirects. */

import { ReadableStream } from 'node:stream/web';
import type { Fetch, FetchResponse } from '#client';
import { HttpClient } from '#platform/http';
import { readText } from '#platform/system';

/** The status codes of redirects (RFC 9110, section 15.4). */
const REDIRECTS = [301, 302, 303, 307, 308];
/**
 * The connection stays open while a person types the passcode: a new one takes two more round trips. Nodes and
 * load balancers keep it for a minute or more, and Node heeds a server that announces less.
 */
const IDLE_MS = 50_000;

/**
 * Creates a `fetch` with its own connections, and a function that closes them.
 * @param ca certificates in PEM; by default the authorities that Node trusts
 */
export function openWeb(ca?: string): { readonly fetch: Fetch; close(): Promise<void> } {
  const client = new HttpClient({ tls: { ca }, proxy: true, connectionsMax: 4, idleMs: IDLE_MS });
  return { fetch: (url, init) => fetchBy(client, url, init), close: () => client.close() };
}

/**
 * Runs `work` with a `fetch` of its own, and then closes the connections.
 * @param key names the setting that gave the file, for errors
 */
export async function withWeb<T>(
  caFile: string | undefined,
  work: (fetch: Fetch) => Promise<T>,
  key = 'caFile',
): Promise<T> {
  const { fetch, close } = openWeb(caFile === undefined ? undefined : readText(caFile, { key }));
  await using cleanup = new AsyncDisposableStack();
  cleanup.defer(close);
  return await work(fetch);
}

/** Fails as `fetch` does: with the reason of the signal, or else with an error whose cause says why. */
async function fetchBy(client: HttpClient, url: string, init: RequestInit): Promise<FetchResponse> {
  const failed = (cause: unknown): never => {
    init.signal?.throwIfAborted();
    throw new TypeError('fetch failed', { cause });
  };
  const { status, headers, body } = await client
    .request(url, {
      method: init.method,
      headers: init.headers as Record<string, string> | undefined,
      body: init.body?.toString(),
      signal: init.signal ?? undefined,
    })
    .catch(failed);
  if (REDIRECTS.includes(status)) {
    body.destroy();
    failed(new Error('unexpected redirect'));
  }
  return {
    ok: status >= 200 && status < 300,
    status,
    headers: Object.entries(headers).map(([name, value]) => [name, String(value)]),
    body: ReadableStream.from(body) as FetchResponse['body'],
  };
}
