/**
 * Serves some pages of the metrics listener under /operator of the public one, so that the snapshot job and `doctor`
 * reach them over TLS. Every request needs the snapshot secret, or to read the node's state the admins' view secret.
 */
import type { Express, RequestHandler } from 'express';
import { checksumOf, viewSecret } from '#platform/installation';
import { type Page, textBody } from '#platform/server';
import { OPERATOR_PATH } from '../../core/fleet-snapshots/api.ts';
import { requireSecret } from '../fleet-snapshots/routes.ts';

/** The pages that only describe the node and its fleet. The view secret is enough for them. */
const VIEWED = ['/health', '/ready', '/metrics', '/shares', '/snapshots', '/snapshot-job'];

/**
 * The pages that are served. None of them changes a record or names an account. Restores stay on the private
 * network.
 */
const SERVED = [
  ...VIEWED,
  '/snapshot/beginSnapshot',
  '/snapshot/snapshotPage',
  '/snapshot/readmission',
  '/snapshot/restoreState',
  '/snapshot/certificateRequest',
  '/snapshot/report',
  '/snapshot/reportJob',
  '/snapshot/testWebhooks',
];

/**
 * How often to send "102 Processing". Counting a large store takes longer than the idle timeouts of this
 * listener and of load balancers.
 */
const PROGRESS_MS = 30_000;

export interface OperatorRoutes {
  readonly pages: Readonly<Record<string, Page>>;
  readonly secretDigest: string | undefined;
}

/**
 * @param limit the rate limit for requests without the secret. Others are exempt, because a snapshot makes a
 * request for every few records.
 */
export function addOperatorRoutes(
  app: Express,
  { pages, secretDigest }: OperatorRoutes,
  limit: RequestHandler,
): void {
  // Compare digests, so that the time of the comparison says nothing about the secret.
  const viewer = secretDigest && checksumOf(`Bearer ${viewSecret(secretDigest)}`);
  app.use(OPERATOR_PATH, (request, response, next) => {
    if (VIEWED.includes(request.path) && checksumOf(request.headers.authorization ?? '') === viewer)
      return next();
    try {
      requireSecret(request.headers, secretDigest);
    } catch (refusal) {
      return limit(request, response, (limited?: unknown) => next(limited ?? refusal));
    }
    return next();
  });
  for (const [path, page] of Object.entries(pages)) {
    if (!SERVED.includes(path)) continue;
    if (page.method === 'POST') app.post(OPERATOR_PATH + path, textBody(page.bytesMax ?? 0), serve(page));
    else app.get(OPERATOR_PATH + path, serve(page));
  }
}

function serve(page: Page): RequestHandler {
  return async ({ headers, body = '' }, response) => {
    const progress = setInterval(() => response.writeProcessing(), PROGRESS_MS);
    const answer = await page.text({ headers, body }).finally(() => clearInterval(progress));
    const { status, text } = typeof answer === 'string' ? { status: 200, text: answer } : answer;
    response.status(status).setHeader('content-type', page.type).end(text);
  };
}
