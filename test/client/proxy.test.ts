/** Tests a client behind a proxy, as in many offices. */

import { ECDH, generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { createServer, get, type Server } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { type AddressInfo, connect } from 'node:net';
import { pipeline } from 'node:stream';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { fetchWith } from '../../src/client/node/fetch.ts';
import { makeTlsCertificates } from '../../src/operator/local/certificates.ts';

const asked: string[] = [];
const target = createServer((_, response) => response.end('reached'));
/** For plain HTTP, a client gives the proxy the whole URL (RFC 9112, section 3.2.2). */
const proxy = createServer(({ url = '' }, response) => {
  asked.push(url);
  get({ host: '127.0.0.1', port: portOf(target), path: new URL(url).pathname }, (answer) =>
    answer.pipe(response),
  );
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

it('the client reaches a node over TLS through the proxy, and still trusts only its configured CA', async () => {
  const pair = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const point = pair.publicKey.export({ format: 'der', type: 'spki' }).subarray(-65);
  const tlsKey = ECDH.convertKey(point, 'prime256v1', undefined, undefined, 'compressed') as Buffer;
  const certify = () =>
    makeTlsCertificates([{ name: 'node', tlsKey }], Date.now() - 60_000, Date.now() + 3_600_000);
  const [own, other] = [await certify(), await certify()];
  const key = pair.privateKey.export({ format: 'pem', type: 'pkcs8' });
  const node = createTlsServer({ key, cert: own.servers.get('node') }, (_, response) =>
    response.end('reached'),
  );
  await once(node.listen(0, '127.0.0.1'), 'listening');
  const tunnels: string[] = [];
  proxy.on('connect', ({ url = '' }, client) => {
    tunnels.push(url);
    const server = connect(portOf(node), '127.0.0.1', () => client.write('HTTP/1.1 200 OK\r\n\r\n'));
    pipeline(client, server, client, () => undefined);
  });
  Object.assign(process.env, {
    https_proxy: `http://127.0.0.1:${portOf(proxy)}`,
    no_proxy: 'elsewhere.example',
  });
  // Nothing listens at this port, so only the proxy leads to the node.
  const read = (ca: string, web = fetchWith(ca)) =>
    web
      .fetch('https://127.0.0.1:2', {})
      .then((answer) => answer.text())
      .finally(web.close);
  try {
    expect(await read(own.authority)).toBe('reached');
    await expect(read(other.authority)).rejects.toThrow('fetch failed');
    expect(tunnels).toEqual(['127.0.0.1:2', '127.0.0.1:2']);
  } finally {
    node.close();
  }
});
