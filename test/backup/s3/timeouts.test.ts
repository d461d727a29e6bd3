/**
 * Tests that a backup fails with the cause if a store hangs at any point of an exchange, and that a slow
 * store gets the time that it needs.
 */
import { createServer, type Server, type Socket } from 'node:net';
import { afterEach, describe, expect, it } from 'vitest';
import { requestHandler } from '../../../src/backup/storage/s3/http.ts';
import { s3Target } from '../../../src/backup/storage/s3/target.ts';
import { Secret } from '../../../src/protocol/base/secret.ts';
import { all, inPieces } from '../streams.ts';
import { locationIn } from './location.ts';

const STALL_MS = 500;
const servers: Server[] = [];
const sockets = new Set<Socket>();
afterEach(() => {
  for (const socket of sockets) socket.destroy();
  for (const server of servers.splice(0)) server.close();
});

/**
 * Starts a fake store.
 * @param serve what the store does with each connection @returns a target at this store
 */
async function store(serve: (socket: Socket) => void, stallMs = STALL_MS, partBytes = 5 << 20) {
  const server = createServer((socket) => {
    sockets.add(socket.on('error', () => undefined));
    serve(socket);
  });
  servers.push(server);
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as { port: number };
  const endpoint = new URL(`http://127.0.0.1:${port}`);
  const settings = { endpoint, region: 'r', accessKeyId: 'a', secretAccessKey: new Secret('s') };
  const location = locationIn(settings, {
    runtime: { requestHandler: await requestHandler(stallMs) },
    retryBudgetMs: 1_000,
  });
  return s3Target({ ...location, partBytes });
}

const refused = { code: 'unreachable' };
const bytes = (length: number) => inPieces(Buffer.alloc(length, 'x'), 1 << 20);
const OK = 'HTTP/1.1 200 OK\r\ncontent-length: 1000\r\n\r\nhalf of it';

it('a deletion that the store refuses is not reported as done', async () => {
  const answers = { GET: '200 OK', DELETE: '403 Forbidden' };
  const target = await store((socket) =>
    socket.on('data', (request) => {
      const method = String(request).split(' ')[0] as keyof typeof answers;
      socket.write(`HTTP/1.1 ${answers[method]}\r\ncontent-length: 0\r\n\r\n`);
    }),
  );
  await expect(target.remove('version', 'header')).rejects.toMatchObject({ code: 'configuration' });
});

describe('a backup fails with the cause if the store accepts the connection and', () => {
  it('never answers', async () => {
    const target = await store((socket) => void socket.resume());
    await expect(target.stat('name')).rejects.toMatchObject(refused);
    await expect(target.write('name', bytes(10))).rejects.toMatchObject(refused);
    await expect(all(target.read('name'))).rejects.toMatchObject(refused);
  });

  it('never reads', async () => {
    const target = await store((socket) => void socket.pause());
    await expect(target.write('name', bytes((5 << 20) - 1))).rejects.toMatchObject(refused);
  });

  it('sends half of an answer and no more', async () => {
    const target = await store((socket) => void socket.once('data', () => void socket.write(OK)));
    await expect(all(target.read('name'))).rejects.toMatchObject(refused);
  });

  it('breaks the connection in the middle of an answer', async () => {
    const target = await store((socket) => void socket.once('data', () => void socket.end(OK)));
    await expect(all(target.read('name'))).rejects.toMatchObject(refused);
  });

  it('begins an upload and does not answer its parts', async () => {
    const begun = '<InitiateMultipartUploadResult><UploadId>one</UploadId></InitiateMultipartUploadResult>';
    const target = await store((socket) => {
      socket.once('data', (head) => {
        if (String(head).startsWith('POST'))
          socket.write(`HTTP/1.1 200 OK\r\ncontent-length: ${begun.length}\r\n\r\n${begun}`);
        socket.resume();
      });
    });
    await expect(target.write('name', bytes(11 << 20))).rejects.toMatchObject(refused);
  });
});

it('a restore resumes where the connection broke', async () => {
  const whole = Buffer.from('0123456789');
  const target = await store((socket) =>
    socket.once('data', (request) => {
      const from = Number(/^range: bytes=(\d+)-\r$/im.exec(String(request))?.[1] ?? 0);
      const status = from === 0 ? '200 OK' : '206 Partial Content';
      socket.write(`HTTP/1.1 ${status}\r\ncontent-length: ${whole.length - from}\r\n\r\n`);
      socket.end(whole.subarray(from, from + 3));
    }),
  );
  expect((await all(target.read('name'))).toString()).toBe('0123456789');
});

it('a backup waits for a store that is slow but never stops', async () => {
  const extents = 20;
  const target = await store((socket) => {
    socket.once('data', () => {
      socket.write(`HTTP/1.1 200 OK\r\ncontent-length: ${extents}\r\n\r\n`);
      let logged = 0;
      const answering = setInterval(() => {
        socket.write('x');
        logged += 1;
        if (logged === extents) clearInterval(answering);
      }, STALL_MS / 5);
    });
  });
  const began = Date.now();
  expect((await all(target.read('name'))).toString()).toBe('x'.repeat(extents));
  expect(Date.now() - began).toBeGreaterThan(2 * STALL_MS);
});

it('a backup waits for a store that takes a part slowly, and sends the part once', async () => {
  const [stallMs, total] = [4_000, 24 << 20];
  let requests = 0;
  const target = await store(
    (socket) => {
      requests += 1;
      let read = 0;
      // Reads the first half at little more than a megabyte a second. By then the machine has buffered the
      // rest.
      const reading = setInterval(() => {
        const slow = read < total / 2;
        const chunk: Buffer | null = socket.read(slow ? Math.min(131_072, socket.readableLength) : undefined);
        read += chunk?.length ?? 0;
        if (!slow) socket.on('data', (more: Buffer) => end(more.length));
        if (!slow) clearInterval(reading);
      }, 100);
      const end = (length: number) => {
        read += length;
        if (read >= total) socket.end('HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n');
      };
    },
    stallMs,
    total + 1,
  );
  const began = Date.now();
  const reported: number[] = [];
  await target.write('name', bytes(total), (count) => reported.push(count));
  expect(Date.now() - began).toBeGreaterThan(2 * stallMs);
  expect([requests, reported.at(-1)]).toEqual([1, total]);
});

it('an endless error response of a store is not read to its end', async () => {
  const target = await store((socket) => {
    socket.once('data', () => {
      socket.write('HTTP/1.1 400 Bad Request\r\ntransfer-encoding: chunked\r\n\r\n');
      const chunk = `10000\r\n${'<Code>Bad</Code>'.repeat(4096)}\r\n`;
      const pour = () => {
        while (!socket.destroyed && socket.write(chunk));
      };
      socket.on('drain', pour);
      pour();
    });
  });
  await expect(target.write('name', bytes(1))).rejects.toThrow('longer than any document');
});
