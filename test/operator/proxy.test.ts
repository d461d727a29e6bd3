/** Tests how the operator's commands connect from behind a proxy. */
import { ECDH, generateKeyPairSync, sign } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { type AddressInfo, connect, type Server } from 'node:net';
import { pipeline } from 'node:stream';
import type { TLSSocket } from 'node:tls';
import { afterAll, beforeEach, expect, it } from 'vitest';
import { Web, type WebOptions } from '../../src/operator/clients/https.ts';
import { makeTlsCertificates } from '../../src/operator/local/certificates.ts';
import { tokenKey } from '../../src/platform/tls/token-key.ts';
import { fromUtf8 } from '../../src/protocol/base/bytes.ts';

const pair = generateKeyPairSync('ec', { namedCurve: 'P-256' });
const point = pair.publicKey.export({ format: 'der', type: 'spki' }).subarray(-65);
const tlsKey = ECDH.convertKey(point, 'prime256v1', undefined, undefined, 'compressed') as Buffer;
const certify = () =>
  makeTlsCertificates([{ name: 'witness', tlsKey }], Date.now() - 60_000, Date.now() + 3_600_000);
const { authority, servers } = await certify();
const credentials = {
  cert: servers.get('witness') as string,
  key: pair.privateKey.export({ format: 'pem', type: 'pkcs8' }) as string,
};

const witness = createTlsServer(
  { ...credentials, requestCert: true, rejectUnauthorized: false },
  ({ socket }, response) =>
    response.end((socket as TLSSocket).getPeerX509Certificate() === undefined ? 'anonymous' : 'known'),
);
let tunnels = 0;
const proxy = createServer().on('connect', (_, client) => {
  tunnels += 1;
  const server = connect(portOf(witness), '127.0.0.1', () => client.write('HTTP/1.1 200 OK\r\n\r\n'));
  pipeline(client, server, client, () => undefined);
});
const portOf = (server: Server) => (server.address() as AddressInfo).port;
for (const server of [witness, proxy]) await once(server.listen(0, '127.0.0.1'), 'listening');

beforeEach(() => {
  tunnels = 0;
  Object.assign(process.env, {
    https_proxy: `http://127.0.0.1:${portOf(proxy)}`,
    no_proxy: 'elsewhere.example',
  });
});
afterAll(() => {
  for (const server of [witness, proxy]) server.close();
});

async function read(options: WebOptions): Promise<string> {
  const web = new Web(options);
  return fromUtf8(
    (await web.get(`https://127.0.0.1:${portOf(witness)}`).finally(() => web.close())) as Uint8Array,
  );
}

it('the operator connects through the proxy, with its TLS key and its own CA', async () => {
  expect(await read({ authority })).toBe('anonymous');
  expect(await read({ authority, credentials })).toBe('known');
  await expect(read({ authority: (await certify()).authority })).rejects.toMatchObject({
    code: 'unreachable',
  });
  expect(tunnels).toBe(3);
});

it('the operator connects directly to a host that is exempt from the proxy', async () => {
  process.env['no_proxy'] = '127.0.0.1';
  expect(await read({ authority, credentials })).toBe('known');
  expect(tunnels).toBe(0);
});

it('the operator connects directly if its TLS key is in a token', async () => {
  const { key, close } = tokenKey(tlsKey, async (bytes) =>
    sign('sha256', bytes, { key: pair.privateKey, dsaEncoding: 'ieee-p1363' }),
  );
  expect(
    await read({ authority, credentials: { ...credentials, key, isInToken: true } }).finally(close),
  ).toBe('known');
  expect(tunnels).toBe(0);
});
