/** The HTTP client: its bounds, and the reuse of its connections. */
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import { type AddressInfo, connect as connectTcp } from 'node:net';
import { PassThrough, Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { type Connector, HttpClient, type HttpClientOptions } from '../../../src/platform/http/client.ts';

const held: ServerResponse[] = [];
const server = createServer((request, response) => {
  if (request.url === '/held') held.push(response);
  else if (request.url === '/echo') request.pipe(response);
  else response.end('12345');
}).on('upgrade', ({ url }, socket) =>
  socket.end(
    url === '/stream'
      ? 'HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: test\r\n\r\nearly'
      : 'HTTP/1.1 404 Not Found\r\ncontent-length: 0\r\n\r\n',
  ),
);
await once(server.listen(0, '127.0.0.1'), 'listening');
const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
afterAll(() => void server.close());

function open(options?: HttpClientOptions): HttpClient {
  const client = new HttpClient(options);
  onTestFinished(() => client.close());
  return client;
}

const connectLate: Connector = async ({ host, port }) => {
  const socket = connectTcp(port, host);
  await once(socket, 'connect');
  return socket;
};

test('a body may have exactly as many bytes as the limit', async () => {
  expect(String((await open({ bytesMax: 5 }).read(origin)).body)).toBe('12345');
  await expect(open({ bytesMax: 4 }).read(origin)).rejects.toMatchObject({ code: 'EMSGSIZE' });
});

test('a burst of requests shares the allowed connections, also while they are being opened', async () => {
  let opened = 0;
  const connect: Connector = (target) => {
    opened += 1;
    return connectLate(target);
  };
  const client = open({ connect, connectionsMax: 2 });
  await Promise.all(Array.from({ length: 20 }, () => client.read(origin)));
  expect(opened).toBe(2);
});

test('a request that is aborted while it waits, connects or runs frees its place for the next request', async () => {
  const client = open({ connect: connectLate, connectionsMax: 1 });
  const abortable = (path: string, controller = new AbortController()) => {
    const refused = expect(client.read(origin + path, controller)).rejects.toThrow('enough');
    return () => {
      controller.abort(new Error('enough'));
      return refused;
    };
  };
  const connecting = abortable('/');
  await Promise.resolve();
  await connecting();
  const [running, waiting] = [abortable('/held'), abortable('/')];
  await expect.poll(() => held.length).toBe(1);
  await waiting();
  await running();
  expect((await client.read(origin)).status).toBe(200);
});

test('a failed connection frees its place for the next request', async () => {
  const client = open({ connect: () => Promise.reject(new Error('no route')), connectionsMax: 1 });
  for (let i = 0; i < 2; i += 1) await expect(client.read(origin)).rejects.toThrow('no route');
});

test('the timeout also covers a connection that never opens', async () => {
  const client = open({ connect: () => new Promise(() => undefined), timeoutMs: 10 });
  await expect(client.read(origin)).rejects.toMatchObject({ name: 'TimeoutError' });
});

test('an upgrade keeps the bytes that came with its response, and fails if the server refuses it', async () => {
  const client = open();
  expect(await text(await client.upgrade(`${origin}/stream`, 'test'))).toBe('early');
  await expect(client.upgrade(origin, 'test')).rejects.toThrow('status 404');
});

test('a body may be a stream, whose failure ends the request', async () => {
  const echo = (body: Readable) => open().read(`${origin}/echo`, { method: 'POST', body });
  expect(String((await echo(Readable.from(['a', 'b']))).body)).toBe('ab');
  const broken = new Readable({ read: () => void broken.destroy(new Error('bad disk')) });
  await expect(echo(broken)).rejects.toThrow('bad disk');
});

test('silence in the middle of a response ends the request', async () => {
  const body = new PassThrough();
  body.write('a');
  const reading = open({ silenceMs: 200 }).read(`${origin}/echo`, { method: 'POST', body });
  await expect(reading).rejects.toMatchObject({ code: 'ETIMEDOUT' });
});

test('a response may take longer than the idle timeout of a connection', async () => {
  const body = new PassThrough();
  setTimeout(() => body.end('late'), 200);
  const reading = open({ idleMs: 20, silenceMs: 200_000 }).read(`${origin}/echo`, { method: 'POST', body });
  expect(String((await reading).body)).toBe('late');
});
