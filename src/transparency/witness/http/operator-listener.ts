/**
 * The listener where an operator submits to a log, over mutual TLS: http/client-certificates.ts. The
 * witness's configuration lists who may submit.
 *
 *   POST /entries        a signed entry                       200 {index, checkpoint, items}, 422 {error, items}
 *   POST /cosignatures   the operator's cosigned checkpoint   200 the checkpoint with all cosignatures
 *
 * Whoever has one of these TLS keys can have entries checked, and submit what the entry-signing keys signed.
 * They can do nothing else.
 */
import express, { type Express, type Request, type Response } from 'express';
import type { Listener } from '#platform/http';
import {
  type Diagnostics,
  errorHandler,
  type KnownClientsOptions,
  notFoundHandler,
  requireClientKey,
  serveKnownClients,
  textBody,
} from '#platform/server';
import { codes } from '#protocol/base';
import { NOTE_BYTES_MAX } from '#protocol/notes';
import type { Input } from '#protocol/schema';
import { LEAF_BYTES_MAX } from '#protocol/tlog';
import type { admitted, notAdmitted } from '../admission/responses.ts';
import type { SubmitPort } from './ports.ts';

export interface OperatorListenerOptions extends KnownClientsOptions {
  readonly logger: Diagnostics;
}

function routes(log: SubmitPort, { clients, logger }: OperatorListenerOptions): Express {
  const app = express();
  app.disable('x-powered-by');
  app.disable('etag');
  app.use(requireClientKey(clients, 'log.operator.clients'));
  app.post('/entries', ...textBody(LEAF_BYTES_MAX), async ({ body }: Request, response: Response) => {
    const submitted = await log.submit(body as string);
    if ('index' in submitted) {
      const { index, checkpoint, items } = submitted;
      logger.info({ index }, 'an entry was admitted');
      return void response.json({ index, checkpoint, items: [...items] } satisfies Input<typeof admitted>);
    }
    const { failed, items } = submitted;
    logger.info({ item: failed.item, why: failed.words, ...failed.evidence }, 'an entry was refused');
    const error = {
      code: 'not-admitted' as const,
      message: `${failed.item}: ${failed.words}`,
      evidence: failed.evidence,
      next: codes['not-admitted'].next,
    };
    return void response
      .status(codes['not-admitted'].http)
      .json({ error, items: [...items] } satisfies Input<typeof notAdmitted>);
  });
  app.post('/cosignatures', ...textBody(NOTE_BYTES_MAX), async ({ body }: Request, response: Response) => {
    response.type('text/plain; charset=utf-8').send(await log.countersign(body as string));
  });
  app.use(notFoundHandler);
  app.use(errorHandler(logger));
  return app;
}

export function startOperatorListener(log: SubmitPort, options: OperatorListenerOptions): Promise<Listener> {
  return serveKnownClients(routes(log, options), options);
}
