/**
 * The TLS thread. It terminates TLS for every listener and connection of the process, and passes the
 * plaintext to the main thread (thread.ts), through a pair of sockets for each connection. A handshake waits
 * for the HSM that holds the TLS key. On this thread, that wait blocks only other TLS work.
 */
import { isIP } from 'node:net';
import { type ConnectionOptions, connect, createServer, type Server, type TLSSocket } from 'node:tls';
import { parentPort } from 'node:worker_threads';
import { assert } from '#protocol/base';
import { limitPerAddress } from '../http/connections-per-address.ts';
import { serve } from '../rpc.ts';
import type {
  Connection,
  ConnectOptions,
  ListenerEvent,
  ListenOptions,
  RemotePeer,
  TlsContext,
} from './messages.ts';
import { pipePlaintext } from './plaintext-pipe.ts';

assert(parentPort !== null, 'this file runs as a worker thread');
const servers = new Map<number, Server>();
const api = {
  listen,
  connect: connectTo,
  renew: (id: number, context: TlsContext): void => servers.get(id)?.setSecureContext(context),
  close: (id: number): void => void servers.get(id)?.close(),
};
export type TlsApi = typeof api;
const emit = serve<ListenerEvent>(parentPort, api);

/** @returns the port */
async function listen(id: number, context: TlsContext, options: ListenOptions): Promise<number> {
  const { address, clientCertificate, connectionsMax, perAddress, handshakeLimitMs, idleLimitMs } = options;
  const server = createServer({
    ...context,
    ALPNProtocols: ['http/1.1'],
    requestCert: clientCertificate !== 'none',
    rejectUnauthorized: clientCertificate === 'known',
    handshakeTimeout: handshakeLimitMs,
    noDelay: true,
  });
  server.maxConnections = connectionsMax;
  if (perAddress !== undefined) limitPerAddress(server, perAddress);
  server.on('secureConnection', (socket) => {
    socket.setTimeout(idleLimitMs, () => socket.destroy());
    const peer = remotePeerOf(socket);
    const refuse = (cause: string) => emit({ id, address: peer.address, cause });
    pipePlaintext(socket, (fd) => emit({ id, fd, peer }), refuse);
  });
  server.on('tlsClientError', (error: NodeJS.ErrnoException, socket) => {
    const { remoteAddress = '', authorizationError } = socket;
    // After `handshakeTimeout` Node reports an error, but leaves the socket open. (Attack: connections
    // without a handshake use up the connection limit for good.)
    socket.destroy();
    // Node puts the reason for refusing a TLS certificate on the socket. The error only says that the socket
    // was closed.
    emit({ id, address: remoteAddress, cause: String(authorizationError ?? error.code ?? 'unknown') });
  });
  await new Promise<void>((resolve, reject) =>
    server.on('error', reject).listen(address.port, address.host, resolve),
  );
  servers.set(id, server);
  return (server.address() as { port: number }).port;
}

function connectTo(context: TlsContext, destination: ConnectOptions): Promise<Connection> {
  const { promise, resolve, reject } = Promise.withResolvers<Connection>();
  const { address, name, limitMs, idleLimitMs = 0 } = destination;
  const options: ConnectionOptions = { ...address, ...context, ALPNProtocols: ['http/1.1'] };
  if (name === 'any') options.checkServerIdentity = () => undefined;
  else if (isIP(name) === 0) options.servername = name;
  const socket = connect(options).setNoDelay();
  const timeout = setTimeout(
    () => socket.destroy(Object.assign(new Error('no connection in time'), { code: 'ETIMEDOUT' })),
    limitMs,
  );
  socket.once('error', reject);
  socket.once('close', () => clearTimeout(timeout));
  socket.once('secureConnect', () => {
    clearTimeout(timeout);
    socket.off('error', reject);
    // Attack: the other side stops reading. A close by the main thread then waits behind unsent bytes for
    // good.
    socket.setTimeout(idleLimitMs, () => socket.destroy());
    const peer = remotePeerOf(socket);
    pipePlaintext(
      socket,
      (fd) => resolve({ fd, peer }),
      (message) => reject(new Error(message)),
    );
  });
  return promise;
}

function remotePeerOf(socket: TLSSocket): RemotePeer {
  const { remoteAddress = '', remotePort = 0 } = socket;
  const certificates: Uint8Array[] = [];
  for (let one = socket.getPeerX509Certificate(); one !== undefined; one = one.issuerCertificate)
    certificates.push(one.raw);
  return { address: remoteAddress, port: remotePort, certificates };
}
