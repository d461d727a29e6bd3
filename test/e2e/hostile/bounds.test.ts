/**
 * What a stranger can make a node spend, measured on a real process: time, connections, memory, calls of the
 * token and writes. Invariant 5: the node refuses, and nothing changes.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it, vi } from 'vitest';
import { type Json, verdict } from '../raw.ts';
import { alice, asked, LIMITS, PEER_LIMITS, setUpFleet, standingOf } from './fixture.ts';
import {
  boundMs,
  closeAfterEach,
  dial,
  dialled,
  dialTcp,
  expectFree,
  GROWTH_MIB_MAX,
  growthOf,
  heard,
  heldMs,
  numbers,
  portOf,
  pourInto,
  TOO_MUCH,
} from './sockets.ts';

setUpFleet();

closeAfterEach();

const head = (more: string) =>
  `POST /v1/status HTTP/1.1\r\nhost: node\r\nauthorization: Bearer ${alice.raw.accessToken}\r\ncontent-type: application/json\r\n${more}`;

describe('a node disconnects', () => {
  it('a body that comes too slowly', async () => {
    const body = JSON.stringify({ ...alice.raw.caller, request: await alice.raw.request() });
    const socket = await dialled();
    socket.write(head(`content-length: ${body.length}\r\n\r\n`));
    let at = 0;
    const trickle = setInterval(() => socket.write(body[at++] ?? ''), 50);
    const ms = await heldMs(socket);
    clearInterval(trickle);
    expect(ms).toBeGreaterThan(LIMITS.requestLimitMs - 200);
    expect(ms).toBeLessThan(boundMs);
  });

  it('headers that come too slowly, and a connection that sends nothing', async () => {
    const socket = await dialled();
    socket.write('POST /v1/status HTTP/1.1\r\n');
    const trickle = setInterval(() => socket.write('x: y\r\n'), 50);
    expect(await heldMs(socket)).toBeLessThan(boundMs);
    clearInterval(trickle);
    expect(await heldMs(await dialled())).toBeLessThan(boundMs);
  });

  it('a TLS handshake that does not come, at both listeners', async () => {
    const ms = await Promise.all([heldMs(dialTcp(portOf('public'))), heldMs(dialTcp(portOf('peer')))]);
    for (const one of ms) expect(one).toBeLessThan(boundMs);
  });
});

describe('connections', () => {
  const soon = { timeout: 90_000, interval: 500 };
  const isServed = async () =>
    expect(verdict(await alice.raw.ask('status', { request: await alice.raw.request() }))).toBe('said by 3');

  /**
   * Opens connections, until the node has closed all but `max` before any time limit could. A busy machine may
   * need several tries. They send nothing, because handshakes would pace them.
   * @returns those that stay open
   */
  const crowdOf = (listener: 'public' | 'peer', addresses: readonly string[], each: number, max: number) =>
    vi.waitFor(async () => {
      const startMs = performance.now();
      const crowd = addresses.flatMap((from) =>
        Array.from({ length: each }, () => dialTcp(portOf(listener), from)),
      );
      await sleep(LIMITS.requestLimitMs / 2);
      const open = crowd.filter((socket) => !socket.closed);
      const isEarly = performance.now() - startMs < LIMITS.requestLimitMs;
      if (isEarly && open.length <= max && open.length > 10) return open;
      for (const socket of crowd) socket.destroy();
      throw new Error(`${open.length} connections stayed open, and ${max} are allowed`);
    }, soon);

  it('from one address are bounded, and the node still serves others', async () => {
    await crowdOf('public', ['127.0.0.2'], 60, LIMITS.connectionsPerAddressMax);
    await isServed();
  });

  it('from all addresses together are bounded, and the node serves people again when they are gone', async () => {
    const crowd = await crowdOf('public', ['127.0.0.3', '127.0.0.4', '127.0.0.5'], 30, LIMITS.connectionsMax);
    for (const socket of crowd) socket.destroy();
    await vi.waitFor(isServed, soon);
  });

  it('from a stranger to the peer listener are bounded, and the nodes still talk to each other', async () => {
    await crowdOf('peer', ['127.0.0.6'], 80, PEER_LIMITS.strangersPerAddressMax);
    await isServed();
  });
});

