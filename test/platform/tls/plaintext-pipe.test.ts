/**
 * The pair of sockets between the TLS thread and the main thread. Here one thread plays both, to fix the
 * order.
 */
import { once } from 'node:events';
import { closeSync, writeSync } from 'node:fs';
import { Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { setImmediate } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { channel } from '../../../src/platform/tls/native.ts';
import { pipePlaintext } from '../../../src/platform/tls/plaintext-pipe.ts';

test('an answer arrives although the main thread closed the connection before the rest of the request came', async () => {
  const [client, outer] = channel().map((fd) => new Socket({ fd, readable: true, writable: true })) as [
    Socket,
    Socket,
  ];
  const closed = once(outer, 'close');
  let main = -1;
  pipePlaintext(outer, (fd) => (main = fd), expect.unreachable);
  outer.prependOnceListener('data', () => {
    writeSync(main, 'too large');
    closeSync(main);
  });
  client.write('the rest of a large body');
  expect(await text(client)).toBe('too large');
  await closed;
});

test('a slow reader gets all that the other side sent before it closed the connection', async () => {
  // Like a TLS stream, it closes after its end.
  const outer = Object.assign(new PassThrough(), { destroySoon: () => undefined });
  let main = -1;
  const piping = vi.spyOn(outer, 'pipe');
  pipePlaintext(outer, (fd) => (main = fd), expect.unreachable);
  const inner = piping.mock.calls[0]![0] as Socket;
  let sent = 0;
  // Until the system's buffer is full.
  for (; inner.writableLength === 0; sent += 1000) await setImmediate(outer.write(Buffer.alloc(1000)));
  await once(outer.end(), 'close');
  expect((await text(new Socket({ fd: main, readable: true }))).length).toBe(sent);
});
