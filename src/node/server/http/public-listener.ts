/**
 * The listener for clients: HTTPS for browsers and programs, with the limits of http/https-server.ts. Clients
 * do not rely on its TLS certificate, which may come from any authority.
 *
 * Whoever controls this listener, or the network in front of it, can deny service and see who asks when. They
 * see no user's secret.
 */
import cors from 'cors';
import type { Express, Request, RequestHandler } from 'express';
import helmet from 'helmet';
import type { Listener } from '#platform/http';
import {
  comesFrom,
  createApp,
  errorHandler,
  type HttpsServerOptions,
  limitRate,
  notFoundHandler,
  serveHttps,
} from '#platform/server';
import { BUNDLE_HEADER, REQUEST_ID_HEADER } from '#protocol/api';
import type { RequestMetrics } from '../monitoring/request-metrics.ts';
import { addInstallationRoutes, type InstallationRoutes } from './installation-routes.ts';
import { addOperatorRoutes, type OperatorRoutes } from './operator-routes.ts';
import { addPublicRoutes, type PublicDependencies } from './public-routes.ts';
import { COSTLY_PER_MINUTE } from './publication-routes.ts';

export interface PublicListenerOptions extends HttpsServerOptions {
  /** Web origins whose pages may send requests. Browsers hide the answers from other origins. */
  readonly origins: readonly string[];
  readonly meter: RequestMetrics;
  readonly operator?: OperatorRoutes;
  readonly installation?: InstallationRoutes;
}

function isForEveryone({ method, path }: Request): boolean {
  return method === 'GET' && ['/v1/bundle', '/v1/live', '/v1/quote'].includes(path);
}

/**
 * Minimum rate limit for health checks and other requests. A low `requestsPerMinute` must not fail a load
 * balancer's checks, or make a browser's preflights count against its requests.
 */
const OTHERS_PER_MINUTE_MIN = 600;

/**
 * Rate-limits the requests that the client and operator routes do not: health checks, preflights, the API
 * description and unknown paths. Health checks have their own limit. Those from a known proxy have none,
 * because its clients may seem to have its address.
 */
function limitOtherRequests({
  requestsPerMinute,
  proxies,
  proxyProtocol = [],
  operator,
}: Omit<PublicListenerOptions, 'address' | 'credentials'>): RequestHandler {
  const perMinute = Math.max(requestsPerMinute, OTHERS_PER_MINUTE_MIN);
  const [checks, others] = [limitRate(perMinute), limitRate(perMinute)];
  const isProxy = comesFrom([...proxies, ...proxyProtocol]);
  return (request, response, next) => {
    const { method, path } = request;
    if (path === '/ready' || path === '/health')
      return isProxy({ remoteAddress: request.ip }) ? next() : checks(request, response, next);
    const hasOwnLimit = path.startsWith('/v1/') || (operator !== undefined && path.startsWith('/operator/'));
    return hasOwnLimit && method !== 'OPTIONS' ? next() : others(request, response, next);
  };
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
  app.use(limitOtherRequests(options));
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
  addPublicRoutes(app, dependencies, {
    costly: limitRate(Math.min(requestsPerMinute, COSTLY_PER_MINUTE)),
    waitingMax: Math.ceil(options.connectionsMax / 2),
  });
  if (options.operator) addOperatorRoutes(app, options.operator, limitRate(requestsPerMinute));
  if (options.installation) addInstallationRoutes(app, options.installation);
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
