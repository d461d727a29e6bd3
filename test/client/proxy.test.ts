/** Tests the SDK's requests in Node: behind a proxy, as in many offices, and with a fleet's own authority. */

import { execFile } from 'node:child_process';
import { ECDH, generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { createServer, get, type RequestListener, type Server } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { type AddressInfo, connect } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { gzipSync } from 'node:zlib';
import { build } from 'esbuild';
import { afterAll, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { requestHandler } from '../../src/backup/storage/s3/http.ts';
import { fetchWith } from '../../src/client/platforms/node/fetch.ts';
import { httpStorage, serverStorage } from '../../src/client/platforms/node/history/main.ts';
import { makeTlsCertificates } from '../../src/operator/local/certificates.ts';
import { whyFetchFailed } from '../../src/protocol/base/fetch.ts';
import { proxyFor } from '../../src/protocol/base/proxy.ts';

const pair = generateKeyPairSync('ec', { namedCurve: 'P-256' });
const point = pair.publicKey.export({ format: 'der', type: 'spki' }).subarray(-65);
const tlsKey = ECDH.convertKey(point, 'prime256v1', undefined, undefined, 'compressed') as Buffer;
const certify = () =>
  makeTlsCertificates(
    [{ name: 'node', tlsKey }],
    Date.now() - 60_000,
    Date.now() + 3_600_000,
    'node.example',
  );
const [own, other] = [await certify(), await certify()];

const serve: RequestListener = async (request, response) => {
  const { url = '', method, headers } = request;
  const [, status, location] = /^\/(3\d\d)\?(.*)/.exec(url) ?? [];
  if (status) response.writeHead(Number(status), { location }).end();
  else if (url === '/echo') response.end(`${method} ${headers.authorization} ${await text(request)}`);
  else if (url === '/gzip') response.writeHead(200, { 'content-encoding': 'gzip' }).end(gzipSync('reached'));
  else if (url === '/empty') response.writeHead(204).end();
  else if (url === '/half') response.write('half');
  else if (url !== '/silent') response.end('reached');
};
const target = createServer(serve);
const key = pair.privateKey.export({ format: 'pem', type: 'pkcs8' });
const node = createTlsServer({ key, cert: own.servers.get('node') }, serve);

let asked: string[] = [];
/** It leads every name to the servers above, except `forbidden.example`. */
const proxy = createServer(({ url = '' }, response) => {
  asked.push(url);
  get({ host: '127.0.0.1', port: portOf(target), path: new URL(url).pathname }, (answer) =>
    answer.pipe(response),
  );
}).on('connect', ({ url = '', headers }, client) => {
  asked.push(`${url} ${atob(headers['proxy-authorization']?.slice('Basic '.length) ?? '')}`.trim());
  if (url.startsWith('forbidden.')) return void client.end('HTTP/1.1 403 Forbidden\r\n\r\n');
  const server = connect(portOf(node), '127.0.0.1', () => client.write('HTTP/1.1 200 OK\r\n\r\n'));
  pipeline(client, server, client, () => undefined);
});
const portOf = (server: Server) => (server.address() as AddressInfo).port;
for (const server of [target, node, proxy]) await once(server.listen(0, '127.0.0.1'), 'listening');
const [PLAIN, SECURE] = [`http://127.0.0.1:${portOf(target)}`, `https://127.0.0.1:${portOf(node)}`];

beforeEach(() => {
  asked = [];
  for (const name of Object.keys(process.env)) if (/_proxy$/i.test(name)) vi.stubEnv(name, undefined);
  vi.stubEnv('HTTP_PROXY', `127.0.0.1:${portOf(proxy)}`);
});
afterAll(() => {
  for (const server of [target, node, proxy]) server.close().closeAllConnections();
});

function open(ca = own.authority) {
  const web = fetchWith(ca);
  onTestFinished(web.close);
  return { ...web, read: async (url: string, init: RequestInit = {}) => (await web.fetch(url, init)).text() };
}

it.each([
  ['https://node.example', {}, 'HTTPS_PROXY'],
  ['http://node.example', {}, 'HTTP_PROXY'],
  ['https://node.example', { https_proxy: 'lower' }, 'https_proxy'],
  ['https://node.example', { HTTPS_PROXY: '' }, 'HTTP_PROXY'],
  ['http://node.example', { HTTP_PROXY: '' }, undefined],
  ['https://localhost:8443', { HTTPS_PROXY: 'socks5://proxy' }, undefined],
  ['https://vault.localhost', {}, undefined],
  ['https://127.8.0.1', {}, undefined],
  ['https://[::1]', {}, undefined],
  ['https://127.0.0.1.example', {}, 'HTTPS_PROXY'],
  ['https://node.corp.example', { NO_PROXY: 'other.example, Corp.Example' }, undefined],
  ['https://corp.example', { no_proxy: '.corp.example' }, undefined],
  ['https://megacorp.example', { NO_PROXY: 'corp.example' }, 'HTTPS_PROXY'],
  ['https://node.example', { NO_PROXY: 'node.example:443' }, undefined],
  ['https://node.example:8443', { NO_PROXY: 'node.example:443' }, 'HTTPS_PROXY'],
  ['https://[2001:db8::1]', { NO_PROXY: '2001:db8::1' }, undefined],
  ['https://node.example', { NO_PROXY: '*' }, undefined],
])('%s with %j takes the proxy in %s', (url, variables, variable) => {
  const environment = { HTTPS_PROXY: 'secure:3128', HTTP_PROXY: 'http://plain', ...variables };
  expect(proxyFor(new URL(url), environment)?.variable).toBe(variable);
});

it('the client uses the proxy that the environment names, except for loopback', async () => {
  const { read } = open();
  for (const url of ['http://node.example', PLAIN, SECURE]) expect(await read(url)).toBe('reached');
  expect(asked).toEqual(['http://node.example/']);
});

it('the client reaches a node over TLS through the proxy, and still trusts only its configured CA', async () => {
  vi.stubEnv('HTTPS_PROXY', `http://ada:p%40ss@127.0.0.1:${portOf(proxy)}`);
  const { read } = open();
  expect([await read('https://node.example'), await read('https://node.example')]).toEqual([
    'reached',
    'reached',
  ]);
  expect(asked).toEqual(['node.example:443 ada:p@ss']);
  await expect(open(other.authority).read('https://node.example')).rejects.toThrow('fetch failed');
  expect(await read('https://impostor.example').catch(whyFetchFailed)).toContain('altnames');
});

it("the SDK's storages and the CLI's S3 client follow the same rule, and errors name the variable", async () => {
  const url = 'https://forbidden.example';
  const named = /403.*through the proxy in HTTP_PROXY/;
  await expect(serverStorage({ url }).list('packs/', {})).rejects.toThrow(named);
  await expect(httpStorage({ sign: async () => url }).list('packs/', {})).rejects.toThrow(named);
  const s3 = await requestHandler();
  const ask = ({ protocol, hostname, port }: URL) =>
    s3.handle({ protocol, hostname, port: port || undefined, path: '/', query: {}, method: 'GET' } as never);
  await expect(ask(new URL(url))).rejects.toThrow(named);
  expect((await ask(new URL(PLAIN))).response.statusCode).toBe(200);
  expect([...new Set(asked)]).toEqual(['forbidden.example:443']);

  vi.stubEnv('HTTPS_PROXY', 'socks5://127.0.0.1');
  expect(await open().read(url).catch(whyFetchFailed)).toContain('HTTPS_PROXY must be an address');
});

it('fetchWith follows redirects, decompresses and reads empty answers as the global fetch does', async () => {
  const { read } = open();
  const post = { method: 'POST', headers: { authorization: 'token' }, body: 'text' };
  const otherOrigin = createServer(serve);
  await once(otherOrigin.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void otherOrigin.close());
  const paths = [
    '/307?/echo',
    '/302?/echo',
    `/307?http://127.0.0.1:${portOf(otherOrigin)}/echo`,
    '/gzip',
    '/empty',
  ];
  for (const path of paths)
    expect(await read(PLAIN + path, post)).toBe(await (await fetch(PLAIN + path, post)).text());
  await expect(read(`${PLAIN}/307?/echo`, { redirect: 'error' })).rejects.toThrow('fetch failed');
});

it.each(['/silent', '/half'])('a signal and close end a request to %s', async (path) => {
  const { read, close } = open();
  await expect(read(SECURE + path, { signal: AbortSignal.timeout(100) })).rejects.toThrow('timeout');
  const reading = read(`https://node.example${path}`);
  await once(node, 'request');
  await close();
  await expect(reading).rejects.toThrow();
});

it("a bundled ES module trusts a fleet's authority, and hashes a passcode where crypto.argon2 throws", async () => {
  const contents = `import { checkPlatform } from './src/client/vault/check-platform.ts';
    import { nativeArgon2id } from './src/client/platforms/node/argon2id.ts';
    import { fetchWith } from './src/client/platforms/node/index.ts';
    await checkPlatform(nativeArgon2id);
    console.log(await (await fetchWith(process.env.CA).fetch('${SECURE}', {})).text());`;
  const stdin = { contents, resolveDir: join(import.meta.dirname, '../..') };
  const { outputFiles } = await build({ stdin, bundle: true, platform: 'node', format: 'esm', write: false });
  // As in Electron, whose Node is built with BoringSSL.
  const electron = `data:text/javascript,const crypto = process.getBuiltinModule('crypto');
    crypto.argon2 = crypto.argon2Sync = () => { throw new Error('Argon2 algorithm not supported'); };`;
  const running = promisify(execFile)(process.execPath, ['--import', electron, '--input-type=module'], {
    env: { CA: own.authority },
  });
  running.child.stdin?.end(outputFiles[0]?.text);
  expect((await running).stdout).toBe('reached\n');
});
