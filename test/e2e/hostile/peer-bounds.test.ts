/**
 * What a compromised node can make another one spend at its peer listener, measured on a real process. Its
 * TLS certificate is valid, so it gets further than a stranger, but no further than its part of the limits.
 */
import type { TLSSocket } from 'node:tls';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { fromBase64url } from '../../../src/protocol/base/bytes.ts';
import { Secret } from '../../../src/protocol/base/secret.ts';
import { clientKeyId } from '../../../src/protocol/registration/client-key.ts';
import { verdict } from '../raw.ts';
import { alice, fleet, PEER_LIMITS, setUpFleet } from './fixture.ts';
import {
  boundMs,
  closeAfterEach,
  dial,
  dialled,
  expectFree,
  GROWTH_MIB_MAX,
  growthOf,
  heard,
  heldMs,
  numbers,
  pourInto,
  TOO_MUCH,
} from './sockets.ts';
import { Traitor } from './traitor.ts';

setUpFleet();
closeAfterEach();

/** The other two nodes of three share the connections. */
const PART = PEER_LIMITS.connectionsMax / 2;

let traitor: Traitor;
beforeAll(async () => {
  traitor = await Traitor.of(fleet, 3);
});
afterAll(() => traitor?.close());

const peer = (from?: string): Promise<TLSSocket> => dialled(from, traitor.credentials.current(), 'peer');
const head = (more: string, operation = 'changes') =>
  `POST /peer/v1/${operation} HTTP/1.1\r\nhost: node\r\ncontent-type: application/json\r\n${more}`;
const PLACE = { tenant: 'a', account: '0'.repeat(64), way: { kind: 'passcode', name: '' } };
const page = '{"after":0,"limit":200}';
const whole = head(`content-length: ${page.length}\r\n\r\n${page}`);
const said = async (bytes: string | Buffer): Promise<string> => {
  const socket = await peer();
  socket.write(bytes);
  return heard(socket, 12);
};
const serves = async () =>
  expect(verdict(await alice.raw.ask('status', { request: await alice.raw.request() }))).toBe('said by 2');

