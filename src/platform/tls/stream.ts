/** TLS over a TCP socket. While its handshake waits for a signature, the thread serves other connections. */
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import type { RemotePeer, SignatureRequest } from './messages.ts';
import { native, type Ssl } from './native.ts';

type Callback = (error?: Error | null) => void;

export interface StreamOptions {
  readonly handshakeLimitMs: number;
  /** 0 for no limit. */
  readonly idleLimitMs: number;
  /** If it rejects, the connection closes without a TLS alert, as at a listener that is full. */
  readonly sign: (request: SignatureRequest) => Promise<Uint8Array>;
  /** Called when the handshake is done, before any plaintext. */
  readonly onSecure: (peer: RemotePeer) => void;
}

/**
 * Close the connection if more output than this is unsent. (Attack: the other side asks for key updates again
 * and again, and reads none of the answers.)
 */
const UNSENT_BYTES_MAX = 1024 * 1024;

export const connectionError = (code: string, message: string): Error =>
  Object.assign(new Error(message), { code });

export class TlsStream extends Duplex {
  readonly #socket: Socket;
  readonly #ssl: Ssl;
  readonly #options: StreamOptions;
  readonly #handshakeTimer: NodeJS.Timeout;
  #state: 'handshake' | 'signing' | 'open' | 'ended' = 'handshake';

  /** Takes ownership of `socket` and `ssl`. @param socket must have `allowHalfOpen` set */
  constructor(socket: Socket, ssl: Ssl, options: StreamOptions) {
    super({ allowHalfOpen: false });
    this.#socket = socket;
    this.#ssl = ssl;
    this.#options = options;
    this.#handshakeTimer = setTimeout(
      () => this.destroy(connectionError('ETIMEDOUT', 'no connection in time')),
      options.handshakeLimitMs,
    );
    socket
      .on('connect', () => this.#step(() => this.#shakeHands()))
      .on('data', (bytes: Buffer) => this.#step(() => this.#receive(bytes)))
      .on('end', () => this.#step(() => this.#endInput()))
      .on('error', (error) => this.destroy(error))
      .on('timeout', () => this.destroy())
      .on('close', () => this.destroy());
  }

  /** As on a socket: closes once all is written. */
  destroySoon(): void {
    this.end(() => this.destroy());
  }

  override _read(): void {
    this.#socket.resume();
  }

  override _write(plaintext: Buffer, _: BufferEncoding, callback: Callback): void {
    this.#step(() => {
      this.#ssl.write(plaintext);
      this.#socket.write(this.#ssl.takeOutput() ?? '', callback);
    });
  }

  override _final(callback: Callback): void {
    this.#step(() => this.#ssl.shutDown());
    this.#socket.end(callback);
  }

  override _destroy(error: Error | null, callback: Callback): void {
    clearTimeout(this.#handshakeTimer);
    this.#ssl.close();
    this.#socket.destroy();
    callback(error);
  }

  /** Runs an OpenSSL call, and sends its output. After a failure, that output is the TLS alert. */
  #step(work: () => void): void {
    if (this.destroyed) return;
    try {
      work();
      this.#flush();
    } catch (error) {
      this.#flush();
      this.destroy(error as Error);
    }
  }

  #flush(): void {
    const output = this.destroyed ? undefined : this.#ssl.takeOutput();
    if (output !== undefined) this.#socket.write(output);
    if (this.#socket.writableLength > UNSENT_BYTES_MAX) this.destroy();
  }

  #receive(bytes: Buffer): void {
    if (this.#state === 'ended') return;
    this.#ssl.receive(bytes);
    if (this.#state === 'open') this.#readRecords();
    else if (this.#state === 'handshake') this.#shakeHands();
    // A paused handshake reads nothing, so further bytes would pile up.
    else this.#socket.pause();
  }

  #shakeHands(): void {
    const progress = this.#ssl.handshake();
    if (progress === 'wants-signature') this.#sign();
    if (progress !== 'done') return;
    this.#state = 'open';
    clearTimeout(this.#handshakeTimer);
    this.#socket.setTimeout(this.#options.idleLimitMs);
    const { remoteAddress: address = '', remotePort: port = 0 } = this.#socket;
    this.#options.onSecure({ address, port, certificates: this.#ssl.peerCertificates() });
    this.#readRecords();
  }

  #sign(): void {
    this.#state = 'signing';
    const resume = (signature: Uint8Array): void => {
      this.#state = 'handshake';
      this.#socket.resume();
      native().supplySignature(signature);
      this.#shakeHands();
    };
    this.#options.sign(native().signatureRequest()).then(
      (signature) => this.#step(() => resume(signature)),
      (error: Error) => this.destroy(error),
    );
  }

  #readRecords(): void {
    while (this.#state === 'open' && !this.destroyed) {
      const record = this.#ssl.read();
      if (record === 'wants-input') return;
      if (record === 'ended') this.#endInput();
      else if (!this.push(record)) this.#socket.pause();
    }
  }

  #endInput(): void {
    if (this.#state === 'handshake' || this.#state === 'signing')
      throw connectionError('ECONNRESET', 'the other side closed the connection during the TLS handshake');
    this.#state = 'ended';
    this.push(null);
  }
}
