/**
 * Limits the connections from one address, for every public listener. Those beyond the limit are closed
 * before they cost a TLS handshake. (Attack: one machine opens all connections that the listener allows, and
 * everybody else waits.)
 */
import { BlockList, isIP, type Socket } from 'node:net';
import { ipKeyGenerator } from 'express-rate-limit';

export interface AddressLimit {
  readonly connectionsMax: number;
  /**
   * When a connection stops counting. `identified` is for listeners where the TLS handshake shows who the
   * peer is.
   */
  readonly until: 'closed' | 'identified';
  /** Addresses and subnets without a limit, because many people come from there. */
  readonly except?: readonly string[];
}

/** A whole IPv6 subnet counts as one address, because somebody who has one address of it has them all. */
export const networkOf = ({ remoteAddress = '' }: Socket): string => ipKeyGenerator(remoteAddress);

export class ConnectionsPerAddress {
  readonly #limit: AddressLimit;
  readonly #isExempt: (socket: Socket) => boolean;
  /** The counted connections of each address, the oldest first. No set is empty. */
  readonly #open = new Map<string, Set<Socket>>();
  readonly #counted = new Map<Socket, string>();

  constructor(limit: AddressLimit) {
    this.#limit = limit;
    this.#isExempt = comesFrom(limit.except ?? []);
  }

  /** Counts a new connection. @returns false if its address has too many */
  admit(socket: Socket): boolean {
    if (this.#isExempt(socket)) return true;
    const address = networkOf(socket);
    const open = this.#open.get(address) ?? new Set();
    if (open.size >= this.#limit.connectionsMax) return false;
    this.#open.set(address, open.add(socket));
    this.#counted.set(socket, address);
    socket.once('close', () => this.#release(socket));
    return true;
  }

  /**
   * Closes the oldest connection of the address with the most connections, unless the new connection's address
   * would then have more. (Attack: a few addresses, each within its limit, hold all connections.)
   * @param socket an admitted connection, or one of a proxy, which takes priority over every address
   * @returns the closed connection
   */
  evictFor(socket: Socket): Socket | undefined {
    const address = this.#counted.get(socket);
    const own = (address === undefined ? undefined : this.#open.get(address)?.size) ?? 0;
    let most = new Set<Socket>();
    for (const open of this.#open.values()) if (open.size > most.size) most = open;
    const [oldest] = most;
    if (oldest === undefined || most.size <= own) return undefined;
    this.#release(oldest);
    return oldest.destroy();
  }

  /** Stops counting the connection if `until` is `identified`. Call it when the TLS handshake is done. */
  identified(socket: Socket): void {
    if (this.#limit.until === 'identified') this.#release(socket);
  }

  #release(socket: Socket): void {
    const address = this.#counted.get(socket);
    if (address === undefined) return;
    this.#counted.delete(socket);
    const open = this.#open.get(address);
    open?.delete(socket);
    if (open?.size === 0) this.#open.delete(address);
  }
}

const familyOf = (address: string) => (isIP(address) === 6 ? 'ipv6' : 'ipv4');

/**
 * Returns a function that tells whether a socket comes from one of these addresses.
 * @param addresses IP addresses or subnets
 */
export function comesFrom(addresses: readonly string[]): (socket: Pick<Socket, 'remoteAddress'>) => boolean {
  const list = new BlockList();
  for (const entry of addresses) {
    const [address = '', bits] = entry.split('/');
    if (bits === undefined) list.addAddress(address, familyOf(address));
    else list.addSubnet(address, Number(bits), familyOf(address));
  }
  return ({ remoteAddress = '' }) =>
    isIP(remoteAddress) !== 0 && list.check(remoteAddress, familyOf(remoteAddress));
}
