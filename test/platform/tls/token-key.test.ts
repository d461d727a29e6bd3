/** TLS with a key that stays in a token, while the token works, fails and comes back. */
import 'reflect-metadata';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, connect as connectTcp, createServer as createRelay } from 'node:net';
import { pipeline } from 'node:stream';
import { connect as connectTls, createSecureContext } from 'node:tls';
import * as x509 from '@peculiar/x509';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { fetchWith } from '../../../src/client/platforms/node/fetch.ts';
import { openToken, type Token } from '../../../src/hsm/pkcs11/token.ts';
import { createNodeKeys } from '../../../src/hsm/provisioning/creation.ts';
import type { Listener } from '../../../src/platform/http/listen.ts';
import type { TlsCredentials } from '../../../src/platform/tls/credentials.ts';
import { serveTls } from '../../../src/platform/tls/serve.ts';
import { tlsThread } from '../../../src/platform/tls/thread.ts';
import { type TokenKey, tokenKey } from '../../../src/platform/tls/token-key.ts';
import { spkiOf } from '../../../src/platform/x509.ts';
import { Shim } from '../../hsm/pkcs11/faults/shim.ts';
import { makeSoftHsm } from '../../hsm/pkcs11/softhsm.ts';

const hsm = makeSoftHsm(['node']);
const shim = new Shim(hsm.folder);
const config = { ...hsm.config('node'), module: shim.module };
let token: Token;
let key: TokenKey;
let listener: Listener;
let credentials: TlsCredentials;
let ca: string;

beforeAll(async () => {
  createNodeKeys({ ...config, pages: 2 });
  token = await openToken(config);
  key = tokenKey(token.tlsKey, token.signHandshake);
  const { cert, authority } = await certify(token.tlsKey);
  ca = authority;
  credentials = { current: () => ({ cert, key: key.key }), onRenewal: () => undefined };
  const server = createServer((request, response) => response.end(request.url));
  listener = await serveTls(server, {
    address: { host: '127.0.0.1', port: 0 },
    credentials,
    context: { ca, minVersion: 'TLSv1.2' },
    clientCertificate: 'any',
    connectionsMax: 100,
    handshakeLimitMs: 10_000,
    idleLimitMs: 60_000,
  });
});
afterEach(() => shim.heal());
afterAll(async () => {
  await listener?.close(0);
  key?.close();
  await token?.close();
  hsm.remove();
});

async function certify(tlsKey: Uint8Array): Promise<{ cert: string; authority: string }> {
  const algorithm = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
  const keys = await crypto.subtle.generateKey(algorithm, false, ['sign', 'verify']);
  const publicKey = await crypto.subtle.importKey('spki', spkiOf(tlsKey), algorithm, true, ['verify']);
  const common = {
    notBefore: new Date(Date.now() - 60_000),
    notAfter: new Date(Date.now() + 3_600_000),
    signingAlgorithm: algorithm,
  };
  const authority = await x509.X509CertificateGenerator.createSelfSigned({
    ...common,
    serialNumber: '01',
    name: 'CN=authority',
    keys,
    extensions: [new x509.BasicConstraintsExtension(true)],
  });
  const leaf = await x509.X509CertificateGenerator.create({
    ...common,
    serialNumber: '02',
    subject: 'CN=node',
    issuer: authority.subject,
    publicKey,
    signingKey: keys.privateKey,
    extensions: [new x509.SubjectAlternativeNameExtension([{ type: 'dns', value: 'localhost' }])],
  });
  return { cert: leaf.toString('pem'), authority: authority.toString('pem') };
}

/** By a new connection without our own code, so that nothing is resumed. @returns the version of TLS */
const shake = (options: { maxVersion?: 'TLSv1.2'; sigalgs?: string } = {}) =>
  new Promise<string | null>((resolve, reject) => {
    const socket = connectTls(
      { port: listener.address.port, host: '127.0.0.1', servername: 'localhost', ca, ...options },
      () => {
        resolve(socket.getProtocol());
        socket.destroy();
      },
    );
    socket.on('error', reject);
  });

