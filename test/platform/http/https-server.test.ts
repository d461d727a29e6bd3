/** What every listener for many people does before a route sees a request, also behind load balancers. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { connect as connectPlain, type Socket } from 'node:net';
import { networkInterfaces } from 'node:os';
import { connect } from 'node:tls';
import { pino } from 'pino';
import { Agent, request } from 'undici';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { createApp, limitRate, serveHttps } from '../../../src/platform/http/https-server.ts';
import type { Listener } from '../../../src/platform/http/listen.ts';
import {
  errorHandler,
  errorResponse,
  jsonBody,
  notFoundHandler,
} from '../../../src/platform/http/responses.ts';
import { HoldfastError } from '../../../src/protocol/base/errors.ts';
import { credentialsOf, newFleet } from '../../node/server/http/fleet.ts';

const logger = pino({ level: 'silent' });
const agent = new Agent({ connect: { rejectUnauthorized: false } });
const credentials = await credentialsOf(newFleet().nodes[0]!);
const open: Listener[] = [];
afterAll(async () => {
  await agent.close();
  await Promise.all(open.map((it) => it.close(100)));
});

async function serve(
  proxies: readonly string[],
  requestsPerMinute = 1000,
  host = '127.0.0.1',
): Promise<number> {
  const options = {
    proxies,
    logger,
    requestsPerMinute,
    requestLimitMs: 20_000,
    connectionsMax: 20,
    connectionsPerAddressMax: 20,
  };
  const app = createApp(options);
  app.use(limitRate(requestsPerMinute));
  app.post(
    '/ask',
    ({ headers }, _, next) =>
      next(
        headers.authorization === undefined
          ? new HoldfastError('pass-refused', 'no access token')
          : undefined,
      ),
    ...jsonBody(100),
    ({ body }, response) => void response.json(body),
  );
  app.post('/paused', (request) => {
    request.pause();
    throw new HoldfastError('pass-refused', 'no access token');
  });
  app.use(notFoundHandler);
  app.use(errorHandler(logger));
  const listener = await serveHttps(app, { ...options, address: { host, port: 0 }, credentials });
  open.push(listener);
  return listener.address.port;
}

it.each([[101], [60, 41], [100, 1], [70_000]])(
  'a chunked body that never ends gets 413 once it passes the limit: %i',
  async (...sizes) => {
    const socket = connect({ port: await serve([]), host: '127.0.0.1', rejectUnauthorized: false });
    const head = ['POST /ask HTTP/1.1', 'host: a', 'authorization: a', 'content-type: application/json'];
    socket.write(`${head.join('\r\n')}\r\ntransfer-encoding: chunked\r\n\r\n`);
    for (const size of sizes) socket.write(`${size.toString(16)}\r\n${' '.repeat(size)}\r\n`);
    const [answer] = await once(socket, 'data');
    socket.destroy();
    expect(String(answer)).toMatch(/^HTTP\/1.1 413/);
  },
);

describe.each([
  ['too large', 413, 'POST /ask HTTP/1.1\r\nauthorization: a'],
  ['sent without an access token', 401, 'POST /ask HTTP/1.1'],
  ['sent to an unknown path', 404, 'GET /other HTTP/1.1'],
  ['paused by its route', 401, 'POST /paused HTTP/1.1'],
])('after a body that is %s', (_, status, start) => {
  /** Sends the body and then a second request. @returns the statuses that arrive until the connection closes */
  async function statusesAfter(framing: string, bytes: number): Promise<number[]> {
    const socket = connect({ port: await serve([]), host: '127.0.0.1', rejectUnauthorized: false });
    let answers = '';
    socket.on('error', () => undefined).on('data', (chunk) => (answers += chunk));
    const closed = new Promise((resolve) => socket.once('close', resolve));
    const head = `${start}\r\nhost: a\r\ncontent-type: application/json\r\n`;
    const [before, after] =
      framing === 'chunks'
        ? [`transfer-encoding: chunked\r\n\r\n${bytes.toString(16)}\r\n`, '\r\n0\r\n\r\n']
        : [`content-length: ${bytes}\r\n\r\n`, ''];
    socket.write(`${head}${before}${' '.repeat(1000)}`);
    await once(socket, 'data');
    socket.write(`${' '.repeat(bytes - 1000)}${after}GET / HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n`);
    await closed;
    return [...answers.matchAll(/HTTP\/1\.1 (\d+)/g)].map(([, code]) => Number(code));
  }

  it.each(['a length', 'chunks'])('the connection serves the next request: 1 MB with %s', async (framing) => {
    expect(await statusesAfter(framing, 1_000_000)).toEqual([status, 404]);
  });

  it.each(['a length', 'chunks'])('the listener closes the connection: 2 MB with %s', async (framing) => {
    expect(await statusesAfter(framing, 2_000_000)).toEqual([status]);
  });
});

