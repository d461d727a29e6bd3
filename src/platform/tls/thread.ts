/**
 * The main thread's side of the TLS thread (worker.ts). A process has one TLS thread. The main thread
 * gets a connection only after the handshake.
 */
import { X509Certificate } from 'node:crypto';
import { Socket } from 'node:net';
import { Worker } from 'node:worker_threads';
import { Remote } from '../rpc.ts';
import type {
  ConnectOptions,
  ListenOptions,
  RemotePeer,
  SignatureRequest,
  TlsContext,
  TlsEvent,
} from './messages.ts';
import { native } from './native.ts';
import { signWithTokenKey } from './token-key.ts';
import type { TlsApi } from './worker.ts';

/** The plaintext side of a TLS connection. */
export class PlaintextSocket extends Socket {
  /** As on a TLS socket. Express reads it. */
  readonly encrypted = true;
  readonly #peer: RemotePeer;

  constructor(fd: number, peer: RemotePeer) {
    super({ fd, readable: true, writable: true, allowHalfOpen: true });
    this.#peer = peer;
    // This socket leads to the TLS thread, so it has no remote address of its own.
    Object.defineProperties(this, {
      remoteAddress: { value: peer.address },
      remotePort: { value: peer.port },
    });
  }

  /** Returns the other side's certificate. The handshake has proven that it holds the key. */
  getPeerX509Certificate(): X509Certificate | undefined {
    const [certificate] = this.#peer.certificates;
    return certificate && new X509Certificate(certificate);
  }

  /** Returns the other side's certificate chain, as it was sent. */
  getPeerCertificates(): readonly X509Certificate[] {
    return this.#peer.certificates.map((certificate) => new X509Certificate(certificate));
  }
}

interface ListenerEvents {
  connection(socket: PlaintextSocket): void;
  refusal(address: string, cause: string): void;
}

export interface TlsListener {
  readonly port: number;
  renew(context: TlsContext): void;
  /** Accepts no more connections. Existing ones stay open. */
  close(): void;
}

export class TlsThread {
  readonly #worker = new Worker(new URL('./worker.ts', import.meta.url));
  readonly #remote = new Remote<TlsApi, TlsEvent>(this.#worker, {
    onEvent: (event) => this.#onEvent(event),
    onEnd: () => {
      this.#exit.resolve();
      return new Error('the TLS thread ended');
    },
  });
  readonly #listeners = new Map<number, ListenerEvents>();
  #count = 0;
  #awaited = 0;
  readonly #exit = Promise.withResolvers<void>();

  constructor() {
    this.#worker.unref();
  }

  /**
   * Resolves when the TLS thread ends, which only a bug causes. The process then accepts no more connections.
   */
  get died(): Promise<void> {
    return this.#exit.promise;
  }

  /** @throws the error of the socket or of OpenSSL, with its code */
  async accept(context: TlsContext, options: ListenOptions, events: ListenerEvents): Promise<TlsListener> {
    const id = this.#count++;
    this.#listeners.set(id, events);
    return {
      port: await this.#keepAlive(this.#remote.call('listen', id, context, options)),
      renew: (renewed) => void this.#remote.call('renew', id, renewed).catch(() => undefined),
      close: () => {
        this.#listeners.delete(id);
        void this.#remote.call('close', id).catch(() => undefined);
      },
    };
  }

  /** @throws the error of the connection, with its code */
  async connect(context: TlsContext, destination: ConnectOptions): Promise<PlaintextSocket> {
    const { fd, peer } = await this.#keepAlive(this.#remote.call('connect', context, destination));
    return new PlaintextSocket(fd, peer);
  }

  /** The thread keeps the process alive only while somebody waits for it. */
  #keepAlive<T>(call: Promise<T>): Promise<T> {
    if (this.#awaited++ === 0) this.#worker.ref();
    return call.finally(() => --this.#awaited === 0 && this.#worker.unref());
  }

  #sign(id: number, request: SignatureRequest): void {
    signWithTokenKey(request)
      .then(
        (signature) => this.#remote.call('signed', id, signature),
        (error: Error) => this.#remote.call('unsigned', id, error.message),
      )
      .catch(() => undefined);
  }

  #onEvent(event: TlsEvent): void {
    if ('request' in event) return void this.#sign(event.id, event.request);
    const events = this.#listeners.get(event.id);
    if ('cause' in event) return events?.refusal(event.address, event.cause);
    const socket = new PlaintextSocket(event.fd, event.peer);
    if (events === undefined) socket.destroy();
    else events.connection(socket);
  }
}

let started: TlsThread | undefined;

export function tlsThread(): TlsThread {
  // Load the addons on the main thread first, so that a missing one gives a clear error.
  native();
  started ??= new TlsThread();
  return started;
}
