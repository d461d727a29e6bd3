/**
 * The HTTP client of nodes, witnesses and commands, on node:http. It follows no redirect, and decompresses
 * nothing. It does not use `fetch` or undici, because loading them takes more CPU time than a whole short command.
 */

import type { Agent, IncomingHttpHeaders } from 'node:http';
import https from 'node:https';
import type { LookupFunction } from 'node:net';
import { type Duplex, Readable } from 'node:stream';
import { type HttpProxy, ProxyError, proxyFor } from '#protocol/proxy';
import { Semaphore } from '../semaphore.ts';
import { readUpTo } from './read-body.ts';

// Use getBuiltinModule, because an import would read all exports of node:http, and its WebSocket export loads
// Node's whole `fetch`.
const http = process.getBuiltinModule('node:http');

/** Opens a connection in place of node:net and node:tls. */
export type Connector = (target: {
  readonly host: string;
  readonly port: number;
  readonly lookup?: LookupFunction | undefined;
}) => Promise<Duplex>;

export interface HttpClientOptions {
  /** In PEM: the authorities, by default those that Node trusts, and a client certificate with its key. */
  readonly tls?: {
    readonly ca?: string | undefined;
    readonly cert?: string;
    readonly key?: string;
    readonly rejectUnauthorized?: boolean;
    readonly checkServerIdentity?: () => undefined;
  };
  /** Use the proxy that the environment names, by the rule of `proxyFor`. */
  readonly proxy?: boolean;
  /** Maximum number of connections to each server. Further requests wait. */
  readonly connectionsMax?: number;
  /**
   * An idle connection is closed after this time, so that the server does not close it just as the next
   * request is sent.
   */
  readonly idleMs?: number;
  /** Time for a whole request and its response, unless the request has a signal. */
  readonly timeoutMs?: number;
  /** A request fails if no byte passes for this time. */
  readonly silenceMs?: number;
  /** The largest body that `read` accepts. */
  readonly bytesMax?: number;
  readonly lookup?: LookupFunction | undefined;
  readonly connect?: Connector | undefined;
}

export interface HttpRequest {
  readonly method?: string | undefined;
  readonly headers?: Readonly<IncomingHttpHeaders> | undefined;
  readonly body?: string | Uint8Array | Readable | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface HttpResponse<Body> {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Body;
}

/** Some firewalls refuse requests without these headers. */
const DEFAULT_HEADERS = { 'user-agent': 'holdfast', accept: '*/*' };
const BYTES_MAX = 32 * 1024 * 1024;
/** How long a proxy may take to open a tunnel. Node would otherwise use the much shorter `idleMs`. */
const TUNNEL_MS = 30_000;

const failure = (code: string, message: string): Error => Object.assign(new Error(message), { code });

/**
 * An HTTP client. Its methods reject with the signal's abort reason, or with the connection's error and its
 * `code`.
 */
export class HttpClient {
  readonly #options: HttpClientOptions;
  /** One agent for each protocol and proxy. */
  readonly #agents = new Map<string, Agent>();
  /**
   * Enforces `connectionsMax` with a `Connector`. An agent's `maxSockets` does not count the connections that
   * are still opening.
   */
  readonly #turns: Semaphore;
  /** An agent does not know a connection until the proxy has opened its tunnel, so `close` must end it. */
  readonly #tunnels = new Set<Duplex>();
  #closed = false;

  constructor(options: HttpClientOptions = {}) {
    const { connectionsMax, connect } = options;
    this.#options = options;
    this.#turns = new Semaphore((connect && connectionsMax) ?? Number.POSITIVE_INFINITY);
  }

  /** Resolves once the headers have arrived. The caller reads the body to its end, or destroys it. */
  async request(url: string, request: HttpRequest = {}): Promise<HttpResponse<Readable>> {
    const headers = { ...DEFAULT_HEADERS, ...request.headers };
    const signal = request.signal ?? this.#timeout();
    const response = await this.#send(url, { ...request, headers, signal });
    // Avoid an unhandled error event. Whoever reads the body still gets the error.
    response.body.on('error', () => undefined);
    return response;
  }

  /** Sends a request, and reads the whole response body into memory, up to `bytesMax`. */
  async read(url: string, request?: HttpRequest): Promise<HttpResponse<Buffer>> {
    const { bytesMax = BYTES_MAX } = this.#options;
    const response = await this.request(url, request);
    const tooLong = () => failure('EMSGSIZE', `the response is longer than ${bytesMax} bytes`);
    return { ...response, body: await readUpTo(response.body, bytesMax, tooLong) };
  }

