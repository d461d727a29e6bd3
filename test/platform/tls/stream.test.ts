/** Our TLS connections against Node's, with a key whose signatures come when the test says so. */
import { createPrivateKey, randomBytes, sign, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { connect as connectPlain, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { type ConnectionOptions, connect, createSecureContext, type TLSSocket } from 'node:tls';
import * as fc from 'fast-check';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { compress } from '../../../src/platform/openssl/curve.ts';
import type { ListenOptions } from '../../../src/platform/tls/messages.ts';
import { native } from '../../../src/platform/tls/native.ts';
import { SIGNING_MAX, SigningQueue } from '../../../src/platform/tls/signing-queue.ts';
import { tlsThread } from '../../../src/platform/tls/thread.ts';
import { tokenKey } from '../../../src/platform/tls/token-key.ts';
import { privateAuthority } from '../../private-authority.ts';

const host = '127.0.0.1';
const folder = mkdtempSync(join(tmpdir(), 'holdfast-tls-'));
afterAll(() => rmSync(folder, { recursive: true }));
const authority = privateAuthority(folder);
const [ca, known] = [readFileSync(authority.file, 'utf8'), authority.issue(host)];
const stranger = privateAuthority(mkdtempSync(join(folder, 'other-'))).issue(host);
const point = new X509Certificate(known.cert).publicKey.export({ format: 'der', type: 'spki' }).subarray(-65);
const soon = { timeout: 30_000, interval: 5 };

/** Echoes what comes. While `token.isSlow`, each signature waits in `token.held`. */
async function listen(options: Partial<ListenOptions> = {}) {
  const token = { isSlow: false, held: [] as PromiseWithResolvers<void>[] };
  const { key } = tokenKey(compress(point), async (bytes) => {
    if (token.isSlow) {
      const turn = Promise.withResolvers<void>();
      token.held.push(turn);
      await turn.promise;
    }
    return sign('sha256', bytes, { key: createPrivateKey(known.key), dsaEncoding: 'ieee-p1363' });
  });
  const limits = { connectionsMax: 100, handshakeLimitMs: 120_000, idleLimitMs: 120_000 };
  const { port, close } = await tlsThread().accept(
    { cert: known.cert, key, ca },
    { address: { host, port: 0 }, clientCertificate: 'none', ...limits, ...options },
    { connection: (socket) => socket.on('error', () => undefined).pipe(socket), refusal: () => undefined },
  );
  onTestFinished(close);
  const call = (more: ConnectionOptions = {}): TLSSocket => {
    const socket = connect({ host, port, ca, ...more });
    onTestFinished(() => void socket.destroy());
    return socket;
  };
  return { token, port, call };
}

function strangerAt(port: number, localAddress: string): Socket {
  const socket = connectPlain({ host, port, localAddress }).on('error', () => undefined);
  onTestFinished(() => void socket.destroy());
  return socket.resume();
}

/** @returns `served`, or the code of the error */
function outcomeOf(socket: Socket): Promise<string | undefined> {
  socket.write('?');
  return new Promise((resolve) =>
    socket
      .once('data', () => resolve('served'))
      .on('error', ({ code }: NodeJS.ErrnoException) => resolve(code))
      .once('close', () => resolve('closed')),
  );
}

test('each handshake waits for its own signature, in any order, and ends served or closed but never in an alert', async () => {
  const { token, call } = await listen();
  const person = fc.record({
    maxVersion: fc.constantFrom(...(['TLSv1.2', 'TLSv1.3'] as const)),
    expected: fc.constantFrom('served', 'ECONNRESET', 'closed'),
    rank: fc.nat(),
  });
  await fc.assert(
    fc.property(fc.array(person, { maxLength: 8 }), async (people) => {
      Object.assign(token, { isSlow: false, held: [] });
      const open = call();
      await outcomeOf(open);
      token.isSlow = true;
      const outcomes: Promise<unknown>[] = [];
      for (const [i, one] of people.entries()) {
        const socket = call({ maxVersion: one.maxVersion });
        outcomes.push(outcomeOf(socket));
        await expect.poll(() => token.held.length, soon).toBe(i + 1);
        if (one.expected === 'closed') socket.destroy();
      }
      const waiting = people.map((one, i) => ({ ...one, turn: token.held[i]! }));
      expect(await outcomeOf(open)).toBe('served');
      for (const { expected, turn } of waiting.toSorted((a, b) => a.rank - b.rank))
        if (expected === 'ECONNRESET') turn.reject(new Error('the token is unavailable'));
        else turn.resolve();
      expect(await Promise.all(outcomes)).toEqual(people.map(({ expected }) => expected));
    }),
    { numRuns: 10 },
  );
});

test('many concurrent handshakes request few token signatures at a time, and those that wait too long are closed', async () => {
  const { token, call } = await listen({ handshakeLimitMs: 3_000 });
  token.isSlow = true;
  const outcomes = await Promise.all(Array.from({ length: SIGNING_MAX + 8 }, () => outcomeOf(call())));
  expect(new Set(outcomes)).toEqual(new Set(['ECONNRESET']));
  expect(token.held).toHaveLength(SIGNING_MAX);
  token.isSlow = false;
  for (const { resolve } of token.held) resolve();
  expect(await outcomeOf(call())).toBe('served');
});

test('a client that disconnects while it is queued costs no signature', async () => {
  const { token, port, call } = await listen();
  token.isSlow = true;
  const outcomes = Array.from({ length: SIGNING_MAX }, () => outcomeOf(call()));
  await expect.poll(() => token.held.length, soon).toBe(SIGNING_MAX);
  const client = new (native().Ssl)(createSecureContext(), 'client', 'none');
  onTestFinished(() => client.close());
  client.handshake();
  await once(connectPlain(port, host).end(client.takeOutput()!).resume(), 'close');
  for (const { resolve } of token.held) resolve();
  expect(new Set(await Promise.all(outcomes))).toEqual(new Set(['served']));
  expect(token.held).toHaveLength(SIGNING_MAX);
});

test('a handshake from a new address waits for about one signature of each other address, however many those have queued', () =>
  fc.assert(
    fc.property(fc.array(fc.constantFrom('a', 'b', 'c'), { maxLength: 100, size: 'max' }), async (crowd) => {
      const [queue, order] = [new SigningQueue(), [] as string[]];
      for (const address of [...crowd, 'new']) queue.add(address, async () => void order.push(address));
      await setImmediate();
      expect(order).toHaveLength(crowd.length + 1);
      expect(order.indexOf('new')).toBeLessThanOrEqual(SIGNING_MAX + new Set(crowd).size);
    }),
  ));

test('the signing queue alternates between known and unknown addresses, so neither group starves the other', () =>
  fc.assert(
    fc.property(fc.nat(100), fc.boolean(), async (crowd, isKnown) => {
      const [queue, order] = [new SigningQueue(), [] as string[]];
      const add = (address: string, known: boolean) =>
        queue.add(address, async () => void order.push(address), known);
      for (let i = 0; i < crowd; i += 1) add(`crowd ${i}`, !isKnown);
      add('new', isKnown);
      await setImmediate();
      expect(order).toHaveLength(crowd + 1);
      expect(order.indexOf('new')).toBeLessThanOrEqual(SIGNING_MAX);
    }),
  ));

test.each(['TLSv1.2', 'TLSv1.3'] as const)(
  'a listener for known clients serves no others, and resumes sessions without the token: %s',
  async (maxVersion) => {
    const { token, call } = await listen({ clientCertificate: 'known' });
    for (const identity of [{}, stranger])
      expect(await outcomeOf(call({ ...identity, maxVersion }))).not.toBe('served');
    const [session] = await once(call({ ...known, maxVersion }).resume(), 'session');
    token.isSlow = true;
    expect(await outcomeOf(call({ ...known, maxVersion, session }))).toBe('served');
  },
);

test('a known client gets a connection, and keeps its existing one, even if strangers hold all other connections', async () => {
  const { port, call } = await listen({ clientCertificate: 'known', connectionsMax: 3 });
  const first = call(known);
  await outcomeOf(first);
  const idle = Array.from({ length: 5 }, () => connectPlain(port, host).on('error', () => undefined));
  await Promise.all(idle.map((socket) => once(socket, 'connect')));
  expect([await outcomeOf(call(known)), await outcomeOf(first)]).toEqual(['served', 'served']);
  for (const socket of idle) socket.destroy();
});

test('our client checks the authority and the name of a server', async () => {
  const address = { host, port: (await listen()).port };
  const to = (name: string, context = {}) => tlsThread().connect(context, { address, name, limitMs: 60_000 });
  await expect(to('any')).rejects.toMatchObject({ code: expect.stringMatching(/SELF_SIGNED|UNABLE_TO/) });
  await expect(to('other.example', { ca })).rejects.toMatchObject({ code: 'ERR_TLS_CERT_ALTNAME_INVALID' });
  (await to(host, { ca })).destroy();
});

test('data that is larger than all buffers arrives intact over TLS', async () => {
  const socket = (await listen()).call();
  const [sent, chunks] = [randomBytes(16 * 1024 * 1024), [] as Buffer[]];
  socket.write(sent);
  let left = sent.length;
  for await (const chunk of socket) {
    chunks.push(chunk);
    left -= chunk.length;
    if (left <= 0) break;
  }
  expect(Buffer.concat(chunks).equals(sent)).toBe(true);
});

test('when strangers fill a listener for known clients, their connections are closed, and a peer’s handshake still completes', async () => {
  const { token, port, call } = await listen({ clientCertificate: 'known', connectionsMax: 4 });
  token.isSlow = true;
  const outcome = outcomeOf(call(known));
  await expect.poll(() => token.held.length, soon).toBe(1);
  const crowd = Array.from({ length: 8 }, () =>
    connectPlain({ host, port, localAddress: '127.0.0.2' })
      .on('error', () => undefined)
      .resume(),
  );
  onTestFinished(() => {
    for (const socket of crowd) socket.destroy();
  });
  await expect.poll(() => crowd.filter(({ closed }) => closed).length, soon).toBe(5);
  token.held[0]?.resolve();
  expect(await outcome).toBe('served');
});

test('strangers from many addresses evict no handshake from an address where a peer has connected before', async () => {
  const { token, port, call } = await listen({ clientCertificate: 'known', connectionsMax: 4 });
  await outcomeOf(call(known));
  token.isSlow = true;
  const outcome = outcomeOf(call(known));
  await expect.poll(() => token.held.length, soon).toBe(1);
  const crowd = Array.from({ length: 8 }, (_, i) => strangerAt(port, `127.0.0.${2 + i}`));
  await expect.poll(() => crowd.filter(({ closed }) => closed).length, soon).toBeGreaterThanOrEqual(5);
  token.held[0]?.resolve();
  expect(await outcome).toBe('served');
});

test('a handshake from an address where a peer has connected before is signed next, ahead of waiting strangers', async () => {
  const { token, port, call } = await listen({ clientCertificate: 'known' });
  const open = call(known);
  await outcomeOf(open);
  // The listener's one thread reads what was sent before, while it echoes.
  const untilRead = async (): Promise<void> => {
    for (let i = 0; i < 3; i += 1) await outcomeOf(open);
  };
  token.isSlow = true;
  const waiting = 4;
  for (let i = 0; i < SIGNING_MAX + waiting; i += 1) {
    const client = new (native().Ssl)(createSecureContext(), 'client', 'none');
    onTestFinished(() => client.close());
    client.handshake();
    await new Promise((sent) => strangerAt(port, `127.0.0.${2 + i}`).write(client.takeOutput()!, sent));
  }
  const peer = call(known);
  const outcome = outcomeOf(peer);
  await once(peer, 'connect');
  await untilRead();
  await expect.poll(() => token.held.length, soon).toBe(SIGNING_MAX);
  token.held[0]?.resolve();
  for (let turn = 0; turn <= waiting; turn += 1) {
    await expect.poll(() => token.held.length, soon).toBe(SIGNING_MAX + turn + 1);
    if (turn === 0) token.held.at(-1)?.resolve();
    else token.held.at(-1)?.reject(new Error('too late'));
  }
  expect(await outcome).toBe('served');
});

test('a public listener gives no priority to an address that has connected before', async () => {
  const { token, port, call } = await listen();
  const open = call();
  await outcomeOf(open);
  token.isSlow = true;
  for (let i = 0; i <= SIGNING_MAX; i += 1) {
    const client = new (native().Ssl)(createSecureContext(), 'client', 'none');
    onTestFinished(() => client.close());
    client.handshake();
    await new Promise((sent) => strangerAt(port, `127.0.0.${2 + i}`).write(client.takeOutput()!, sent));
  }
  // The listener's one thread reads what was sent before, while it echoes.
  for (let i = 0; i < 3; i += 1) await outcomeOf(open);
  const again = call();
  const outcome = outcomeOf(again);
  await once(again, 'connect');
  for (let i = 0; i < 3; i += 1) await outcomeOf(open);
  await expect.poll(() => token.held.length, soon).toBe(SIGNING_MAX);
  token.held[0]?.resolve();
  await expect.poll(() => token.held.length, soon).toBe(SIGNING_MAX + 1);
  token.held.at(-1)?.reject(new Error('the turn of the address that came first'));
  await expect.poll(() => token.held.length, soon).toBe(SIGNING_MAX + 2);
  token.held.at(-1)?.resolve();
  expect(await outcome).toBe('served');
});
