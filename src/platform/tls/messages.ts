/** The messages between the main thread and the TLS thread: plain data that can be cloned. */
import type { SecureContextOptions } from 'node:tls';
import type { AddressLimit } from '../http/connections-per-address.ts';
import type { Address } from '../http/listen.ts';

/** The options of a TLS context. `key` is read from a file, or refers to a key in a token (token-key.ts). */
export type TlsContext = Pick<SecureContextOptions, 'cert' | 'key' | 'ca' | 'minVersion'>;

/**
 * Which certificate the other side must have. `known`: one that a CA in the context signed. `any`: any, and
 * the caller checks it.
 */
export type PeerCertificate = 'none' | 'any' | 'known';

export interface ListenOptions {
  readonly address: Address;
  readonly clientCertificate: PeerCertificate;
  readonly connectionsMax: number;
  readonly perAddress?: AddressLimit;
  /** Addresses and subnets of the proxies that name their clients by the PROXY protocol. */
  readonly proxyProtocol?: readonly string[] | undefined;
  readonly handshakeLimitMs: number;
  /** How long a connection may be idle. */
  readonly idleLimitMs: number;
}

export interface ConnectOptions {
  readonly address: Address;
  /**
   * The name expected in the server's certificate. With `any`, only the authority in the context identifies
   * the server.
   */
  readonly name: 'any' | string;
  readonly limitMs: number;
  /** The connection ends when no byte has moved for this long. By default there is no limit. */
  readonly idleLimitMs?: number;
}

/** The remote peer's address, and the certificates that it sent in the TLS handshake. */
export interface RemotePeer {
  readonly address: string;
  readonly port: number;
  /** All certificates that the other side sent, in DER. The first is its own. */
  readonly certificates: readonly Uint8Array[];
}

/** The plaintext side of a connection whose handshake is done. */
export interface Connection {
  readonly fd: number;
  readonly peer: RemotePeer;
}

/** The outcome of an incoming connection: the connection, or why it was refused. */
export type Accepted = Connection | { readonly address: string; readonly cause: string };

export interface SignatureRequest {
  /** The number that token-key.ts gave the key. */
  readonly key: number;
  readonly bytes: Uint8Array;
}

/** An event from the TLS thread. `id` identifies the listener, or the signature request. */
export type TlsEvent = { readonly id: number } & (Accepted | { readonly request: SignatureRequest });
