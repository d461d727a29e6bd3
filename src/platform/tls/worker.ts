/**
 * The TLS thread. It terminates TLS for every listener and connection of the process, and passes the
 * plaintext to the main thread (thread.ts), through a pair of sockets for each connection. It asks the main
 * thread for the signatures of keys in a token, and never blocks.
 */
import { X509Certificate } from 'node:crypto';
import { connect, isIP } from 'node:net';
import { checkServerIdentity, createSecureContext } from 'node:tls';
import { parentPort } from 'node:worker_threads';
import { assert } from '#protocol/base';
import { PendingCalls, serve } from '../rpc.ts';
import { Acceptor } from './acceptor.ts';
import type {
  Connection,
  ConnectOptions,
  ListenOptions,
  RemotePeer,
  SignatureRequest,
  TlsContext,
  TlsEvent,
} from './messages.ts';
import { native } from './native.ts';
import { pipePlaintext } from './plaintext-pipe.ts';
import { connectionError, TlsStream } from './stream.ts';

assert(parentPort !== null, 'this file runs as a worker thread');
const { Ssl } = native();
const acceptors = new Map<number, Acceptor>();
const signatures = new PendingCalls<Uint8Array>();
const api = {
  listen,
  connect: connectTo,
  renew: (id: number, context: TlsContext): void => acceptors.get(id)?.renew(context),
  close: (id: number): void => {
    acceptors.get(id)?.close();
    acceptors.delete(id);
  },
  signed: (id: number, signature: Uint8Array): void => signatures.take(id)?.resolve(signature),
  unsigned: (id: number, why: string): void =>
    signatures.take(id)?.reject(connectionError('token-unavailable', why)),
};
export type TlsApi = typeof api;
const emit = serve<TlsEvent>(parentPort, api);

const sign = (request: SignatureRequest): Promise<Uint8Array> =>
  signatures.add((id) => emit({ id, request })).answer;

/** @returns the port */
async function listen(id: number, context: TlsContext, options: ListenOptions): Promise<number> {
  const acceptor = new Acceptor(context, { ...options, sign, report: (event) => emit({ id, ...event }) });
  const port = await acceptor.listen();
  acceptors.set(id, acceptor);
  return port;
}

function connectTo(context: TlsContext, destination: ConnectOptions): Promise<Connection> {
  const { promise, resolve, reject } = Promise.withResolvers<Connection>();
  const { address, name, limitMs, idleLimitMs = 0 } = destination;
  const serverName = name === 'any' || isIP(name) !== 0 ? undefined : name;
  const ssl = new Ssl(createSecureContext(context), 'client', 'known', serverName);
  const stream = new TlsStream(connect({ ...address, noDelay: true, allowHalfOpen: true }), ssl, {
    handshakeLimitMs: limitMs,
    // Apply an idle limit. (Attack: the other side stops reading. A close by the main thread then waits
    // behind unsent bytes for ever.)
    idleLimitMs,
    sign,
    onSecure: (peer) => {
      if (name !== 'any') requireName(name, peer);
      pipePlaintext(
        stream,
        (fd) => resolve({ fd, peer }),
        (message) => reject(new Error(message)),
      );
    },
  });
  stream.on('error', reject);
  return promise;
}

function requireName(name: string, { certificates: [own] }: RemotePeer): void {
  assert(own !== undefined, 'OpenSSL has verified a certificate');
  const mismatch = checkServerIdentity(name, new X509Certificate(own).toLegacyObject());
  if (mismatch !== undefined) throw mismatch;
}
