/**
 * The public HTTPS server, for a node's clients and for the readers of a log. It limits connections, request time
 * and request rate, sets safe headers, and logs requests without their contents.
 */
import {
  createServer,
  IncomingMessage,
  type RequestListener,
  type Server,
  type ServerOptions,
  ServerResponse,
} from 'node:http';
import type { Express, Request, RequestHandler } from 'express';
import express from 'express';
import { ipKeyGenerator, rateLimit } from 'express-rate-limit';
import type { Logger } from 'pino';
import { HoldfastError } from '#protocol/base';
import type { TlsCredentials } from '../tls/credentials.ts';
import { serveTls } from '../tls/serve.ts';
import type { Address, Listener } from './listen.ts';
import { requestId, withRequestId } from './request-id.ts';

export interface HttpsServerOptions {
  readonly address: Address;
  readonly credentials: TlsCredentials;
  /** Addresses and subnets of the proxies in front, whose X-Forwarded-For is trusted. */
  readonly proxies: readonly string[];
  /** Addresses and subnets of the proxies that name their clients by the PROXY protocol. */
  readonly proxyProtocol?: readonly string[] | undefined;
  readonly requestsPerMinute: number;
  readonly connectionsMax: number;
  /** Maximum connections from one address, unless it is that of a proxy. */
  readonly connectionsPerAddressMax: number;
  /** How long a client may take to send a request. */
  readonly requestLimitMs: number;
  readonly logger: Logger;
}

const MINUTE_MS = 60_000;
/**
 * The keep-alive timeout. It is longer than the idle timeout of load balancers: 60 s (AWS, nginx) or 75 s.
 * Otherwise a load balancer could send a request just as this side closes, and answer 502. `headersTimeout`
 * may be shorter: Node does not count the time between requests.
 */
const KEEP_ALIVE_MS = 90_000;
/**
 * Idle timeout, longer than the longest request takes. It ends the connections of clients that do not read
 * the answer.
 */
const IDLE_MS = 2 * MINUTE_MS;
const PIPELINED_MAX = 8;
/** How much of a request's body is read and discarded after the answer, to keep the connection usable. */
const DISCARDED_BYTES_MAX = 1024 * 1024;

/**
 * An Express application that reveals nothing about itself, trusts only the configured proxies, and logs
 * requests.
 */
export function createApp({ proxies, logger }: Pick<HttpsServerOptions, 'proxies' | 'logger'>): Express {
  const app = express();
  app.disable('etag');
  app.disable('x-powered-by');
  app.set('trust proxy', proxies);
  app.set('query parser', false);
  // Accept only one spelling of each path, so that a filter in front sees the same paths as this program.
  app.enable('case sensitive routing');
  app.enable('strict routing');
  app.use((request, _, next) => withRequestId(request, next));
  app.use(logRequests(logger));
  app.use(requireOneHost);
  return app;
}

/** The log gets no headers, queries or bodies, so that no access token, PIN or key material can get into it. */
function logRequests(logger: Logger): RequestHandler {
  return ({ method, url }, response, next) => {
    const id = requestId() ?? '';
    const beganMs = Date.now();
    response.setHeader('x-request-id', id).once('close', () => {
      const { statusCode, writableEnded } = response;
      // Do not warn about requests that were shed in an overload. Metrics count them, and a log line for each
      // would add load.
      const level = statusCode >= 500 && !response.hasHeader('retry-after') ? 'warn' : 'debug';
      if (!logger.isLevelEnabled(level)) return;
      const req = { id, method, path: url.split('?')[0]?.slice(0, 64) };
      const outcome = statusCode >= 500 ? 'errored' : writableEnded ? 'completed' : 'aborted';
      logger[level]({ req, res: { statusCode }, responseTime: Date.now() - beganMs }, `request ${outcome}`);
    });
    next();
  };
}

/**
 * Returns request and response classes whose objects have Express's prototypes from the start. Otherwise
 * Express changes each object's prototype, and V8 then takes its slow paths.
 */
function classesOf(app: Express): ServerOptions {
  class Request extends IncomingMessage {}
  class Response<R extends IncomingMessage> extends ServerResponse<R> {}
  app.request = Object.setPrototypeOf(Request.prototype, app.request);
  app.response = Object.setPrototypeOf(Response.prototype, app.response);
  return { IncomingMessage: Request, ServerResponse: Response };
}

/**
 * Refuses duplicate Host headers (RFC 9112, section 3.2). (Attack: a proxy reads one, and this program the
 * other.)
 */
