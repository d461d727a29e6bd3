/**
 * Gets a JSON document, for a node's core. The global `fetch` could trust a private authority only for all
 * servers, and it takes a tenth of the core's start. The HTTP client would bring undici into the core.
 */
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { parseJson } from '#protocol/schema';
import { readBody } from './http/read-body.ts';

export type FetchDocument = (
  url: string,
  signal: AbortSignal,
) => Promise<{ json(): Promise<unknown>; readonly date: string | undefined }>;

const BYTES_MAX = 4 * 1024 * 1024;
const headers = {
  accept: 'application/json, application/jwk-set+json',
  'user-agent': 'holdfast',
  connection: 'close',
};

/** It follows no redirect. @param ca certificates in PEM, in place of the authorities that Node trusts */
export function fetchTrusting(ca?: string): FetchDocument {
  return async (url, signal) => {
    const { get } = /^https:/i.test(url)
      ? process.getBuiltinModule('node:https')
      : process.getBuiltinModule('node:http');
    const request = get(url, { ca, headers, signal }).on('error', () => undefined);
    const failed = (cause: unknown): never => {
      throw signal.aborted ? signal.reason : new Error('fetch failed', { cause });
    };
    try {
      const [message] = (await once(request, 'response', { signal }).catch(failed)) as [IncomingMessage];
      if (message.statusCode !== 200) throw new Error(`${url} answers with status ${message.statusCode}`);
      const text = (await readBody(message, BYTES_MAX).catch(failed)).replace(/^\uFEFF/, '');
      return { json: async () => parseJson(text, `the answer of ${url}`), date: message.headers.date };
    } finally {
      request.destroy();
    }
  };
}
