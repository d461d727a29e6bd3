/** One listener on the TLS thread: it accepts connections within its limits, and does their handshakes. */
import { once } from 'node:events';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { createSecureContext, type SecureContext } from 'node:tls';
import { ConnectionsPerAddress, comesFrom, networkOf } from '../http/connections-per-address.ts';
import type { Accepted, ListenOptions, SignatureRequest, TlsContext } from './messages.ts';
import { native } from './native.ts';
import { pipePlaintext } from './plaintext-pipe.ts';
import { readProxyHeader } from './proxy-protocol.ts';
import { SigningQueue } from './signing-queue.ts';
import { Strangers } from './strangers.ts';
import { connectionError, type StreamOptions, TlsStream } from './stream.ts';

export interface AcceptorOptions extends ListenOptions, Pick<StreamOptions, 'sign'> {
  readonly report: (event: Accepted) => void;
}

/**
 * Creates the TLS context as `tls.createServer` does. Without a session id context, OpenSSL refuses to resume
 * the session of a client with a certificate.
 */
const serverContext = (context: TlsContext): SecureContext =>
  createSecureContext({ ...context, honorCipherOrder: true, sessionIdContext: 'holdfast' });

export class Acceptor {
  readonly #options: AcceptorOptions;
  readonly #server: Server;
  readonly #perAddress: ConnectionsPerAddress | undefined;
  readonly #signing = new SigningQueue();
  readonly #strangers = new Strangers<Socket>();
  readonly #secure = new Set<Socket>();
  readonly #awaitingHeader = new Set<Socket>();
  #context: SecureContext;

  constructor(context: TlsContext, options: AcceptorOptions) {
    this.#options = options;
    this.#context = serverContext(context);
    this.#perAddress = options.perAddress && new ConnectionsPerAddress(options.perAddress);
    const isProxy = comesFrom(options.proxyProtocol ?? []);
    this.#server = createServer({ noDelay: true, allowHalfOpen: true }, (socket) =>
      isProxy(socket) ? this.#acceptFromProxy(socket) : this.#accept(socket),
    );
    // A connection that cannot be accepted must not end the others.
    this.#server.on('error', () => undefined);
  }

  /** @returns the port */
  async listen(): Promise<number> {
    const { port, host } = this.#options.address;
    await once(this.#server.listen(port, host), 'listening');
    return (this.#server.address() as AddressInfo).port;
  }

  renew(context: TlsContext): void {
    this.#context = serverContext(context);
  }

  close(): void {
    this.#server.close();
  }

  #acceptFromProxy(socket: Socket): void {
    if (!this.#makeRoom(socket)) return void socket.destroy();
    this.#awaitingHeader.add(socket);
    socket.once('close', () => this.#awaitingHeader.delete(socket));
    readProxyHeader(socket, this.#options.handshakeLimitMs, () => {
      this.#awaitingHeader.delete(socket);
      this.#accept(socket);
      socket.resume();
    });
  }

  #accept(socket: Socket): void {
    if (this.#perAddress?.admit(socket) === false || !this.#makeRoom(socket)) return void socket.destroy();
    const { clientCertificate, handshakeLimitMs, idleLimitMs, report } = this.#options;
    const { remoteAddress: address = '' } = socket;
    const onRefusal = ({ code = 'unknown' }: NodeJS.ErrnoException): void => report({ address, cause: code });
    this.#strangers.add(socket, networkOf(socket));
    socket.once('close', () => this.#strangers.delete(socket) || this.#secure.delete(socket));
    const stream = new TlsStream(socket, new (native().Ssl)(this.#context, 'server', clientCertificate), {
      handshakeLimitMs,
      idleLimitMs,
      sign: (request) => this.#signInTurn(socket, request),
      onSecure: (peer) => {
        this.#strangers.identified(socket);
        this.#secure.add(socket);
        this.#perAddress?.identified(socket);
        stream.off('error', onRefusal);
        pipePlaintext(
          stream,
          (fd) => report({ fd, peer }),
          (cause) => report({ address, cause }),
        );
      },
    });
    stream.on('error', onRefusal);
  }

  /**
   * Makes room for a new connection if the listener is full, and returns whether there is room. If only known
   * clients are served, it closes a connection that has not finished its handshake. (Attack: a few machines hold
   * all connections without a handshake, and no peer can connect.) On other listeners it closes a connection of the
   * address with the most connections.
   */
  #makeRoom(socket: Socket): boolean {
    const { connectionsMax, clientCertificate } = this.#options;
    if (this.#awaitingHeader.size + this.#strangers.size + this.#secure.size < connectionsMax) return true;
    const closed =
      clientCertificate === 'known'
        ? this.#strangers.nextToClose()?.destroy()
        : this.#perAddress?.evictFor(socket);
    return closed !== undefined && (this.#strangers.delete(closed) || this.#secure.delete(closed));
  }

  /**
   * Queues a handshake's signature, and gives up after half of the handshake's time limit. Otherwise, under
   * load, every signature would come just too late.
   */
  #signInTurn(socket: Socket, request: SignatureRequest): Promise<Uint8Array> {
    const { sign, handshakeLimitMs, clientCertificate } = this.#options;
    const { promise, resolve, reject } = Promise.withResolvers<Uint8Array>();
    const network = networkOf(socket);
    // Give priority to known networks only if clients need a certificate. On a public listener, a finished
    // handshake proves nothing.
    const isKnown = clientCertificate === 'known' && this.#strangers.isKnown(network);
    const withdraw = this.#signing.add(network, () => sign(request).then(resolve, reject), isKnown);
    const giveUp = (): void => {
      if (withdraw()) reject(connectionError('overloaded', 'too many handshakes wait for the token'));
    };
    const timer = setTimeout(giveUp, handshakeLimitMs / 2);
    socket.once('close', giveUp);
    return promise.finally(() => clearTimeout(timer));
  }
}