describe('requests with headers', () => {
  it.each([
    ['one of 20 kB', `x: ${'x'.repeat(20_000)}\r\n`],
    ['of 16 kB in all', `x: ${'x'.repeat(100)}\r\n`.repeat(170)],
    ['two thousand', Array.from({ length: 2_000 }, (_, i) => `h${i}: ${i}\r\n`).join('')],
    ['of which one never ends', `x: ${'x'.repeat(200_000)}`],
  ])('%s are refused before the node reads them further', async (_, more) => {
    const socket = await dialled();
    socket.write(head(`${more}\r\n`));
    expect(await heard(socket)).toMatch(TOO_MUCH);
  });

  it.each([
    ['a second length', 'content-length: 2\r\ncontent-length: 3\r\n\r\n{}'],
    ['a length beside chunks', 'content-length: 2\r\ntransfer-encoding: chunked\r\n\r\n0\r\n\r\n'],
    ['chunks under another name', 'transfer-encoding: xchunked\r\n\r\n0\r\n\r\n'],
  ])('%s, which two parsers would read as two different requests, are refused', async (_, more) => {
    const socket = await dialled();
    socket.write(head(more));
    expect(await heard(socket)).toMatch(/^HTTP\/1\.1 (400|501) /);
  });
});

describe('requests without an access token', () => {
  const bodies = async (): Promise<readonly (readonly [operation: string, body: Json])[]> => [
    ['status', { request: await alice.raw.request() }],
    ['attempt', asked(alice, 'attempt')],
    ['register', asked(alice, 'register')],
    ['activate', { standing: standingOf(alice) }],
    ['confirm', { confirmed: asked(alice, 'confirm')['confirmed'] }],
  ];

  it('cost no call of the token and no write, however many come', async () => {
    const ask = async (accessToken: string): Promise<void> => {
      for (const [operation, body] of await bodies()) {
        const said = await Promise.all(
          Array.from({ length: 5 }, () => alice.raw.ask(operation, body, { authorization: accessToken })),
        );
        for (const one of said) expect(verdict(one)).toBe('401 pass-refused');
      }
    };
    await expectFree(async () => {
      for (const accessToken of [
        'Basic YTpi',
        'Bearer a.b.c',
        `Bearer ${alice.raw.accessToken.slice(0, -8)}AAAAAAAA`,
      ])
        await ask(accessToken);
    });
    const before = await numbers();
    // A request with a pass does cost a call, so these numbers can tell the difference.
    await alice.raw.ask('status', { request: await alice.raw.request() });
    expect((await numbers()).tokenCalls).toBeGreaterThan(before.tokenCalls);
  });

  it('are refused before their body is read', async () => {
    const socket = await dialled();
    socket.write(
      `POST /v1/attempt HTTP/1.1\r\nhost: node\r\ncontent-type: application/json\r\ncontent-length: 60000\r\n\r\n`,
    );
    expect(await heard(socket, 12)).toMatch(/^HTTP\/1\.1 401/);
  });
});

describe('the memory of a node', () => {
  it('stays bounded under bodies that are too large, on as many connections as are allowed', async () => {
    const flood = async (): Promise<void> => {
      const sockets = await Promise.all(
        Array.from({ length: LIMITS.connectionsPerAddressMax - 8 }, () => dial()),
      );
      await pourInto(sockets, head(''));
    };
    expect(await growthOf(flood)).toBeLessThan(GROWTH_MIB_MAX);
  });

  it('stays bounded under thousands of pipelined requests whose answers nobody reads', async () => {
    const one = 'GET /openapi.json HTTP/1.1\r\nhost: node\r\n\r\n';
    const flood = async (): Promise<void> => {
      const sockets = await Promise.all(Array.from({ length: 8 }, () => dial()));
      for (const socket of sockets) {
        socket?.pause();
        socket?.write(one.repeat(3_000));
      }
      await sleep(3_000);
    };
    expect(await growthOf(flood)).toBeLessThan(GROWTH_MIB_MAX);
    expect(verdict(await alice.raw.ask('status', { request: await alice.raw.request() }))).toBe('said by 3');
  });
});
