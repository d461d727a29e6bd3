/** Loads the OpenSSL provider (provider.c) and OpenSSL's connections (ssl.cc). `scripts/setup.sh` compiles them. */
import { createRequire } from 'node:module';
import type { SecureContext } from 'node:tls';
import type { PeerCertificate, SignatureRequest } from './messages.ts';

/** One TLS connection, without any I/O. Its methods throw errors with the codes of Node's TLS. */
export interface Ssl {
  /** Takes bytes from the network. */
  receive(bytes: Buffer): void;
  /** Returns the bytes for the network, if there are any. */
  takeOutput(): Buffer | undefined;
  handshake(): 'done' | 'wants-input' | 'wants-signature';
  read(): Buffer | 'wants-input' | 'ended';
  write(plaintext: Buffer): void;
  shutDown(): void;
  /** In DER, as the other side sent them. */
  peerCertificates(): Buffer[];
  /** Frees the connection. The garbage collector does not. */
  close(): void;
}

interface Native {
  readonly Ssl: new (
    context: SecureContext,
    side: 'server' | 'client',
    peer: PeerCertificate,
    serverName?: string,
  ) => Ssl;
  /** Returns the descriptors of two sockets that are connected with each other. */
  channel(): [number, number];
  /** Returns the key and the bytes to sign for the handshake that paused last on this thread. */
  signatureRequest(): SignatureRequest;
  /** Gives r || s to the handshake that continues next on this thread. */
  supplySignature(signature: Uint8Array): void;
}

let loaded: Native | undefined;

export function native(): Native {
  loaded ??= {
    ...createRequire(import.meta.url)('./ssl.node'),
    ...createRequire(import.meta.url)('./provider.node'),
  } as Native;
  return loaded;
}

export const channel = (): [number, number] => native().channel();
