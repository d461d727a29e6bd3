/**
 * Tests a login provider whose certificate is from the company's own authority, with a node, an exchange and
 * `doctor`.
 */
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer as createProxy } from 'node:http';
import { createServer } from 'node:https';
import { type AddressInfo, connect, createServer as createTcpServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import { afterAll, beforeEach, expect, onTestFinished, test } from 'vitest';
import { tenants } from '../../../src/node/core/config/tenants.ts';
import { accountServices, fetcherFor } from '../../../src/node/core/login/account-services.ts';
import { configSchema } from '../../../src/node/exchange/config.ts';
import { startExchange } from '../../../src/node/exchange/main.ts';
import { providerAt } from '../../../src/node/exchange/provider.ts';
import { checkProvider, type Provider, type ProviderOptions } from '../../../src/operator/doctor/provider.ts';
import { Report } from '../../../src/operator/report.ts';
import { parse } from '../../../src/protocol/base/schema.ts';
import { newIssuer } from '../../node/server/http/passes.ts';
import { tagOf } from '../../node/server/store/records.ts';
import { privateAuthority } from '../../private-authority.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-provider-'));
const [authority, other] = [privateAuthority(folder), privateAuthority(folder)];
const caFile = authority.file;
const valid = authority.issue('127.0.0.1');
const { jwks } = await newIssuer();
let aheadMs = 0;
const server = createServer(valid, ({ url }, response) => {
  response.setHeader('date', new Date(Date.now() + aheadMs).toUTCString());
  const body = { '/keys': jwks, '/.well-known/openid-configuration': { issuer, jwks_uri: `${issuer}/keys` } };
  response.statusCode = url !== undefined && url in body ? 200 : 404;
  response.end(JSON.stringify(body[url as '/keys']));
});
await once(server.listen(0, '127.0.0.1'), 'listening');
const issuer: string = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
beforeEach(() => {
  aheadMs = 0;
  server.setSecureContext(valid);
});
afterAll(() => {
  server.close().closeAllConnections();
  rmSync(folder, { recursive: true });
});

async function findings(provider: Provider, options?: ProviderOptions): Promise<string> {
  const report = new Report();
  await checkProvider(report, provider, options);
  return report.findings.map(({ level, message }) => `${level}: ${message}`).join('\n');
}

test('a core trusts a custom CA only for the account service whose caFile names it', async () => {
  const jwksUrl = `${issuer}/keys`;
  const services = [
    { issuer, caFile },
    { issuer: 'by its keys', jwksUrl, caFile },
    { issuer: 'of another authority', jwksUrl, caFile: other.file },
    { issuer: 'of a public authority', jwksUrl },
  ];
  const { health, stop } = await accountServices({
    tenants: parse(tenants, [
      { name: 'acme', accountServices: services.map((one) => ({ ...one, audience: 'a' })) },
    ]),
    dataDir: folder,
    tag: tagOf('token'),
    namespace: 'example.org',
    clock: Date.now,
    logEvent: () => undefined,
  });
  onTestFinished(stop);
  const refused = expect.stringMatching(/certificate/);
  await expect
    .poll(() => health().map(({ trouble, fetchedMs }) => (fetchedMs ? 'fetched' : trouble)), {
      timeout: 60_000,
    })
    .toEqual(['fetched', 'fetched', refused, refused]);
});

test("a core uses a provider's cached keys only with the caFile under which it fetched them", async () => {
  const dataDir = mkdtempSync(join(folder, 'core-'));
  const hasKeys = async (service: object) => {
    const { health, stop } = await accountServices({
      tenants: parse(tenants, [{ name: 'acme', accountServices: [{ issuer, audience: 'a', ...service }] }]),
      dataDir,
      tag: tagOf('token'),
      namespace: 'example.org',
      clock: Date.now,
      logEvent: () => undefined,
    });
    await expect
      .poll(() => health()[0]?.fetchedMs ?? health()[0]?.trouble, { timeout: 60_000 })
      .toBeDefined();
    await stop();
    return health()[0]?.fetchedMs !== undefined;
  };
  expect(await hasKeys({ caFile })).toBe(true);
  server.setSecureContext(privateAuthority(folder).issue('127.0.0.1'));
  server.closeAllConnections();
  expect(await hasKeys({ caFile })).toBe(true);
  expect(await hasKeys({ caFile: other.file })).toBe(false);
  expect(await hasKeys({})).toBe(false);
});

