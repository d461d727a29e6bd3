/**
 * The listener of an exchange (src/node/exchange). TLS ends at the web server in front.
 *
 *   POST /token                   a token request (RFC 6749, RFC 8693) with a DPoP proof
 *   POST /device                  a device authorization request (RFC 8628), for the provider
 *   GET  /.well-known/jwks.json   the public keys with which nodes verify the access tokens
 *   GET  /health
 */
import { createServer } from 'node:http';
import cors from 'cors';
import type { RequestHandler } from 'express';
import { type Listener, listen } from '#platform/http';
import {
  createApp,
  errorHandler,
  type HttpsServerOptions,
  limitRate,
  notFoundHandler,
  textBody,
} from '#platform/server';

export interface Answer {
  readonly status: number;
  readonly body: object;
}

export interface ExchangePort {
  /** A JWK set. */
  readonly published: object;
  /** @param proof the value of the DPoP header */
  token(form: URLSearchParams, proof: string): Promise<Answer>;
  device(form: URLSearchParams): Promise<Answer>;
}

export interface ExchangeListenerOptions
  extends Pick<HttpsServerOptions, 'address' | 'proxies' | 'requestsPerMinute' | 'logger'> {
  /** Web origins whose pages may send requests. */
  readonly origins: readonly string[];
}

const FORM_BYTES_MAX = 16_384;

export function startExchangeListener(
  exchange: ExchangePort,
  options: ExchangeListenerOptions,
): Promise<Listener> {
  const { address, origins, requestsPerMinute, logger } = options;
  const app = createApp(options);
  app.use(
    cors({
      origin: [...origins],
      methods: ['GET', 'POST'],
      allowedHeaders: ['content-type', 'dpop'],
      // A device whose clock is wrong uses this header for the time in its DPoP proof.
      exposedHeaders: ['date'],
      maxAge: 600,
    }),
  );
  app.get('/health', (_, response) => void response.json({ alive: true }));
  app.get('/.well-known/jwks.json', (_, response) => void response.json(exchange.published));
  const limit = limitRate(requestsPerMinute);
  const answerBy =
    (route: 'token' | 'device'): RequestHandler =>
    async (request, response) => {
      const form = new URLSearchParams(String(request.body));
      const { status, body } = await exchange[route](form, request.get('dpop') ?? '');
      response.status(status).set('cache-control', 'no-store').json(body);
    };
  app.post('/token', limit, ...textBody(FORM_BYTES_MAX), answerBy('token'));
  app.post('/device', limit, ...textBody(FORM_BYTES_MAX), answerBy('device'));
  app.use(notFoundHandler);
  app.use(errorHandler(logger));
  return listen(createServer(app), address);
}
