/** A client behind a proxy, as in many offices. */
import { once } from 'node:events';
import { createServer, get, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { fetchWith } from '../../src/client/node/fetch.ts';

const asked: string[] = [];
const target = createServer((_, response) => response.end('reached'));
/** For plain HTTP, a client gives the proxy the whole URL (RFC 9112, section 3.2.2). */
const proxy = createServer(({ url = '' }, response) => {
  asked.push(url);
  get({ host: '127.0.0.1', port: portOf(target), path: new URL(url).pathname }, (answer) => answer.pipe(response));
});
const portOf = (server: Server) => (server.address() as AddressInfo).port;

beforeAll(async () => {
  for (const server of [target, proxy]) await once(server.listen(0, '127.0.0.1'), 'listening');
});
afterAll(() => {
  for (const server of [target, proxy]) server.close();
});

it('the client uses the proxy that the environment names, except for exempt hosts', async () => {
  process.env['http_proxy'] = `http://127.0.0.1:${portOf(proxy)}`;
  process.env['no_proxy'] = '127.0.0.1';
  const web = fetchWith();
  try {
    const read = async (url: string) => (await web.fetch(url, {})).text();
    expect(await read('http://node.example')).toBe('reached');
    expect(await read(`http://127.0.0.1:${portOf(target)}`)).toBe('reached');
    expect(asked).toEqual(['http://node.example/']);
  } finally {
    await web.close();
  }
});