test.each<[RegExp, Provider, ProviderOptions?]>([
  [/^ok: .* publishes 1 key$/, { issuer, caFile }],
  [/^error: .*Name the authority of its certificate in caFile/, { issuer }, { mayBeOffline: true }],
  [/^error: it calls itself .* write it exactly so/, { issuer: `${issuer}/`, caFile }],
  [/^error: .*answers with status 404/, { issuer: `${issuer}/realm`, caFile }],
  [/^error: caFile: .* contains no certificate/, { issuer, caFile: import.meta.filename }],
  [/warning: it does not announce DPoP/, { issuer, caFile }, { bindsTokens: true }],
  [/^warning: .* a name for examples, and was not asked/, { issuer: 'https://login.example.org' }],
])('doctor reports on the login provider: %s', async (expected, provider, options) => {
  expect(await findings(provider, options)).toMatch(expected);
});

test('doctor refuses an expired certificate, and names a wrong clock', async () => {
  aheadMs = 3_600_000;
  expect(await findings({ issuer, caFile })).toMatch(/error: this machine is 3\d{3} s behind/);
  server.setSecureContext(authority.issue('127.0.0.1', -1));
  expect(await findings({ issuer, caFile })).toMatch(/^error: .*certificate has expired/);
});

test('a token exchange trusts the CA in its caFile', async () => {
  const before = getCACertificates('default');
  onTestFinished(() => setDefaultCACertificates(before));
  const keys = {
    port: 0,
    url: 'http://127.0.0.1',
    issuer,
    clientId: 'vault',
    audience: 'a',
    dataDir: folder,
  };
  const config = parse(configSchema, { ...keys, caFile });
  expect(await providerAt(config, undefined).hasKeys()).toBe(false);
  await (await startExchange(config)).close();
  expect(await providerAt(config, undefined).hasKeys()).toBe(true);
  writeFileSync(join(folder, 'empty.pem'), '');
  await expect(startExchange({ ...config, caFile: join(folder, 'empty.pem') })).rejects.toThrow(/caFile/);
});

test("a core fetches keys through the service's proxy, and still checks the issuer's certificate", async () => {
  const tunnels: unknown[] = [];
  const proxy = createProxy().on('connect', ({ url }, client) => {
    tunnels.push(url);
    const upstream = connect(Number(new URL(issuer).port), '127.0.0.1');
    client.write('HTTP/1.1 200 OK\r\n\r\n');
    client
      .on('error', () => upstream.destroy())
      .pipe(upstream)
      .on('error', () => client.destroy())
      .pipe(client);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  const service = { issuer, caFile, proxy: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}` };
  const { health, stop } = await accountServices({
    tenants: parse(tenants, [{ name: 'acme', accountServices: [{ ...service, audience: 'a' }] }]),
    dataDir: mkdtempSync(join(folder, 'core-')),
    tag: tagOf('token'),
    namespace: 'example.org',
    clock: Date.now,
    logEvent: () => undefined,
  });
  await expect.poll(() => health()[0]?.fetchedMs, { timeout: 60_000 }).toBeTruthy();
  await stop();
  expect(tunnels.splice(0)).toContain(new URL(issuer).host);
  expect(await findings({ ...service, caFile: undefined })).toMatch(/^error: .*certificate/);
  expect(tunnels).not.toEqual([]);
  server.setSecureContext(authority.issue('127.0.0.2'));
  expect(await findings(service)).toMatch(/^error: .*altnames/);
  proxy.close();
  expect(await findings(service)).toMatch(/^error: /);
});

test.each(['', 'nonsense\r\n\r\n', 'HTTP/1.1 503 No\r\n\r\n', 'HTTP/1.1 200 OK\r\n\r\n'])(
  'a proxy that answers %j, and then resets or stays silent, fails the fetch and keeps no connection',
  async (answer) => {
    for (const resets of [true, false]) {
      const controller = new AbortController();
      // Its disposal waits for the end of each connection.
      await using proxy = createTcpServer((socket) => {
        const end = () => (resets ? socket.destroyed || socket.resetAndDestroy() : controller.abort());
        socket
          .on('error', () => undefined)
          .once('data', () => socket.write(answer, () => setTimeout(end, 50)));
      });
      await once(proxy.listen(0, '127.0.0.1'), 'listening');
      const fetch = fetcherFor(caFile, `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`)!;
      await expect(fetch(issuer, { signal: controller.signal })).rejects.toThrow();
    }
  },
);