const requireOneHost: RequestHandler = ({ rawHeaders }, _, next) => {
  const hosts = rawHeaders.filter((name, i) => i % 2 === 0 && name.toLowerCase() === 'host');
  next(
    hosts.length > 1
      ? new HoldfastError('malformed', 'the request has more than one Host header')
      : undefined,
  );
};

/**
 * Some clients wait before they send a body (RFC 9110, section 10.1.1). They get "100 Continue" only when a
 * route begins to read, after it has checked their access token and the length. The connection then ends,
 * because a client that was refused may still send the body.
 */
function continueOnRead(server: Server): void {
  server.on('checkContinue', (request: IncomingMessage, response: ServerResponse) => {
    response.shouldKeepAlive = false;
    const onListener = (event: string | symbol): void => {
      if (event !== 'data' || response.headersSent) return;
      request.off('newListener', onListener);
      response.writeContinue();
    };
    request.on('newListener', onListener);
    server.emit('request', request, response);
  });
}

/**
 * Ends a connection on which too many requests wait for their answers. Node handles all requests of a packet
 * at once. (Attack: one packet brings a thousand pipelined requests, and nobody reads their large answers.)
 */
function limitPipelining(handle: RequestListener): RequestListener {
  const waiting = new WeakMap<object, number>();
  return (request, response) => {
    const { socket } = request;
    const count = (change: number) => waiting.set(socket, (waiting.get(socket) ?? 0) + change);
    if ((waiting.get(socket) ?? 0) >= PIPELINED_MAX) return void socket.destroy();
    count(1);
    response.once('finish', () => count(-1));
    handle(request, response);
  };
}

/**
 * Ends a connection whose request goes on for long after its answer. Node would read and discard the body until
 * the request's time limit. (Attack: refused bodies of a gigabyte keep the node decrypting, and fill its memory
 * with garbage.)
 */
function limitDiscarding(handle: RequestListener): RequestListener {
  return (request, response) => {
    // Run before Node's own listener, which would discard the body without `data` events.
    response.prependOnceListener('finish', () => {
      if (request.complete) return;
      let bytes = 0;
      request.on('data', ({ length }: Buffer) => {
        bytes += length;
        if (bytes > DISCARDED_BYTES_MAX) request.socket.destroy();
      });
      request.resume();
    });
    handle(request, response);
  };
}

/**
 * The rate-limit key of a request: the client's address, even behind a proxy. For IPv6 it is the client's subnet.
 */
export const clientAddress = ({ ip = '' }: Request): string => ipKeyGenerator(ip);

export function limitRate(requestsPerMinute: number): RequestHandler {
  return rateLimit({
    windowMs: MINUTE_MS,
    limit: requestsPerMinute,
    standardHeaders: 'draft-8',
    legacyHeaders: false,
    // Turns off a warning about X-Forwarded-For, which we ignore without proxies.
    validate: { xForwardedForHeader: false },
    handler: (_request, _response, next) =>
      next(
        new HoldfastError(
          'rate-limited',
          `at most ${requestsPerMinute} requests per minute from one address`,
        ),
      ),
  });
}

export function serveHttps(app: Express, options: HttpsServerOptions): Promise<Listener> {
  const { credentials, requestLimitMs, connectionsMax, connectionsPerAddressMax, proxies, address } = options;
  const server = createServer(
    {
      ...classesOf(app),
      headersTimeout: requestLimitMs,
      requestTimeout: requestLimitMs,
      keepAliveTimeout: KEEP_ALIVE_MS,
      connectionsCheckingInterval: Math.ceil(requestLimitMs / 4),
    },
    limitPipelining(limitDiscarding(app)),
  );
  continueOnRead(server);
  // Node would refuse an unknown expectation too, but then read the whole body.
  server.on('checkExpectation', (_, response) => response.writeHead(417, { connection: 'close' }).end());
  return serveTls(server, {
    address,
    credentials,
    // Pass no CAs: this listener verifies no client, and Node would otherwise parse all of its default CAs.
    context: { ca: [], minVersion: 'TLSv1.2' },
    clientCertificate: 'none',
    connectionsMax,
    perAddress: {
      connectionsMax: connectionsPerAddressMax,
      until: 'closed',
      except: proxies,
    },
    proxyProtocol: options.proxyProtocol,
    handshakeLimitMs: requestLimitMs,
    idleLimitMs: IDLE_MS,
  });
}
