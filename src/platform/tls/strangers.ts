/**
 * Tracks a listener's connections whose handshake is not done ("strangers"), and chooses which to close when
 * the listener is full. (Attack: a few machines keep connecting, so that a real peer becomes the oldest
 * unfinished connection before the token has signed its handshake.)
 */
import { LruCache } from '#protocol/base';

/** Maximum number of remembered networks. It is more than the largest fleet has addresses. */
const KNOWN_MAX = 64;

export class Strangers<Connection> {
  /** The network of each unfinished connection, the oldest connection first. */
  readonly #networks = new Map<Connection, string>();
  /** Networks from which a handshake was finished. */
  readonly #known = new LruCache<string, true>(KNOWN_MAX);

  get size(): number {
    return this.#networks.size;
  }

  add(connection: Connection, network: string): void {
    this.#networks.set(connection, network);
  }

  /** @returns false if the connection was not among the unfinished ones */
  delete(connection: Connection): boolean {
    return this.#networks.delete(connection);
  }

  /** Stops tracking a connection, and remembers its network as known. Call it when the handshake is done. */
  identified(connection: Connection): void {
    const network = this.#networks.get(connection);
    if (network !== undefined) this.#known.keep(network, true);
    this.delete(connection);
  }

  isKnown(network: string): boolean {
    return this.#known.find(network) === true;
  }

  /**
   * Returns the oldest connection of the network with the most unfinished connections. Networks that have finished
   * a handshake before are chosen only if there are no others.
   */
  nextToClose(): Connection | undefined {
    const all = [...Map.groupBy(this.#networks, ([, network]) => network)];
    const unknown = all.filter(([network]) => !this.isKnown(network));
    const groups = (unknown.length > 0 ? unknown : all).map(([, group]) => group);
    const largest = groups.reduce((most, group) => (group.length > most.length ? group : most), []);
    return largest[0]?.[0];
  }
}