async function until(holds: () => boolean): Promise<void> {
  while (!holds()) await new Promise((resolve) => setTimeout(resolve, 20));
}

describe('a TLS key in a token', () => {
  it('authenticates a server over TLS 1.3 and 1.2, even to clients that prefer another digest', async () => {
    expect(await shake()).toBe('TLSv1.3');
    expect(await shake({ maxVersion: 'TLSv1.2' })).toBe('TLSv1.2');
    expect(await shake({ maxVersion: 'TLSv1.2', sigalgs: 'ECDSA+SHA384:ECDSA+SHA256' })).toBe('TLSv1.2');
  });

  it('authenticates a client', async () => {
    const address = { host: '127.0.0.1', port: listener.address.port };
    const context = { ...credentials.current(), ca };
    const socket = await tlsThread().connect(context, { address, name: 'localhost', limitMs: 10_000 });
    expect(socket.getPeerX509Certificate()?.subject).toBe('CN=node');
    socket.write('GET /hello HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n');
    expect(Buffer.concat(await socket.toArray()).toString()).toMatch(/^HTTP\/1.1 200 OK[\s\S]*hello/);
  });

  it('is used with a post-quantum key exchange, with clients and with other nodes', async () => {
    /** What the server says in clear. */
    let said = Buffer.alloc(0);
    const relay = createRelay({}, (socket) => {
      const server = connectTcp(listener.address.port, '127.0.0.1');
      server.on('data', (chunk: Buffer) => {
        said = Buffer.concat([said, chunk]);
      });
      pipeline(socket, server, socket, () => undefined);
    }).listen(0, '127.0.0.1');
    await once(relay, 'listening');
    const { port } = relay.address() as AddressInfo;
    const web = fetchWith(ca);
    try {
      const byClient = async () =>
        expect(await (await web.fetch(`https://localhost:${port}/`, {})).text()).toBe('/');
      const byNode = async () =>
        (
          await tlsThread().connect(
            { ca },
            { address: { host: '127.0.0.1', port }, name: 'localhost', limitMs: 10_000 },
          )
        ).destroy();
      for (const shakeHands of [byClient, byNode]) {
        said = Buffer.alloc(0);
        await shakeHands();
        // RFC 8446, section 4.2.8: key_share, its length, and the group X25519MLKEM768.
        expect(said.includes(Buffer.from('0033046411ec', 'hex'))).toBe(true);
      }
    } finally {
      await web.close();
      relay.close();
    }
  });

  it('works again as soon as its HSM does, whatever state the HSM lost', async () => {
    for (const action of ['close-sessions', 'log-out'] as const) {
      shim.set({ action, times: 1 });
      await expect(shake()).rejects.toMatchObject({ code: 'ECONNRESET' });
      await until(() => token.state === 'up');
      expect(await shake()).toBe('TLSv1.3');
    }
  });

  it('makes a handshake wait for a slow HSM, and serves open connections meanwhile', async () => {
    const address = { host: '127.0.0.1', port: listener.address.port };
    const before = await tlsThread().connect({ ca }, { address, name: 'localhost', limitMs: 10_000 });
    shim.set({ function: 'C_Sign', action: 'hang', value: 5_000, times: 1 });
    const waiting = shake();
    await until(() => shim.hasFailed);
    before.write('GET /still HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n');
    expect(Buffer.concat(await before.toArray()).toString()).toMatch(/still/);
    expect(await Promise.race([waiting, 'waits'])).toBe('waits');
    expect(await waiting).toBe('TLSv1.3');
  });
});

it('a token key reference is refused if its point is truncated, too long, or pushed past the end of its line', () => {
  const [begin, line = '', end] = key.key.split('\n');
  const load = (text: string) => () => createSecureContext({ key: `${begin}\n${text}\n${end}\n` });
  expect(load(line)).not.toThrow();
  for (let length = 0; length < line.length; length += 1) expect(load(line.slice(0, length))).toThrow();
  for (let spaces = 130; spaces < 260; spaces += 1)
    expect(load(line.replace(' ', ' '.repeat(spaces)))).toThrow();
  expect(load(`${line}00`)).toThrow();
});
