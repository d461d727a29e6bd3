/**
 * The listener for clients: HTTPS for browsers and programs, with the limits of http/https-server.ts. Clients
 * do not rely on its TLS certificate, which may come from any authority.
 *
 * Whoever controls this listener, or the network in front of it, can deny service and see who asks when. They
 * see no user's secret.
 */
import cors from 'cors';
import type { Express, Request } from 'express';
import helmet from 'helmet';
import type { Listener } from '#platform/http';
import {
  createApp,
  errorHandler,
  type HttpsServerOptions,
  limitRate,
  notFoundHandler,
  serveHttps,
} from '#platform/server';
import { BUNDLE_HEADER, REQUEST_ID_HEADER } from '#protocol/api';
import type { RequestMetrics } from '../monitoring/request-metrics.ts';
import { addOperatorRoutes, type OperatorRoutes } from './operator-routes.ts';
import { addPublicRoutes, type PublicDependencies } from './public-routes.ts';
import { COSTLY_PER_MINUTE } from './publication-routes.ts';

export interface PublicListenerOptions extends HttpsServerOptions {
  /** Web origins whose pages may send requests. Browsers hide the answers from other origins. */
  readonly origins: readonly string[];
  readonly meter: RequestMetrics;
  readonly operator?: OperatorRoutes;
}

function isForEveryone({ method, path }: Request): boolean {
  return method === 'GET' && ['/v1/bundle', '/v1/live', '/v1/quote'].includes(path);
}

/** The Express application with everything before and after the routes. A test examines it. */
export function publicApp(
  dependencies: PublicDependencies,
  options: Omit<PublicListenerOptions, 'address' | 'credentials'>,
): Express {
  const { origins, requestsPerMinute, logger, meter } = options;
  const app = createApp(options);
  app.use(meter.requests);
  app.use(helmet());
  app.use((_, response, next) => {
    // A node's statements describe one moment, so no cache may keep them.
    response.setHeader('cache-control', 'no-store');
    next();
  });
  const configured = cors({
    origin: [...origins],
    methods: ['GET', 'POST'],
    allowedHeaders: ['authorization', 'content-type', BUNDLE_HEADER, REQUEST_ID_HEADER],
    exposedHeaders: ['retry-after', 'x-request-id'],
    maxAge: 600,
  });
  // Public statements are self-authenticating and need no login. So a page from any origin may read them to
  // audit the fleet.
  const anyOrigin = cors({ origin: '*', methods: ['GET'] });
  app.use((request, response, next) =>
    (isForEveryone(request) ? anyOrigin : configured)(request, response, next),
  );
  app.use('/v1', limitRate(requestsPerMinute));
  addPublicRoutes(app, dependencies, limitRate(Math.min(requestsPerMinute, COSTLY_PER_MINUTE)));
  if (options.operator) addOperatorRoutes(app, options.operator, limitRate(requestsPerMinute));
  app.use(notFoundHandler);
  app.use(errorHandler(logger));
  return app;
}

export function startPublicListener(
  dependencies: PublicDependencies,
  options: PublicListenerOptions,
): Promise<Listener> {
  return serveHttps(publicApp(dependencies, options), options);
}
