/** A double of the Pinging API of Healthchecks, written from https://healthchecks.io/docs/http_api/. */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { createServer as createHttpsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';

export interface Ping {
  readonly signal: string;
  readonly body: string;
}

/** @param tls the key and the certificate with which it serves HTTPS */
export async function startHealthchecks(tls?: { readonly key: string; readonly cert: string }) {
  const uuid = randomUUID();
  const pings: Ping[] = [];
  /** How many of the next pings are over the rate limit. */
  const limit = { refusals: 0 };
  const server = tls ? createHttpsServer(tls) : createServer();
  server.on('request', async (request, response) => {
    const body = await text(request);
    const { pathname } = new URL(request.url ?? '', 'http://localhost');
    const [, id, signal = 'success'] = /^\/([0-9a-f-]{36})(?:\/(start|fail|log))?$/.exec(pathname) ?? [];
    if (id === undefined) return void response.writeHead(400).end('invalid url format');
    if (id !== uuid) return void response.end('OK (not found)');
    if (limit.refusals-- > 0) return void response.end('OK (rate limited)');
    pings.push({ signal, body });
    response.end('OK');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const origin = `http${tls ? 's' : ''}://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return {
    url: `${origin}/${uuid}`,
    unknownUrl: `${origin}/${randomUUID()}`,
    pings,
    limit,
    close: () => server.close(),
  };
}
