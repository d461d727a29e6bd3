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
import type { RemotePeer, WorkerEvent, WorkerRequest } from './messages.ts';
import { pipePlaintext } from './plaintext-pipe.ts';

assert(parentPort !== null, 'this file runs as a worker thread');
const port = parentPort;
const emit = (event: WorkerEvent): void => port.postMessage(event);
const servers = new Map<number, Server>();

port.on('message', (request: WorkerRequest) => {
  const { id } = request;
  const failed = (error: NodeJS.ErrnoException) =>
    emit({ kind: 'failed', id, code: error.code ?? error.name, message: error.message });
  try {
    if (request.kind === 'listen') listen(request, failed);
    else if (request.kind === 'connect') connectTo(request, failed);
    else if (request.kind === 'renew') servers.get(id)?.setSecureContext(request.context);
    else servers.get(id)?.close();
  } catch (error) {
    failed(error as Error);
  }
});

function listen(
  { id, context, options }: WorkerRequest & { kind: 'listen' },
  failed: (error: Error) => void,
): void {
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
    const refuse = (cause: string) => emit({ kind: 'refused', id, address: peer.address, cause });
    pipePlaintext(socket, (fd) => emit({ kind: 'accepted', id, fd, peer }), refuse);
  });
  server.on('tlsClientError', (error: NodeJS.ErrnoException, socket) => {
    const { remoteAddress = '', authorizationError } = socket;
    // After `handshakeTimeout` Node reports an error, but leaves the socket open. (Attack: connections
    // without a handshake use up the connection limit for good.)
    socket.destroy();
    // Node puts the reason for refusing a TLS certificate on the socket. The error only says that the socket
    // was closed.
    emit({
      kind: 'refused',
      id,
      address: remoteAddress,
      cause: String(authorizationError ?? error.code ?? 'unknown'),
    });
  });
  server.on('error', failed);
  server.listen(address.port, address.host, () => {
    servers.set(id, server);
    emit({ kind: 'listens', id, port: (server.address() as { port: number }).port });
  });
}

function connectTo(
  { id, context, destination }: WorkerRequest & { kind: 'connect' },
  failed: (error: Error) => void,
): void {
  const { address, name, limitMs, idleLimitMs = 0 } = destination;
  const options: ConnectionOptions = { ...address, ...context, ALPNProtocols: ['http/1.1'] };
  if (name === 'any') options.checkServerIdentity = () => undefined;
  else if (isIP(name) === 0) options.servername = name;
  const socket = connect(options).setNoDelay();
  const timeout = setTimeout(
    () => socket.destroy(Object.assign(new Error('no connection in time'), { code: 'ETIMEDOUT' })),
    limitMs,
  );
  socket.once('error', failed);
  socket.once('close', () => clearTimeout(timeout));
  socket.once('secureConnect', () => {
    clearTimeout(timeout);
    socket.off('error', failed);
    // Attack: the other side stops reading. A close by the main thread then waits behind unsent bytes for
    // good.
    socket.setTimeout(idleLimitMs, () => socket.destroy());
    const peer = remotePeerOf(socket);
    pipePlaintext(
      socket,
      (fd) => emit({ kind: 'connected', id, fd, peer }),
      (message) => failed(new Error(message)),
    );
  });
}

function remotePeerOf(socket: TLSSocket): RemotePeer {
  const { remoteAddress = '', remotePort = 0 } = socket;
  const certificates: Uint8Array[] = [];
  for (let one = socket.getPeerX509Certificate(); one !== undefined; one = one.issuerCertificate)
    certificates.push(one.raw);
  return { address: remoteAddress, port: remotePort, certificates };
}
