/**
 * Passes the plaintext of a TLS connection between the TLS thread (worker.ts) and the main thread
 * (thread.ts).
 */
import { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { channel } from './native.ts';

type WriteCallback = (error?: Error | null) => void;

const LINGER_MS = 1000;

const delayFailure =
  (callback: WriteCallback): WriteCallback =>
  (error) =>
    error ? void setTimeout(callback, LINGER_MS, error) : callback();

/**
 * The TLS thread's end of the pair of sockets. The main thread may answer and close before it has read the
 * whole request, for example if the body is too large. Then a write fails, and Node would discard the unread
 * answer with the socket. So the socket learns of the failure later (RFC 9112, section 9.6). Node has
 * no option for this, and `_write` is the documented hook of a stream.
 */
class LingeringSocket extends Socket {
  override _write(chunk: Buffer, encoding: BufferEncoding, callback: WriteCallback): void {
    super._write(chunk, encoding, delayFailure(callback));
  }

  override _writev(chunks: { chunk: Buffer; encoding: BufferEncoding }[], callback: WriteCallback): void {
    super._writev?.(chunks, delayFailure(callback));
  }
}

/**
 * @param done gets the descriptor of the socket on which the main thread reads and writes the plaintext
 * @param failed called if the process has no descriptors left. That must not end the other connections.
 */
export function pipePlaintext(
  tlsSocket: Duplex & Pick<Socket, 'destroySoon'>,
  done: (fd: number) => void,
  failed: (why: string) => void,
): void {
  let pair: [number, number];
  try {
    pair = channel();
  } catch (error) {
    tlsSocket.on('error', () => undefined).destroy();
    return failed((error as Error).message);
  }
  const [ours, theirs] = pair;
  const inner = new LingeringSocket({ fd: ours, readable: true, writable: true, allowHalfOpen: true });
  tlsSocket.pipe(inner);
  inner.pipe(tlsSocket, { end: false });
  // The main thread closes both directions at once.
  inner.once('end', () => tlsSocket.destroySoon());
  for (const side of [tlsSocket, inner]) side.on('error', () => side.destroy());
  inner.once('close', () => tlsSocket.destroy());
  // After a regular end, the main thread may still have to read the last bytes.
  tlsSocket.once('close', () => (tlsSocket.readableEnded ? inner.resume().destroySoon() : inner.destroy()));
  done(theirs);
}
