/** Imitates a device's connection to the internet, with TCP relays on loopback that share one delay and one rate. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';

export interface LinkSpeed {
  readonly roundTripMs: number;
  readonly megabitsPerSecond: number;
}

/** A sender waits once the link has this much of its data queued. */
const QUEUE_MS = 20;

/** One direction of the link, for all connections. */
class Direction {
  readonly #speed: LinkSpeed;
  #busyUntilMs = 0;

  constructor(speed: LinkSpeed) {
    this.#speed = speed;
  }

  /** @param openAtMs when the connection's handshake ends */
  async carry(source: Socket, target: Socket, openAtMs: number): Promise<void> {
    const { roundTripMs, megabitsPerSecond } = this.#speed;
    let delivered: Promise<unknown> = Promise.resolve();
    await until(openAtMs);
    try {
      for await (const piece of source.iterator({ destroyOnReturn: false })) {
        const sendingMs = (8 * piece.length) / megabitsPerSecond / 1000;
        this.#busyUntilMs = Math.max(this.#busyUntilMs, performance.now()) + sendingMs;
        const arrivalMs = this.#busyUntilMs + roundTripMs / 2;
        delivered = delivered.then(() => until(arrivalMs)).then(() => target.write(piece));
        await until(this.#busyUntilMs - QUEUE_MS);
      }
    } catch {
      // The other side notices the end of the connection.
    }
    await delivered;
    target.end();
  }
}

async function until(timeMs: number): Promise<void> {
  if (timeMs > performance.now()) await sleep(timeMs - performance.now());
}

export class SlowLink {
  readonly #speed: LinkSpeed;
  readonly #up: Direction;
  readonly #down: Direction;
  readonly #relays: Server[] = [];
  readonly #sockets = new Set<Socket>();

  constructor(speed: LinkSpeed) {
    this.#speed = speed;
    this.#up = new Direction(speed);
    this.#down = new Direction(speed);
  }

  /** @returns the origin at which a device reaches this port of loopback over the link */
  async originOf(port: number): Promise<string> {
    const relay = createServer({ allowHalfOpen: true, noDelay: true }, (device) => {
      const server = connect({ host: '127.0.0.1', port, allowHalfOpen: true, noDelay: true });
      for (const socket of [device, server]) {
        this.#sockets.add(socket);
        socket.on('error', () => undefined).on('close', () => this.#sockets.delete(socket));
      }
      const openAtMs = performance.now() + this.#speed.roundTripMs;
      void this.#up.carry(device, server, openAtMs);
      void this.#down.carry(server, device, openAtMs);
    });
    this.#relays.push(relay);
    await once(relay.listen(0, '127.0.0.1'), 'listening');
    return `http://127.0.0.1:${(relay.address() as AddressInfo).port}`;
  }

  async close(): Promise<void> {
    for (const socket of this.#sockets) socket.destroy();
    await Promise.all(this.#relays.map((relay) => relay[Symbol.asyncDispose]()));
  }
}
