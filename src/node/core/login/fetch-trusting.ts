/**
 * A `fetch` for documents of a server that has a private authority, or is behind a proxy. The global one takes
 * these only for all servers, and the HTTP client would bring undici into the core.
 */
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { get } from 'node:https';
import { Readable } from 'node:stream';
import { connectThrough } from './tunnel.ts';

export type FetchDocument = (url: string, init: Pick<RequestInit, 'signal'>) => Promise<Response>;

/** It follows no redirect. @param ca certificates in PEM, the only authorities that it trusts */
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
