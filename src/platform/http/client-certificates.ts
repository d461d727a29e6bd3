/**
 * Listeners for people and programs of the operator, over mutual TLS 1.3. A configuration lists who may connect, by
 * the SHA-256 of the SubjectPublicKeyInfo of their TLS key. Names, issuers and dates in the TLS certificate do not
 * matter. An unlisted client gets one error response, which names the key that it presented, and then the
 * connection closes.
 */
import { createServer } from 'node:http';
import type { Express, RequestHandler } from 'express';
import { fail } from '#protocol/base';
import type { TlsCredentials } from '../tls/credentials.ts';
import { serveTls } from '../tls/serve.ts';
import type { PlaintextSocket } from '../tls/thread.ts';
import { spkiDigest } from '../x509.ts';
import type { Address, Listener } from './listen.ts';

export interface KnownClientsOptions {
  readonly address: Address;
  readonly credentials: TlsCredentials;
  /** SHA-256 of the SubjectPublicKeyInfo of each TLS key that may connect, in hex. */
  readonly clients: readonly string[];
  readonly connectionsMax: number;
  readonly requestLimitMs: number;
}

/** Idle timeout, longer than the longest request takes. The log fetches evidence while the operator waits. */
const IDLE_MS = 600_000;

/**
 * Middleware that admits only the listed TLS keys. Put it before all routes.
 * @param list the name of the list of clients, for the error message
 * @throws `not-signed` for another TLS key
 */
export function requireClientKey(clients: readonly string[], list: string): RequestHandler {
  return (request, response, next) => {
    // The handshake has proven that the client holds the key.
    const certificate = (request.socket as PlaintextSocket).getPeerX509Certificate();
    const got = certificate && spkiDigest(certificate);
    if (got !== undefined && clients.includes(got)) return next();
    response.setHeader('connection', 'close');
    return fail('not-signed', `${list} does not name the TLS key of this connection`, { got: got ?? 'none' });
  };
}

/** @param app must have `requireClientKey` as its first middleware */
export function serveKnownClients(app: Express, options: KnownClientsOptions): Promise<Listener> {
  const { credentials, address, connectionsMax, requestLimitMs } = options;
  const server = createServer(
    {
      headersTimeout: requestLimitMs,
      requestTimeout: requestLimitMs,
      keepAliveTimeout: 30_000,
      connectionsCheckingInterval: Math.ceil(requestLimitMs / 4),
    },
    app,
  );
  return serveTls(server, {
    address,
    credentials,
    context: { minVersion: 'TLSv1.3' },
    // No authority signs these TLS certificates, so Node cannot check them. `requireClientKey` checks the key.
    clientCertificate: 'any',
    connectionsMax,
    handshakeLimitMs: requestLimitMs,
    idleLimitMs: IDLE_MS,
  });
}
