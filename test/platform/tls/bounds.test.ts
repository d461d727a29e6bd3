/** What the other side can make a handshake hold. Both ends run on this thread. */
import { sign, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createSecureContext } from 'node:tls';
import * as fc from 'fast-check';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { compress } from '../../../src/platform/openssl/curve.ts';
import { channel, native } from '../../../src/platform/tls/native.ts';
import { TlsStream } from '../../../src/platform/tls/stream.ts';
import { tokenKey } from '../../../src/platform/tls/token-key.ts';
import { privateAuthority } from '../../private-authority.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-tls-'));
afterAll(() => rmSync(folder, { recursive: true }));
const { cert, key } = privateAuthority(folder).issue('127.0.0.1');
const point = new X509Certificate(cert).publicKey.export({ format: 'der', type: 'spki' }).subarray(-65);
const never = (): Promise<never> => new Promise(() => undefined);
const context = createSecureContext({ cert, key: tokenKey(compress(point), never).key });
const { Ssl, signatureRequest, supplySignature } = native();

const HELLOS = (['TLSv1.2', 'TLSv1.3'] as const).map((maxVersion) => {
  const client = new Ssl(createSecureContext({ maxVersion, ca: cert }), 'client', 'none');
  client.handshake();
  const hello = client.takeOutput()!;
  client.close();
  return hello;
});

/** The stack of each handshake has a guard of 64 KiB. */
const countStacks = (): number =>
  [...readFileSync('/proc/self/maps', 'utf8').matchAll(/^(\w+)-(\w+) ---p/gm)].filter(
    ([, from, to]) => BigInt(`0x${to}`) - BigInt(`0x${from}`) === 65_536n,
  ).length;

test('TLS handshakes that wait for a signature leak no OpenSSL stacks, whatever arrives and in whatever order they end', async () => {
  const before = countStacks();
  const peer = fc.record({
    hello: fc.constantFrom(...HELLOS),
    garbage: fc.uint8Array({ minLength: 1, maxLength: 100, size: 'max' }),
    isSigned: fc.boolean(),
    rank: fc.nat(),
  });
  const property = fc.property(fc.array(peer, { maxLength: 6 }), (peers) => {
    const paused = peers.map((one) => {
      const ssl = new Ssl(context, 'server', 'none');
      ssl.receive(one.hello);
      expect(ssl.handshake()).toBe('wants-signature');
      return { ...one, ssl, ...signatureRequest() };
    });
    for (const { ssl, bytes, garbage, isSigned } of paused.toSorted((a, b) => a.rank - b.rank)) {
      ssl.receive(Buffer.from(garbage));
      expect(() => ssl.read()).toThrow('the handshake is not done');
      if (isSigned) {
        supplySignature(sign('sha256', bytes, { key, dsaEncoding: 'ieee-p1363' }));
        try {
          expect(ssl.handshake()).toBe('wants-input');
        } catch (error) {
          expect(error).toMatchObject({ code: expect.stringMatching(/^ERR_SSL_/) });
        }
      }
      ssl.close();
      expect(() => ssl.handshake()).toThrow('the connection is closed');
    }
  });
  await fc.assert(property);
  // OpenSSL keeps as many as were in use at once.
  expect(countStacks() - before).toBeLessThan(20);
});

function accept(): { client: Socket; socket: Socket; stream: TlsStream } {
  const [client, socket] = channel().map((fd) => new Socket({ fd, readable: true, writable: true })) as [
    Socket,
    Socket,
  ];
  const options = { handshakeLimitMs: 600_000, idleLimitMs: 0, sign: never, onSecure: () => undefined };
  const stream = new TlsStream(socket, new Ssl(context, 'server', 'none'), options);
  onTestFinished(() => {
    stream.destroy();
    client.destroy();
  });
  client.on('error', () => undefined).write(HELLOS[1]!);
  return { client, socket, stream };
}

test('a handshake that waits for the token stops reading', async () => {
  const { client, socket } = accept();
  await once(socket, 'data');
  client.write('more');
  await once(socket, 'data');
  expect(socket.isPaused()).toBe(true);
});

test('a connection ends if the other side goes on sending, and reads nothing', async () => {
  const { socket, stream } = accept();
  socket.write(Buffer.alloc(8 << 20));
  await once(socket, 'data');
  expect(stream.destroyed).toBe(true);
});
