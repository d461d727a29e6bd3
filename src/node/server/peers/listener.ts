/**
 * The listener for the other nodes of the fleet: mutual TLS 1.3 under the identity keys of the fleet entry
 * (trust.ts), and a few routes. It has no rate limit and no request log, because they would halve the fleet's
 * throughput, and only nodes of the fleet get this far. Each node gets an equal part of the connections, and
 * may have one request at a time on each. It may have as many requests at a time in its streams
 * (stream/server.ts).
 *
 * Whoever has the TLS key of a node can make this node read self-authenticating records, and ask for what
 * clients signed. They can do nothing else.
 */
import { createServer, type IncomingMessage, type RequestListener } from 'node:http';
import type { Duplex } from 'node:stream';
import type { Address, Listener } from '#platform/http';
import { type Diagnostics, isJson, withRequestId, withTraceparent } from '#platform/server';
import { type PlaintextSocket, serveTls, type TlsCredentials } from '#platform/tls';
import { fail, fromUtf8, HoldfastError, type Id } from '#protocol/base';
import { PEER_BODY_BYTES_MAX, type PeerOperation, peerOperations } from '#protocol/peers';
import type { ServicePort } from '../http/ports.ts';
import { type PeerDependencies, type PeerRoutes, peerRoutes, refusalOf } from './routes.ts';
import type { Answer } from './stream/client.ts';
import { STREAM_PATH, STREAM_PROTOCOL } from './stream/frames.ts';
import { StreamServer } from './stream/server.ts';
import { anchorsOf, identify } from './trust.ts';

export interface PeerListenerOptions extends PeerDependencies {
  readonly address: Address;
  readonly credentials: TlsCredentials;
  readonly connectionsMax: number;
  /** Maximum connections from one address before the peer has identified itself. */
  readonly strangersPerAddressMax: number;
  /** How long a peer may take to identify itself. */
  readonly handshakeLimitMs: number;
  /** How long a peer may take to send a request. */
  readonly requestLimitMs: number;
}

/** The connections that may send a request now, with their nodes. */
type Idle = WeakMap<Duplex, Id>;

/** Handles requests without Express, whose features for browsers would cost as much as a vote. */
function requestHandler(routes: PeerRoutes, idle: Idle, logger: Diagnostics): RequestListener {
  const operations = new Map(
    (Object.keys(peerOperations) as PeerOperation[]).map((operation) => [`/peer/v1/${operation}`, operation]),
  );
  return (request, response) => {
    const { method = '', url = '', socket } = request;
    const peer = idle.get(socket);
    // Close a connection that already has a request running. Our nodes send one at a time. (Attack: a
    // compromised node sends thousands of requests at once, and the answers fill the memory.)
    if (peer === undefined) return void socket.destroy();
    idle.delete(socket);
    const send = ({ status, json }: Answer): void => {
      // If the body was not read completely, close the connection instead of waiting for the rest.
      if (!request.complete) response.setHeader('connection', 'close');
      idle.set(socket, peer);
      response
        .writeHead(status, { 'content-type': 'application/json', 'content-length': Buffer.byteLength(json) })
        .end(json);
      request.resume();
    };
    const operation = method === 'POST' ? operations.get(url) : undefined;
    if (operation !== undefined)
      void withRequestId(request, () => routes(peer, operation, readJson(request)).then(send));
    else
      send(
        refusalOf(new HoldfastError('not-found', `there is no ${method} on this path`), logger, method, url),
      );
  };
}

/**
 * @throws `malformed` if the body is compressed (attack: a zip bomb) or not JSON; `too-large` before reading
 *   all of it
 */
async function readJson(request: IncomingMessage): Promise<string> {
  if ((request.headers['content-encoding'] ?? 'identity') !== 'identity')
    fail('malformed', 'compressed bodies are not accepted');
  if (!isJson(request)) fail('malformed', 'the body is not JSON');
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of request.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes > PEER_BODY_BYTES_MAX)
      fail('too-large', 'the body is larger than this path allows', { max: PEER_BODY_BYTES_MAX });
    chunks.push(chunk);
  }
  return fromUtf8(Buffer.concat(chunks));
}

/** Longer than the listener's keep-alive timeout. */
const IDLE_MS = 120_000;