describe('at the peer listener, a node of the fleet', () => {
  it('gets status 200 for a valid request (control case)', async () => {
    expect(await said(whole)).toMatch(/^HTTP\/1\.1 200/);
  });

  it('is disconnected when its body or its headers come too slowly, or when it sends nothing', async () => {
    const trickling = async (start: string, more: string): Promise<number> => {
      const socket = await peer();
      socket.write(start);
      const trickle = setInterval(() => socket.write(more), 50);
      return heldMs(socket).finally(() => clearInterval(trickle));
    };
    const held = await Promise.all([
      trickling(head('content-length: 100000\r\n\r\n'), ' '),
      trickling('POST /peer/v1/changes HTTP/1.1\r\n', 'x: y\r\n'),
      peer().then(heldMs),
    ]);
    for (const ms of held) expect(ms).toBeLessThan(boundMs);
    expect(Math.min(...held.slice(0, 2))).toBeGreaterThan(PEER_LIMITS.requestLimitMs - 200);
  });

  it.each([
    ['one header of 20 kB', `x: ${'x'.repeat(20_000)}\r\n`],
    ['headers of 16 kB in all', `x: ${'x'.repeat(100)}\r\n`.repeat(170)],
    ['two thousand headers', Array.from({ length: 2_000 }, (_, i) => `h${i}: ${i}\r\n`).join('')],
    ['a header that never ends', `x: ${'x'.repeat(200_000)}`],
  ])('is refused before the node reads further when it sends %s', async (_, more) => {
    expect(await said(head(`${more}\r\n`))).toMatch(TOO_MUCH);
  });

  it.each([
    ['a compressed body', 'content-encoding: gzip\r\n', gzipSync(page), /^HTTP\/1\.1 400/],
    ['a body of another type', 'content-type: text/plain\r\n', Buffer.from(page), /^HTTP\/1\.1 400/],
    ['a length beside chunks', 'transfer-encoding: chunked\r\n', Buffer.from('0\r\n\r\n'), /^HTTP\/1\.1 400/],
    ['a second length', 'content-length: 3\r\n', Buffer.from(page), /^HTTP\/1\.1 400/],
  ])('is refused when it sends %s', async (_, more, body, expected) => {
    const start = head(`${more}content-length: ${body.length}\r\n\r\n`).replace(
      more.startsWith('content-type') ? 'content-type: application/json\r\n' : '',
      '',
    );
    expect(await said(Buffer.concat([Buffer.from(start), body]))).toMatch(expected);
  });

  it.each([
    ['a second call after its body', '{}}\n{"id":7,"op":"stop","body":null'],
    ['line breaks', '{\n"op":\n"status"\n}'],
    ['a member with a very long name', JSON.stringify({ op: 'lock', place: PLACE, ['x'.repeat(5000)]: 1 })],
    ['very deep nesting', '['.repeat(100_000) + ']'.repeat(100_000)],
    ['no object', 'null'],
  ])('cannot break the socket to the core with a request that has %s', async (_, body) => {
    expect(await said(head(`content-length: ${body.length}\r\n\r\n${body}`, 'ask'))).toMatch(
      /^HTTP\/1\.1 400/,
    );
    await serves();
  });

  it('gets only its share of the connections, and the others still talk to each other', async () => {
    const crowd = await Promise.all(
      Array.from({ length: PART + 20 }, (_, i) =>
        dial(`127.0.0.${2 + (i % 20)}`, traitor.credentials.current(), 'peer'),
      ),
    );
    // A socket that does not read would not notice that it was closed.
    for (const socket of crowd) socket?.resume();
    const open = () => crowd.filter((socket) => socket !== undefined && !socket.closed).length;
    await expect.poll(open, { timeout: PEER_LIMITS.requestLimitMs / 2 }).toBeLessThanOrEqual(PART);
    await serves();
  });

  it('causes no token call and no write with requests that lack a valid access token', async () => {
    const { place, clientKey } = alice.raw;
    const { signed, signature } = await alice.raw.request();
    const accessToken = new Secret(`${alice.raw.accessToken.slice(0, -8)}AAAAAAAA`);
    const caller = {
      place,
      clientKey: clientKey.publicKey,
      clientKeyId: clientKeyId(clientKey.publicKey),
      accessToken,
    };
    const request = { bytes: fromBase64url(signed), signature: fromBase64url(signature) };
    const node1 = await traitor.at(1);
    const ask = async (): Promise<void> => {
      const asked = Array.from({ length: 50 }, () =>
        node1.ask({ op: 'status', caller, request }).catch(({ code }: { code: string }) => code),
      );
      expect(new Set(await Promise.all(asked))).toEqual(new Set(['pass-refused']));
    };
    await expectFree(ask);
    const before = await numbers();
    // A question with a valid pass does cost a call, so these numbers can tell the difference.
    await node1.ask({
      op: 'status',
      caller: { ...caller, accessToken: new Secret(alice.raw.accessToken) },
      request,
    });
    expect((await numbers()).tokenCalls).toBeGreaterThan(before.tokenCalls);
  });
});

describe('the memory of a node', () => {
  it('stays bounded under bodies that are too large, on as many connections as one node may have', async () => {
    const flood = async (): Promise<void> => {
      const sockets = await Promise.all(
        Array.from({ length: PART }, () => dial(undefined, traitor.credentials.current(), 'peer')),
      );
      await pourInto(sockets, head(''));
    };
    expect(await growthOf(flood)).toBeLessThan(GROWTH_MIB_MAX);
    await serves();
  });

  it('stays bounded under thousands of pipelined questions: a second one before the first answer ends the connection', async () => {
    let answers = 0;
    const flood = async (): Promise<void> => {
      const sockets = await Promise.all(Array.from({ length: 16 }, () => peer()));
      const texts = await Promise.all(
        sockets.map((socket) => {
          socket.write(whole.repeat(3_000));
          return heard(socket);
        }),
      );
      answers = texts.map((text) => text.split('HTTP/1.1 200').length - 1).reduce((a, b) => a + b, 0);
    };
    const before = await numbers();
    expect(await growthOf(flood)).toBeLessThan(GROWTH_MIB_MAX);
    expect(answers).toBeLessThanOrEqual(16);
    expect((await numbers()).commits).toBe(before.commits);
    await serves();
  });
});
