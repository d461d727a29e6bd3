/**
 * The server of all streams (frames.ts) of one peer. It works on a bounded number of the peer's requests,
 * and reads no further until one is done and the peer has taken the answers. (Attack: a compromised node
 * sends thousands of requests at once, and they or their answers fill the memory.)
 */
import type { Duplex } from 'node:stream';
import type { Answer } from './client.ts';
import { type Frame, framesOf, STOPPING, STREAM_PROTOCOL, writeFrame } from './frames.ts';

export class StreamServer {
  readonly #handle: (request: Frame) => Promise<Answer>;
  readonly #runningMax: number;
  readonly #sockets = new Set<Duplex>();
  /** Callbacks that resume the paused streams. */
  readonly #paused: (() => void)[] = [];
  #running = 0;
  #closing = false;

  /** @param handle must not reject */
  constructor(handle: (request: Frame) => Promise<Answer>, runningMax: number) {
    this.#handle = handle;
    this.#runningMax = runningMax;
  }

  /**
   * Accepts an upgrade, and answers until the connection ends.
   * @throws the error that ended it, unless the peer closed it
   */
  async serve(socket: Duplex): Promise<void> {
    this.#sockets.add(socket);
    socket.on('drain', this.#onChange).on('close', this.#onChange);
    socket.write(
      `HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: ${STREAM_PROTOCOL}\r\n\r\n`,
    );
    try {
      for await (const request of framesOf(socket)) {
        while (!socket.destroyed && (this.#running >= this.#runningMax || socket.writableNeedDrain)) {
          await new Promise<void>((resolve) => this.#paused.push(resolve));
        }
        if (socket.destroyed) return;
        void this.#run(request, socket);
      }
    } finally {
      this.#sockets.delete(socket);
    }
  }

  /** Accepts no more requests, and ends the streams once the running requests are answered. */
  close(): void {
    this.#closing = true;
    this.#onChange();
  }

  async #run(request: Frame, socket: Duplex): Promise<void> {
    this.#running += 1;
    const { status, json } = this.#closing ? STOPPING : await this.#handle(request);
    this.#running -= 1;
    if (socket.writable) writeFrame(socket, { number: request.number, head: `${status}`, json });
    this.#onChange();
  }

  readonly #onChange = (): void => {
    for (const resume of this.#paused.splice(0)) resume();
    if (this.#closing && this.#running === 0)
      for (const socket of this.#sockets) socket.end(() => socket.destroy());
  };
}
