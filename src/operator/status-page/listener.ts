/**
 * Serves the operator's page over mutual TLS (http/client-certificates.ts). Whoever has one of the listed TLS
 * keys can see the state of the nodes, and how many people use the vault and when. They can change nothing.
 *
 *   GET /                the page
 *   GET /overview.json   its data (overview.ts); 503 until all nodes were asked once
 */
import express, { type ErrorRequestHandler, type Response } from 'express';
import type { Listener } from '#platform/http';
import {
  type Diagnostics,
  errorHandler,
  type KnownClientsOptions,
  notFoundHandler,
  requireClientKey,
  serveKnownClients,
} from '#platform/server';
import { fail, HoldfastError } from '#protocol/base';
import type { Overview } from './overview.ts';

export interface OverviewListenerOptions extends KnownClientsOptions {
  /** The page's HTML. */
  readonly page: string;
  readonly overview: () => Overview | undefined;
  readonly logger: Diagnostics;
}

/** The answer for a browser with a missing or unknown certificate. Programs get the error. */
const UNKNOWN_CLIENT_TEXT =
  'This page is for operators whose TLS certificate it knows.\nImport yours into this browser, and start the browser again. docs/operate/monitoring.md, "The status page", has the commands.\n';

const explainUnknownClient: ErrorRequestHandler = (error, request, response, next) => {
  if (
    !(
      error instanceof HoldfastError &&
      error.code === 'not-signed' &&
      request.accepts('json', 'html') === 'html'
    )
  )
    return next(error);
  response.status(401).type('text').send(UNKNOWN_CLIENT_TEXT);
};

export function startOverviewListener({
  page,
  overview,
  logger,
  ...options
}: OverviewListenerOptions): Promise<Listener> {
  const app = express();
  app.disable('x-powered-by');
  app.disable('etag');
  app.use(requireClientKey(options.clients, '--clients'));
  app.use((_, response, next) => {
    response.setHeader('cache-control', 'no-store');
    next();
  });
  app.get('/', (_, response: Response) => void response.type('html').send(page));
  app.get('/overview.json', (_, response: Response) => {
    response.json(overview() ?? fail('overloaded', 'the nodes are being asked for the first time'));
  });
  app.use(notFoundHandler);
  app.use(explainUnknownClient);
  app.use(errorHandler(logger));
  return serveKnownClients(app, options);
}