  /** Switches a connection to another protocol (RFC 9110, section 7.8). The caller then owns it. */
  async upgrade(url: string, protocol: string): Promise<Duplex> {
    const headers = { connection: 'upgrade', upgrade: protocol };
    const { status, body } = await this.#send(url, { headers, signal: this.#timeout() });
    if (status === 101) return body as Duplex;
    body.destroy();
    throw failure('EPROTO', `the server answers the upgrade with status ${status}`);
  }

  /** Ends all connections and requests. */
  async close(): Promise<void> {
    this.#closed = true;
    for (const agent of this.#agents.values()) agent.destroy();
    for (const socket of this.#tunnels) socket.destroy(failure('ECANCELED', 'the client is closed'));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #agentFor(protocol: string, proxy: HttpProxy | undefined): Agent {
    const address = proxy?.url.href;
    const known = this.#agents.get(`${protocol} ${address}`);
    if (known !== undefined) return known;
    const { tls, connectionsMax, idleMs = 4_000, lookup, connect } = this.#options;
    const pool = {
      keepAlive: true,
      maxSockets: connectionsMax,
      timeout: idleMs,
      ...(lookup && { lookup }),
      ...(proxy && { proxyEnv: { HTTP_PROXY: address, HTTPS_PROXY: address } }),
    };
    const agent = protocol === 'http:' ? new http.Agent(pool) : new https.Agent({ ...pool, ...tls });
    if (connect !== undefined) this.#connectBy(connect, agent);
    else if (proxy !== undefined && protocol !== 'http:') this.#trackTunnels(agent);
    this.#agents.set(`${protocol} ${address}`, agent);
    return agent;
  }

  #connectBy(connect: Connector, agent: Agent): void {
    agent.createConnection = (target, done) => {
      const failed = done as (error: Error) => void;
      connect({ ...target, host: String(target.host), port: Number(target.port) }).then((socket) => {
        if (!this.#closed) return done?.(null, socket);
        socket.destroy();
        failed(failure('ECANCELED', 'the client is closed'));
      }, failed);
      return undefined;
    };
  }

  #trackTunnels(agent: Agent): void {
    const open = agent.createConnection.bind(agent);
    agent.createConnection = (target, done) => {
      const socket = open(target, done) as Duplex;
      this.#tunnels.add(socket);
      return socket.on('error', () => undefined).once('close', () => this.#tunnels.delete(socket));
    };
  }

  #timeout(): AbortSignal | undefined {
    const { timeoutMs } = this.#options;
    return timeoutMs === undefined ? undefined : AbortSignal.timeout(timeoutMs);
  }

  async #send(url: string, { method, headers, body, signal }: HttpRequest): Promise<HttpResponse<Readable>> {
    const target = new URL(url);
    const proxy = this.#options.proxy ? proxyFor(target, process.env) : undefined;
    const agent = this.#agentFor(target.protocol, proxy);
    await this.#turns.acquire(signal);
    return new Promise((resolve, reject) => {
      let request: ReturnType<typeof http.request>;
      try {
        signal?.throwIfAborted();
        if (this.#closed) throw failure('ECANCELED', 'the client is closed');
        request = http.request(url, {
          method,
          headers,
          agent,
          timeout: proxy && TUNNEL_MS,
        });
      } catch (error) {
        this.#turns.release();
        throw error;
      }
      let incoming: Readable | undefined;
      const abort = (): void => {
        (incoming ?? request).destroy(signal?.reason);
        reject(signal?.reason);
      };
      signal?.addEventListener('abort', abort);
      request.on('error', (error) => reject(proxy ? new ProxyError(proxy, error) : error));
      request.once('close', () => {
        signal?.removeEventListener('abort', abort);
        this.#turns.release();
        // Reject if the request closed without a response. (Attack: a server switches protocols unasked. Node
        // then reports neither a response nor an error.)
        if (incoming === undefined) reject(failure('ECONNRESET', 'the server closed the connection'));
      });
      request.once('response', (message) => {
        incoming = message;
        resolve({ status: message.statusCode ?? 0, headers: message.headers, body: message });
      });
      if (headers?.['upgrade'] !== undefined)
        request.once('upgrade', (message, socket, head) => {
          incoming = socket;
          socket.setTimeout(0).unshift(head);
          resolve({ status: 101, headers: message.headers, body: socket });
        });
      const { silenceMs } = this.#options;
      // Set the timeout on the socket, because `request.setTimeout` does not end a connection attempt that
      // nobody answers.
      if (silenceMs !== undefined)
        request
          .once('socket', (socket) => socket.setTimeout(silenceMs))
          .once('timeout', () => (incoming ?? request).destroy(failure('ETIMEDOUT', 'it is silent')));
      if (body instanceof Readable) body.on('error', (error) => request.destroy(error)).pipe(request);
      else request.end(body);
    });
  }
}