export async function startPeerListener(port: ServicePort, options: PeerListenerOptions): Promise<Listener> {
  const {
    credentials,
    logger,
    address,
    connectionsMax,
    strangersPerAddressMax,
    handshakeLimitMs,
    requestLimitMs,
  } = options;
  const routes = peerRoutes(port, options);
  const idle: Idle = new WeakMap();
  const server = createServer(
    {
      keepAliveTimeout: 65_000,
      requestTimeout: requestLimitMs,
      headersTimeout: requestLimitMs,
      connectionsCheckingInterval: Math.ceil(requestLimitMs / 4),
    },
    requestHandler(routes, idle, logger),
  );
  const connectionCounts = new Map<Id, number>();
  const perPeerMax = sharePerPeer(connectionsMax, port.fleet);
  const refused = throttled((from, cause, suppressed) =>
    logger.warn(
      { address: from, cause, ...(suppressed > 0 && { more: suppressed }) },
      'a peer connection was refused',
    ),
  );
  const streamServerFor = (peer: Id) =>
    new StreamServer(({ head, json }) => withTraceparent(head, () => routes(peer, 'ask', json)), perPeerMax);
  const streams = new Map(port.fleet.nodes.map(({ id }) => [id, streamServerFor(id)]));
  server.on('upgrade', ({ method, url, headers, socket: { remoteAddress = '' } }, socket, head) => {
    const peer = idle.get(socket);
    const isStream =
      method === 'GET' && url === STREAM_PATH && headers.upgrade === STREAM_PROTOCOL && head.length === 0;
    const streamServer = peer !== undefined && isStream ? streams.get(peer) : undefined;
    if (streamServer === undefined) socket.destroy();
    else
      streamServer
        .serve(socket)
        .catch((error) => error instanceof HoldfastError && refused(remoteAddress, error.message));
  });
  const onConnection = (socket: PlaintextSocket): void => {
    // OpenSSL has verified the TLS certificate against one of the anchors. This finds out which node it is.
    try {
      const peer = identify(socket.getPeerCertificates(), port.fleet);
      const before = connectionCounts.get(peer) ?? 0;
      if (before >= perPeerMax) return void socket.destroy();
      connectionCounts.set(peer, before + 1);
      idle.set(socket, peer);
      socket.once('close', () => connectionCounts.set(peer, (connectionCounts.get(peer) ?? 1) - 1));
      logger.info({ peer, address: socket.remoteAddress }, 'a peer connected');
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      socket.destroy();
    }
  };
  const listener = await serveTls(server, {
    address,
    credentials,
    context: { ca: await anchorsOf(port.fleet), minVersion: 'TLSv1.3' },
    clientCertificate: 'known',
    connectionsMax,
    perAddress: { connectionsMax: strangersPerAddressMax, until: 'identified' },
    handshakeLimitMs,
    idleLimitMs: IDLE_MS,
    onConnection,
    onRefusal: refused,
  });
  return {
    address: listener.address,
    close: (deadlineMs) => {
      for (const streamServer of streams.values()) streamServer.close();
      streams.clear();
      return listener.close(deadlineMs);
    },
  };
}

const REFUSAL_MS = 10_000;

/**
 * Throttles reports of refused connections, per cause. (Attack: strangers who connect again and again fill
 * the disk with the log.)
 * @param report also gets the number of suppressed reports with the same cause
 */
function throttled(
  report: (from: string, cause: string, suppressed: number) => void,
): (from: string, cause: string) => void {
  const lastByCause = new Map<string, { readonly atMs: number; suppressed: number }>();
  return (from, cause) => {
    const last = lastByCause.get(cause);
    if (last !== undefined && performance.now() - last.atMs < REFUSAL_MS) {
      last.suppressed += 1;
      return;
    }
    report(from, cause, last?.suppressed ?? 0);
    lastByCause.set(cause, { atMs: performance.now(), suppressed: 0 });
  };
}

/**
 * The number of connections that one node may have. (Attack: a compromised node takes all connections, and
 * the others cannot reach this one.)
 */
function sharePerPeer(connectionsMax: number, { nodes }: ServicePort['fleet']): number {
  return Math.max(1, Math.floor(connectionsMax / Math.max(1, nodes.length - 1)));
}
