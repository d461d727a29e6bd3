/** HTTPS listeners with their limits, logs and metrics. */

export { type LogOutput, openLogOutput } from '../files/log-output.ts';
export {
  type KnownClientsOptions,
  requireClientKey,
  serveKnownClients,
} from '../http/client-certificates.ts';
export { comesFrom } from '../http/connections-per-address.ts';
export {
  clientAddress,
  createApp,
  type HttpsServerOptions,
  limitRate,
  serveHttps,
} from '../http/https-server.ts';
export {
  type Answer,
  HEALTH_PAGE,
  metricsPage,
  type Page,
  processRegistry,
  servePages,
} from '../http/metrics.ts';
export { requestId, withRequestId, withTraceparent } from '../http/request-id.ts';
export {
  type Diagnostics,
  errorHandler,
  errorResponse,
  isJson,
  jsonBody,
  notFoundHandler,
  textBody,
} from '../http/responses.ts';
