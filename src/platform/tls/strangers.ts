/**
 * The connections of a listener whose handshake is not done, and which of them to close when it is full.
 * (Attack: a few machines keep connecting, so that a peer is the oldest stranger before the token has signed.)
 */
import { LruCache } from '#protocol/base';

/** More than the largest fleet has addresses. */
const KNOWN_MAX = 64;

export class Strangers<Connection> {
  /** With their networks, the oldest first. */
  readonly #networks = new Map<Connection, string>();
  /** Networks from which a handshake was finished. */
  readonly #known = new LruCache<string, true>(KNOWN_MAX);

  get size(): number {
    return this.#networks.size;
  }

  add(connection: Connection, network: string): void {
    this.#networks.set(connection, network);
  }

  /** @returns false if it was no stranger */
  delete(connection: Connection): boolean {
    return this.#networks.delete(connection);
  }

  /** Call it when the handshake is done. */
  identified(connection: Connection): void {
    const network = this.#networks.get(connection);
    if (network !== undefined) this.#known.keep(network, true);
    this.delete(connection);
  }

  isKnown(network: string): boolean {
    return this.#known.find(network) === true;
  }

  /** Returns the oldest of the network that has most. Known networks come last. */
  nextToClose(): Connection | undefined {
    const all = [...Map.groupBy(this.#networks, ([, network]) => network)];
    const unknown = all.filter(([network]) => !this.isKnown(network));
    const groups = (unknown.length > 0 ? unknown : all).map(([, group]) => group);
    const largest = groups.reduce((most, group) => (group.length > most.length ? group : most), []);
    return largest[0]?.[0];
  }
}
