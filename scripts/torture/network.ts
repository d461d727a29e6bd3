/**
 * The network between the nodes: a relay for each node that each other node talks to. It needs no privileges,
 * so it works everywhere. Blocked data is delivered late, as with TCP retransmission, so old messages arrive
 * after a partition.
 */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Fetch } from '../../src/client/vault/transport/fleet-http.ts';
import type { Chance } from '../../test/simulation/random.ts';

/** The network conditions in one direction. */
export interface Weather {
  readonly blocked?: boolean;
  readonly delayMs?: number;
  /** Probability with which a piece of data breaks its connection. */
  readonly breaks?: number;
}

const POLL_MS = 20;

export class Network {
  readonly #chance: Chance;
  readonly #relays: Server[] = [];
  /** The relay's port for each pair of nodes. */
  readonly #ports = new Map<string, number>();
  readonly #targets = new Map<string, string>();
  readonly #weather = new Map<string, Weather>();
  readonly #sockets = new Set<Socket>();
  /** Probability with which a request of a device fails. */
  devicesLose = 0;
  /** Whether any data was blocked, delayed or lost since `clear`. */
  wasFelt = false;

  private constructor(chance: Chance) {
    this.#chance = chance;
  }

  static async between(nodes: readonly string[], chance: Chance): Promise<Network> {
    const network = new Network(chance);
    const pairs = nodes.flatMap((from) => nodes.filter((to) => to !== from).map((to) => [from, to] as const));
    await Promise.all(pairs.map(([from, to]) => network.#open(from, to)));
    return network;
  }

  /** Returns the addresses at which a node finds the others, instead of their own. */
  through(from: string, peers: Readonly<Record<string, string>>): Record<string, string> {
    const relayed = Object.entries(peers).map(([to, address]) => {
      this.#targets.set(direction(from, to), address);
      return [to, `127.0.0.1:${this.#ports.get(direction(from, to))}`];
    });
    return Object.fromEntries(relayed);
  }

  /** Sets the conditions for everything that `from` sends to `to`, both requests and answers. */
  set(from: string, to: string, weather: Weather): void {
    this.#weather.set(direction(from, to), weather);
  }

  clear(): void {
    this.#weather.clear();
    this.devicesLose = 0;
    this.wasFelt = false;
  }

  /** Wraps a device's `fetch`, so that it sometimes loses the request or the answer. */
  ofDevices(fetch: Fetch): Fetch {
    return async (url, init) => {
      const isLost = this.#loses(this.devicesLose);
      if (isLost && this.#chance.happens(0.5)) throw new Error('this request was lost');
      const answer = await fetch(url, init);
      if (!isLost) return answer;
      await new Response(answer.body).arrayBuffer();
      throw new Error('this answer was lost');
    };
  }

  async close(): Promise<void> {
    this.clear();
    for (const socket of this.#sockets) socket.destroy();
    await Promise.all(this.#relays.map((relay) => new Promise((resolve) => relay.close(resolve))));
  }

  async #open(from: string, to: string): Promise<void> {
    const relay = createServer((near) => {
      const [host, port] = (this.#targets.get(direction(from, to)) ?? '').split(':');
      const far = connect({ host, port: Number(port) });
      for (const socket of [near, far]) {
        socket.setNoDelay(true);
        this.#sockets.add(socket);
        // The errors arrive where the socket is read.
        socket.on('error', () => undefined).on('close', () => this.#sockets.delete(socket));
      }
      void this.#carry(near, far, direction(from, to));
      void this.#carry(far, near, direction(to, from));
    });
    relay.listen(0, '127.0.0.1');
    await once(relay, 'listening');
    this.#relays.push(relay);
    this.#ports.set(direction(from, to), (relay.address() as AddressInfo).port);
  }

  async #carry(source: Socket, target: Socket, along: string): Promise<void> {
    try {
      for await (const piece of source) {
        await this.#passes(along);
        if (this.#loses(this.#weather.get(along)?.breaks ?? 0)) break;
        if (!target.write(piece)) await Promise.race([once(target, 'drain'), once(target, 'close')]);
      }
    } catch {
      // The other side notices the break once the network lets traffic through.
    }
    await this.#passes(along);
    source.destroy();
    target.destroySoon();
  }

  #loses(probability: number): boolean {
    const isLost = this.#chance.happens(probability);
    this.wasFelt ||= isLost;
    return isLost;
  }

  async #passes(along: string): Promise<void> {
    const { blocked = false, delayMs = 0 } = this.#weather.get(along) ?? {};
    this.wasFelt ||= blocked || delayMs > 0;
    await sleep(delayMs);
    while (this.#weather.get(along)?.blocked) await sleep(POLL_MS);
  }
}

const direction = (from: string, to: string): string => `${from}>${to}`;
