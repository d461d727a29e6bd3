/**
 * A `fetch` for documents from a server that has a private CA, or is behind a proxy. The global `fetch`
 * accepts these settings only for all servers at once, and the HTTP client would load undici into the core.
 */
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { get } from 'node:https';
import { Readable } from 'node:stream';
import { connectThrough } from './tunnel.ts';

export type FetchDocument = (url: string, init: Pick<RequestInit, 'signal'>) => Promise<Response>;

/** Returns a `fetch` that follows no redirect. @param ca certificates in PEM; only these CAs are trusted */
export function fetchTrusting(ca: string | undefined, proxy?: string): FetchDocument {
  return async (url, { signal }) => {
    if (!url.startsWith('https:')) return fetch(url, { signal: signal ?? null, redirect: 'manual' });
    const headers = { accept: 'application/json', 'user-agent': 'holdfast' };
    const tunnel = proxy && (await connectThrough(proxy, url, ca, signal ?? undefined));
    const route = tunnel ? { createConnection: () => tunnel, defaultPort: 443 } : { ca, agent: false };
    const request = get(url, { ...route, headers, ...(signal && { signal }) });
    const [message] = (await once(request, 'response')) as [IncomingMessage];
    request.on('error', () => message.destroy());
    const init = { headers: { date: message.headers.date ?? '' } };
    if (message.statusCode === 200) return new Response(Readable.toWeb(message) as ReadableStream, init);
    request.destroy();
    throw new Error(`${url} answers with status ${message.statusCode}`);
  };
}