it('a listener refuses an unknown expectation, and closes the connection without waiting for the body', async () => {
  const socket = connect({ port: await serve([]), host: '127.0.0.1', rejectUnauthorized: false });
  socket.write('POST /ask HTTP/1.1\r\nhost: a\r\nexpect: other\r\ncontent-length: 1000000000\r\n\r\n');
  const answer = Buffer.concat(await socket.toArray());
  expect(String(answer)).toMatch(/^HTTP\/1.1 417 .*connection: close/is);
});

it('a listener answers ENOSPC with 503 overloaded, and does not treat it as a bug', () => {
  const full = () => writeFileSync('/dev/full', 'x');
  expect(full).toThrow();
  try {
    full();
  } catch (error) {
    expect(errorResponse(error, logger, 'GET', '/')).toMatchObject({
      http: 503,
      body: {
        error: {
          code: 'overloaded',
          message: expect.stringContaining('disk space'),
          evidence: { code: 'ENOSPC' },
        },
      },
    });
  }
});

it.each([
  ['have not begun TLS', false],
  ['are idle after the handshake', true],
])(
  'at the connection limit, connections that %s are closed to admit a new address, but never those of a proxy',
  async (_, isTls) => {
    const port = await serve(['127.0.0.9']);
    const hold = async (localAddress: string): Promise<Socket> => {
      const plain = connectPlain({ port, host: '127.0.0.1', localAddress });
      const socket = isTls ? connect({ socket: plain, rejectUnauthorized: false }) : plain;
      onTestFinished(() => void socket.destroy());
      await once(socket.on('error', () => undefined).resume(), isTls ? 'secureConnect' : 'connect');
      return socket;
    };
    const statusFrom = async (localAddress: string) => {
      const dispatcher = new Agent({ localAddress, connect: { rejectUnauthorized: false } });
      onTestFinished(() => dispatcher.destroy());
      return request(`https://127.0.0.1:${port}/`, { dispatcher }).then(
        ({ statusCode }) => statusCode,
        () => 'closed',
      );
    };
    const held: Socket[] = [];
    for (const [address, count] of [
      ['127.0.0.9', 10],
      ['127.0.0.2', 5],
      ['127.0.0.3', 5],
    ] as const)
      for (let i = 0; i < count; i += 1) held.push(await hold(address));
    expect(await statusFrom('127.0.0.2')).toBe('closed');
    expect([await statusFrom('127.0.0.4'), await statusFrom('127.0.0.9')]).toEqual([404, 404]);
    await expect.poll(() => held.flatMap(({ closed }, i) => (closed ? i : []))).toEqual([10, 15]);
  },
);

it('a configured proxy is served even if twenty addresses each hold one of the allowed connections', async () => {
  const port = await serve(['127.0.0.9']);
  for (let i = 1; i <= 20; i += 1) {
    const socket = connectPlain({ port, host: '127.0.0.1', localAddress: `127.0.1.${i}` });
    onTestFinished(() => void socket.destroy());
    await once(socket.on('error', () => undefined).resume(), 'connect');
  }
  const dispatcher = new Agent({ localAddress: '127.0.0.9', connect: { rejectUnauthorized: false } });
  onTestFinished(() => dispatcher.destroy());
  expect((await request(`https://127.0.0.1:${port}/`, { dispatcher })).statusCode).toBe(404);
});

const hasIpv6 = Object.values(networkInterfaces()).some((all) =>
  all?.some(({ address }) => address === '::1'),
);
it.runIf(hasIpv6)('a listener on "::" serves IPv6 and IPv4, and limits each address by itself', async () => {
  const port = await serve([], 1, '::');
  const from = async (host: string) =>
    (await request(`https://${host}:${port}/`, { dispatcher: agent })).statusCode;
  expect([await from('[::1]'), await from('127.0.0.1'), await from('127.0.0.1')]).toEqual([404, 404, 429]);
});

