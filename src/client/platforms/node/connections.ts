/** Sends requests on node:http, directly or through the proxy that the environment names. */
import type { Agent, ClientRequest, IncomingMessage, RequestOptions } from 'node:http';
import https from 'node:https';
import { isIP, isIPv6 } from 'node:net';
import { urlToHttpOptions } from 'node:url';
import { type HttpProxy, ProxyError, proxyFor } from '#protocol/proxy';

// Use getBuiltinModule, because an import would read all exports of node:http, and its WebSocket export loads
// Node's whole `fetch`.
const http = process.getBuiltinModule('node:http');

const POOL = {
  keepAlive: true,
  /**
   * The connection limit per node. Further requests wait here, where no node can refuse them, and may time out
   * after their guess was counted. Nodes accept twice as many connections from one address.
   */
  maxSockets: 64,
  /**
   * Keep an idle connection open while a person types the passcode, unless the server announces a shorter timeout.
   */
  timeout: 50_000,
};
/** A request fails after this time without a byte, as with Node's `fetch`. */
const SILENCE_MS = 300_000;
/** How long a proxy may take to open a tunnel. */
const TUNNEL_MS = 30_000;

export interface Outgoing {
  readonly url: URL;
  readonly method: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array | undefined;
  readonly signal: AbortSignal | undefined;
}

/** A pool of connections that trust the same authorities. */
export class Connections {
  readonly #ca: string | undefined;
  /** One agent for each protocol and proxy. */
  readonly #agents = new Map<string, Agent>();
  /**
   * An abort function for each unfinished request. An agent cannot end the requests that are still waiting for a
   * connection.
   */
  readonly #unfinished = new Set<(reason: Error) => void>();
  #isClosed = false;

  constructor(ca: string | undefined) {
    this.#ca = ca;
  }

  /**
   * Resolves once the headers have arrived.
   * @throws the reason of the signal, the error of the connection, or `configuration` for an unusable proxy
   */
  async send({ url, method, headers, body, signal }: Outgoing): Promise<IncomingMessage> {
    signal?.throwIfAborted();
    if (this.#isClosed) throw closed();
    const proxy = proxyFor(url, process.env);
    const options = { method, headers, timeout: SILENCE_MS };
    // For plain HTTP, a proxy gets the whole URL (RFC 9112, section 3.2.2).
    const request =
      proxy !== undefined && url.protocol === 'http:'
        ? requestTo(proxy, url.host, {
            ...options,
            path: url.href,
            agent: this.#agentFor(proxy.url.protocol),
          })
        : moduleFor(url).request(url, { ...options, agent: this.#agentFor(url.protocol, proxy) });
    return this.#answerTo(request.end(body), 'response', signal).catch((error: Error) => {
      throw proxy === undefined || signal?.aborted ? error : new ProxyError(proxy, error);
    });
  }

  /** Ends all connections and requests. */
  close(): void {
    this.#isClosed = true;
    for (const end of this.#unfinished) end(closed());
    for (const agent of this.#agents.values()) agent.destroy();
  }

  #answerTo(
    request: ClientRequest,
    event: 'response' | 'connect',
    signal?: AbortSignal,
  ): Promise<IncomingMessage> {
    return new Promise((resolve, reject) => {
      let answer: IncomingMessage | undefined;
      const end = (reason: Error): void => {
        (answer ?? request).destroy(reason);
        reject(reason);
      };
      const abort = (): void => end(signal?.reason);
      this.#unfinished.add(end);
      signal?.addEventListener('abort', abort);
      request.on('error', reject).on('timeout', () => end(new Error('no answer in time')));
      request.once(event, (message: IncomingMessage) => {
        // Avoid an unhandled error event. Whoever reads the body still gets the error.
        answer = message.on('error', () => undefined);
        resolve(answer);
      });
      request.once('close', () => {
        this.#unfinished.delete(end);
        signal?.removeEventListener('abort', abort);
        // Reject on close too. (Attack: a server switches protocols unasked. Node then reports neither a response
        // nor an error.)
        reject(new Error('the server closed the connection'));
      });
    });
  }

  #agentFor(protocol: string, proxy?: HttpProxy): Agent {
    const name = `${protocol} ${proxy?.url}`;
    const known = this.#agents.get(name);
    if (known !== undefined) return known;
    const agent = protocol === 'http:' ? new http.Agent(POOL) : new https.Agent({ ...POOL, ca: this.#ca });
    if (proxy !== undefined) this.#tunnelThrough(proxy, agent);
    this.#agents.set(name, agent);
    return agent;
  }

  /** Makes an agent open each connection by CONNECT (RFC 9110, section 9.3.6). Node's own `proxyEnv` needs 22.21. */
  #tunnelThrough(proxy: HttpProxy, agent: Agent): void {
    const startTls = agent.createConnection.bind(agent);
    const open = async (target: RequestOptions) => {
      const host = String(target.host);
      const path = `${isIPv6(host) ? `[${host}]` : host}:${target.port}`;
      const request = requestTo(proxy, path, { method: 'CONNECT', path, agent: false, timeout: TUNNEL_MS });
      const { statusCode, socket } = await this.#answerTo(request.end(), 'connect');
      if (statusCode === 200) return startTls({ ...target, socket: socket.setTimeout(0) } as RequestOptions);
      socket.destroy();
      throw new Error(`the tunnel to ${path} is refused with status ${statusCode}`);
    };
    agent.createConnection = (target, done) => {
      open(target).then((socket) => socket && done?.(null, socket), done as (error: Error) => void);
      return undefined;
    };
  }
}

const closed = (): Error => new Error('the connections are closed');

const moduleFor = ({ protocol }: URL) => (protocol === 'http:' ? http : https);

/** Starts a request that asks a proxy for a host. */
function requestTo({ url }: HttpProxy, host: string, options: RequestOptions): ClientRequest {
  const { auth, hostname, port } = urlToHttpOptions(url);
  const login = auth && { 'proxy-authorization': `Basic ${Buffer.from(auth).toString('base64')}` };
  // Set the TLS server name to the proxy's, because Node would take it from the Host header.
  const servername = isIP(hostname ?? '') ? '' : (hostname ?? '');
  const headers = { ...options.headers, ...login, host };
  return moduleFor(url).request({ ...options, hostname, port, servername, headers });
}
