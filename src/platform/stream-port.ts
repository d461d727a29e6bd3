/**
 * Messages over a socket, for rpc.ts. Node's own channel reaches only the main thread of a child process, and
 * this reaches any thread. A frame is a u32 length and a value in V8's serialisation.
 */
import { EventEmitter } from 'node:events';
import type { Duplex } from 'node:stream';
import { deserialize, serialize } from 'node:v8';

const LENGTH_BYTES = 4;

export class StreamPort extends EventEmitter {
  readonly #stream: Duplex;
  #unread: Buffer = Buffer.alloc(0);

  constructor(stream: Duplex) {
    super();
    this.#stream = stream;
    stream.on('data', (chunk: Buffer) => this.#read(chunk));
  }

  postMessage(message: object): void {
    const body = serialize(message);
    const frame = Buffer.allocUnsafe(LENGTH_BYTES + body.length);
    body.copy(frame, frame.writeUInt32BE(body.length));
    this.#stream.write(frame);
  }

  #read(chunk: Buffer): void {
    this.#unread = this.#unread.length === 0 ? chunk : Buffer.concat([this.#unread, chunk]);
    while (this.#unread.length >= LENGTH_BYTES) {
      const end = LENGTH_BYTES + this.#unread.readUInt32BE();
      if (this.#unread.length < end) return;
      const body = this.#unread.subarray(LENGTH_BYTES, end);
      this.#unread = this.#unread.subarray(end);
      this.emit('message', deserialize(body));
    }
  }
}