it('a listener counts requests by X-Forwarded-For if they come from a configured proxy, and otherwise by address', async () => {
  const statuses = async (proxies: string[], first = '192.0.2.1', second = '192.0.2.2') => {
    const port = await serve(proxies, 1);
    const from = async (address: string) =>
      (
        await request(`https://127.0.0.1:${port}/`, {
          headers: { 'x-forwarded-for': address },
          dispatcher: agent,
        })
      ).statusCode;
    return [await from(first), await from(second)];
  };
  expect(await statuses(['10.0.0.0/8', '127.0.0.1'])).toEqual([404, 404]);
  expect(await statuses(['10.0.0.0/8'])).toEqual([404, 429]);
  // Only the address that the proxy has appended counts.
  expect(await statuses(['127.0.0.1'], '192.0.2.1, 192.0.2.9', '192.0.2.2, 192.0.2.9')).toEqual([404, 429]);
  // In IPv6, a /56 counts as one address.
  expect(await statuses(['127.0.0.1'], '2001:db8:0:1::1', '2001:db8:0:ff::2')).toEqual([404, 429]);
  expect(await statuses(['127.0.0.1'], '2001:db8:0:1::1', '2001:db8:0:100::1')).toEqual([404, 404]);
});

it("a listener keeps a request's id if it is valid", async () => {
  const port = await serve([]);
  const idFor = async (traceparent: string) =>
    (await request(`https://127.0.0.1:${port}/`, { headers: { traceparent }, dispatcher: agent })).headers[
      'x-request-id'
    ];
  const id = '4bf92f3577b34da6a3ce929d0e0e4736';
  expect(await idFor(`00-${id}-00f067aa0ba902b7-01`)).toBe(id);
  for (const wrong of ['', id, `00-${'0'.repeat(32)}-00f067aa0ba902b7-01`, `00-${id}"-00f067aa0ba902b7-01`])
    expect(await idFor(wrong)).toMatch(new RegExp(`^(?!${id})[\\da-f]{32}$`));
});

it('a listener keeps idle connections open longer than load balancers do', async () => {
  const { headers } = await request(`https://127.0.0.1:${await serve([])}/`, { dispatcher: agent });
  expect(headers['keep-alive']).toBe('timeout=90');
});

it('a listener refuses a non-canonical path, and a second Host header', async () => {
  const port = await serve([]);
  const ask = (path: string, more = '') =>
    converse(port, `POST ${path} HTTP/1.1\r\nhost: a\r\n${more}connection: close\r\n\r\n`);
  expect(await ask('/ask')).toMatch(/^HTTP\/1.1 401/);
  expect(await ask('/Ask')).toMatch(/^HTTP\/1.1 404/);
  expect(await ask('/ask/')).toMatch(/^HTTP\/1.1 404/);
  expect(await ask('/ask', 'host: b\r\n')).toMatch(/^HTTP\/1.1 400/);
});

it('a listener answers eight pipelined requests, and ends a connection with more', async () => {
  const port = await serve([]);
  const answersTo = async (count: number) => {
    const requests = `${'GET / HTTP/1.1\r\nhost: a\r\n\r\n'.repeat(count - 1)}GET / HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n`;
    return (await converse(port, requests)).split('HTTP/1.1 404').length - 1;
  };
  expect(await answersTo(8)).toBe(8);
  expect(await answersTo(100)).toBeLessThan(100);
});

it('a listener asks for a body only if the access token and the length are valid', async () => {
  const port = await serve([]);
  const ask = (length: number, accessToken = '') => {
    const head = `POST /ask HTTP/1.1\r\nhost: a\r\nexpect: 100-continue\r\ncontent-type: application/json\r\n`;
    return converse(port, `${head}content-length: ${length}\r\n${accessToken}\r\n`, '{}');
  };
  const accessToken = 'authorization: Bearer a\r\n';
  expect(await ask(2)).toMatch(/^HTTP\/1.1 401/);
  expect(await ask(101, accessToken)).toMatch(/^HTTP\/1.1 413/);
  expect(await ask(2, accessToken)).toMatch(/^HTTP\/1.1 100 Continue\r\n\r\nHTTP\/1.1 200/);
});

/**
 * Sends `head`, and `body` when something was answered. @returns all that the listener said until it closed
 */
async function converse(port: number, head: string, body = ''): Promise<string> {
  const socket = connect({ host: '127.0.0.1', port, rejectUnauthorized: false });
  // A listener that ends the connection may reset it.
  socket.on('error', () => undefined).write(head);
  let answer = '';
  socket.on('data', (chunk) => {
    if (answer === '') socket.write(body);
    answer += chunk;
  });
  await new Promise((resolve) => socket.once('close', resolve));
  return answer;
}
